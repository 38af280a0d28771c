/** Connects the installed software of nodes to jobs and peers. Start at {@code SoftwareApi}. */
@NullMarked
package dev.mosey.node.gateway.software;

import org.jspecify.annotations.NullMarked;
