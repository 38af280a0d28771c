/**
 * Builds the API views of jobs, and records and queries finished jobs. Start at {@link
 * dev.mosey.node.home.history.JobViews} for the views and {@link
 * dev.mosey.node.home.history.JobHistory} for the queries.
 */
package dev.mosey.node.home.history;
