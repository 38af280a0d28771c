/**
 * Lease timing, which guarantees that at most one attempt of a task runs at a time. Start at {@code
 * LeaseRules}.
 */
package dev.mosey.policy.lease;
