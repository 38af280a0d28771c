/** Serves the routes for snapshots of installed software. */
@NullMarked
package dev.mosey.node.gateway.software;

import org.jspecify.annotations.NullMarked;
