/**
 * The rules by which nodes form, join and merge clusters, and their shared record. Start with
 * {@link dev.mosey.policy.membership.JoinPolicy} and {@link
 * dev.mosey.policy.membership.ClusterRecord}.
 */
@NullMarked
package dev.mosey.policy.membership;

import org.jspecify.annotations.NullMarked;
