/**
 * The framing of the streams between an attached program and its client. Start with {@link
 * dev.mosey.protocol.attach.AttachFrame}.
 */
package dev.mosey.protocol.attach;
