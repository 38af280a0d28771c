/** Connects the two sides of a handover across nodes. Start at {@link HandoverService}. */
@NullMarked
package dev.mosey.node.handover.service;

import org.jspecify.annotations.NullMarked;
