/**
 * Views of a home's queue for the scheduler and for users: the next tasks to place, the reasons why
 * tasks are pending, and estimated start times. Start at {@code QueueHead}.
 */
package dev.mosey.policy.home.queue;
