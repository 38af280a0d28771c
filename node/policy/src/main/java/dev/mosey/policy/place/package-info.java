/**
 * Placement of pending tasks: capacity offers, matching and backfill reservations. All code is
 * pure.
 */
package dev.mosey.policy.place;
