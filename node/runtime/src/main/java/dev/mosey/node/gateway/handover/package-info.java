/** Serves the routes for jobs with another home. Start at {@link HandoverApi}. */
@NullMarked
package dev.mosey.node.gateway.handover;

import org.jspecify.annotations.NullMarked;
