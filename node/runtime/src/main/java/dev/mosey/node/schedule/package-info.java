/**
 * Places pending tasks, offers this node's capacity, and manages migrations away from this node.
 * Start at {@link Scheduler}.
 */
package dev.mosey.node.schedule;
