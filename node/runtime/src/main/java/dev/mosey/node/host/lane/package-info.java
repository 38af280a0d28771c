/** Runs batches of an array's short tasks in reused processes. Start with {@link Lanes}. */
@NullMarked
package dev.mosey.node.host.lane;

import org.jspecify.annotations.NullMarked;
