/**
 * Simulates how nodes form, split and merge clusters. Start with {@link
 * dev.mosey.sim.membership.MembershipSimulation}.
 */
@NullMarked
package dev.mosey.sim.membership;

import org.jspecify.annotations.NullMarked;
