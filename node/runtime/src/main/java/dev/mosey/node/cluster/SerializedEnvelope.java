package dev.mosey.node.cluster;

import dev.mosey.protocol.wire.Envelope;

/**
 * An encoded {@link Envelope}. The sender's thread serializes it, so that the size limit is
 * enforced before the message reaches Pekko.
 *
 * @param name the message's logical name and version, such as {@code report/1}
 * @param sender the sender's cluster address, as HOST:PORT
 * @param bytes the encoded envelope
 */
public record SerializedEnvelope(String name, String sender, byte[] bytes) {}
