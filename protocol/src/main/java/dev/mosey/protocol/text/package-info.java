/**
 * Handles user-supplied text: file decoding, command templates and spelling suggestions. Start with
 * {@link dev.mosey.protocol.text.CommandTemplate}.
 */
package dev.mosey.protocol.text;
