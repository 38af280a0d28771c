/** Handles user-supplied text: file decoding, command templates and spelling suggestions. */
package dev.mosey.protocol.text;
