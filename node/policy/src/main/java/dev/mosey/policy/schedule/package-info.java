/**
 * The placement and offer loops, which the daemon and the simulator run. Start at {@code
 * PlacementLoop}.
 */
@NullMarked
package dev.mosey.policy.schedule;

import org.jspecify.annotations.NullMarked;
