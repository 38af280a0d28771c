/** Assigns numbers to new jobs, and finds the job that has a number. */
package dev.mosey.node.gateway.number;
