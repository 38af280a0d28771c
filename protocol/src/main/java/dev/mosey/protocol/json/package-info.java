/**
 * The Jackson configuration for the protocol's types. Start with {@link
 * dev.mosey.protocol.json.Json}.
 */
package dev.mosey.protocol.json;
