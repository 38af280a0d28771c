/**
 * Validates a submission, builds the job specification and sends it to the home. Start at {@link
 * SubmitApi}.
 */
package dev.mosey.node.gateway.submit;
