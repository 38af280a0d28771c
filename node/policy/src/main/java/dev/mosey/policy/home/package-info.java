/**
 * The decision logic of a home: the durable job records ({@code Books}), the in-memory host state
 * ({@code HomeLinks}), and the state machine that turns commands into events, replies and orders.
 */
package dev.mosey.policy.home;
