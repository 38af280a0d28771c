/**
 * Keeps the copies of users' files on which handed-over jobs work. {@link
 * dev.mosey.node.handover.Handovers} acts for the machine that has the files, and {@link
 * dev.mosey.node.handover.StoredCopies} for the home. The gateway has their routes.
 */
@NullMarked
package dev.mosey.node.handover;

import org.jspecify.annotations.NullMarked;
