/** The framing of the streams between an attached program and its client. */
package dev.mosey.protocol.attach;
