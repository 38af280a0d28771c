package dev.mosey.protocol.wire;

/**
 * A fragment of an envelope that is too large for one message. Losing a fragment loses the whole
 * envelope, which the protocol handles like any lost message.
 *
 * @param whole the envelope's id, unique within the sender's session
 * @param index the zero-based index of this fragment
 * @param count the total number of fragments
 * @param bytes this fragment's slice of the encoded envelope
 */
public record Part(long whole, int index, int count, byte[] bytes) implements WireMessage {}
