package dev.mosey.node.cluster;

import com.fasterxml.jackson.databind.DeserializationFeature;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.ObjectReader;
import com.fasterxml.jackson.databind.ObjectWriter;
import com.fasterxml.jackson.dataformat.cbor.CBORFactory;
import dev.mosey.protocol.json.Json;
import dev.mosey.protocol.wire.Envelope;
import java.io.IOException;
import java.io.UncheckedIOException;

/** Encodes and decodes envelopes as CBOR, with the mapping rules of {@link Json}. Thread-safe. */
public final class WireCodec {
  private static final ObjectMapper MAPPER =
      Json.mapper(new CBORFactory())
          // Unknown order and message types from newer versions decode as null and are dropped.
          .configure(DeserializationFeature.FAIL_ON_INVALID_SUBTYPE, false);
  private static final ObjectWriter WRITER = MAPPER.writerFor(Envelope.class);
  private static final ObjectReader READER = MAPPER.readerFor(Envelope.class);

  private WireCodec() {}

  public static byte[] encode(Envelope envelope) {
    try {
      return WRITER.writeValueAsBytes(envelope);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /**
   * Decodes an envelope.
   *
   * @throws IOException if the bytes are malformed or contain a message type that this version does
   *     not know
   */
  public static Envelope decode(byte[] bytes) throws IOException {
    Envelope envelope = READER.readValue(bytes);
    if (envelope == null || envelope.from() == null || envelope.message() == null) {
      throw new IOException("the message is incomplete or of an unknown type");
    }
    return envelope;
  }
}
