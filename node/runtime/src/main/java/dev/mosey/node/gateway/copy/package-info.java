/**
 * Lets jobs work on a copy of their submitter's files on another home. {@link
 * dev.mosey.node.gateway.copy.Handovers} is the submitter's side, and {@link
 * dev.mosey.node.gateway.copy.StoredCopies} the home's.
 */
@NullMarked
package dev.mosey.node.gateway.copy;

import org.jspecify.annotations.NullMarked;
