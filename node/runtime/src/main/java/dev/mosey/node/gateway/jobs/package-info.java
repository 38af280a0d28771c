/**
 * Serves the routes that list, inspect, control and migrate submitted jobs. Start at {@link
 * JobsApi}.
 */
package dev.mosey.node.gateway.jobs;
