/**
 * The text of every {@link dev.mosey.protocol.job.Cause}. Other code picks a factory and passes the
 * facts; it neither builds these sentences nor inspects them. Start at {@code PendingReasons}.
 */
package dev.mosey.policy.reason;
