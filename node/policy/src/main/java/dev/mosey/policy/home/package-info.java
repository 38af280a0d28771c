/**
 * The decision logic of a home: turns commands and host reports into events, replies and orders.
 * The in-memory host state is in {@code HomeLinks}, and the durable state in the package {@code
 * books}. Start at {@code HomeMachine}.
 */
package dev.mosey.policy.home;
