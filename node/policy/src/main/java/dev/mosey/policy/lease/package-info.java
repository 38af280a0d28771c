/** Lease timing, which guarantees that at most one attempt of a task runs at a time. */
package dev.mosey.policy.lease;
