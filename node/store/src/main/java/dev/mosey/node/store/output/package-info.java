/** Stores the output of tasks in append-only segment files. Start at {@link OutputStore}. */
package dev.mosey.node.store.output;
