/**
 * Drives one attempt of a task from its start until the home has all its output. Start at {@link
 * dev.mosey.node.host.guest.GuestProcess}.
 */
package dev.mosey.node.host.guest;
