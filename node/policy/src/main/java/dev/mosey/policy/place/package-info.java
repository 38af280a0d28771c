/**
 * Placement of pending tasks: capacity offers, matching and backfill reservations. All code is
 * pure. Start at {@code Placement}.
 */
package dev.mosey.policy.place;
