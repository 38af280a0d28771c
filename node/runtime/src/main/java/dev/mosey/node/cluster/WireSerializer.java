package dev.mosey.node.cluster;

import java.io.NotSerializableException;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import org.apache.pekko.serialization.SerializerWithStringManifest;

/**
 * The Pekko remoting serializer for envelopes. The manifest is the message's logical name, never a
 * class name. The payload is the length of the sender's address (one byte), that address, and the
 * encoded envelope.
 */
public final class WireSerializer extends SerializerWithStringManifest {
  private static final int IDENTIFIER = 17_355;
  private static final int BYTE_MASK = 0xff;

  @Override
  public int identifier() {
    return IDENTIFIER;
  }

  @Override
  public String manifest(Object object) {
    return ((SerializedEnvelope) object).name();
  }

  @Override
  public byte[] toBinary(Object object) {
    SerializedEnvelope envelope = (SerializedEnvelope) object;
    byte[] sender = envelope.sender().getBytes(StandardCharsets.US_ASCII);
    byte[] bytes = new byte[1 + sender.length + envelope.bytes().length];
    bytes[0] = (byte) sender.length;
    System.arraycopy(sender, 0, bytes, 1, sender.length);
    System.arraycopy(envelope.bytes(), 0, bytes, 1 + sender.length, envelope.bytes().length);
    return bytes;
  }

  @Override
  public Object fromBinary(byte[] bytes, String manifest) throws NotSerializableException {
    int senderEnd = bytes.length == 0 ? 1 : 1 + (bytes[0] & BYTE_MASK);
    if (senderEnd > bytes.length) {
      throw new NotSerializableException("truncated message of " + bytes.length + " bytes");
    }
    return new SerializedEnvelope(
        manifest,
        new String(bytes, 1, senderEnd - 1, StandardCharsets.US_ASCII),
        Arrays.copyOfRange(bytes, senderEnd, bytes.length));
  }
}
