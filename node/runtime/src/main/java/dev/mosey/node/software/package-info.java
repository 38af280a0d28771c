/**
 * Gives jobs their home's installed software, or reports how a host's differs. Start at {@code
 * SoftwareService}.
 */
@NullMarked
package dev.mosey.node.software;

import org.jspecify.annotations.NullMarked;
