/**
 * Takes, stores and transfers snapshots of installed software. All of it blocks. Start at {@code
 * SnapshotStore}.
 */
@NullMarked
package dev.mosey.node.software.store;

import org.jspecify.annotations.NullMarked;
