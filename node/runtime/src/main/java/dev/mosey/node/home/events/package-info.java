/**
 * Reports changes of jobs through the event stream, the task log, the queue wait metric and
 * completion notifications. Start at {@link dev.mosey.node.home.events.JobEventPublisher}.
 */
package dev.mosey.node.home.events;
