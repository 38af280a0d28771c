/**
 * The inputs and outputs of a home's state machine: commands, replies and effects. Start at {@code
 * BooksCommand}.
 */
package dev.mosey.policy.home.message;
