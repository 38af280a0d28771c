/**
 * The JSON requests and responses of the HTTP API. Start with {@link
 * dev.mosey.protocol.api.SubmitRequest} and {@link dev.mosey.protocol.api.JobView}.
 */
package dev.mosey.protocol.api;
