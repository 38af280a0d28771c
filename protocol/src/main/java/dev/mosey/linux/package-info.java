/**
 * The parts of Linux that the JDK does not offer: the mount table, the properties of file system
 * types, and all native calls. Start at {@link MountTable}, at {@link SystemCalls} for the daemon,
 * or at {@link Libc} for the file helpers.
 *
 * <p>This package is internal and may change in any release. It is in this module because the tools
 * and the node share no other.
 */
@NullMarked
package dev.mosey.linux;

import org.jspecify.annotations.NullMarked;
