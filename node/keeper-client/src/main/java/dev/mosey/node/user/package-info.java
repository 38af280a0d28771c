/**
 * Acts on behalf of users: directly in single-user mode, or with each user's own credentials in a
 * multi-user cluster. Start at {@link Users} for files, and at {@link Launcher} for programs.
 */
package dev.mosey.node.user;
