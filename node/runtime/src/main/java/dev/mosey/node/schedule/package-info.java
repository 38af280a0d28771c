/**
 * Places pending tasks, offers this node's capacity, and manages migrations away from this node.
 */
package dev.mosey.node.schedule;
