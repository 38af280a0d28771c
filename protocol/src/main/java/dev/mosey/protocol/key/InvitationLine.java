package dev.mosey.protocol.key;

import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Base64;
import java.util.List;

/**
 * The line that {@code moskey invite} prints and {@code moskey join} reads, containing the cluster
 * key and the seed addresses. It is a secret, because anyone who has it can join.
 *
 * <p>The format is {@code mosey1-} followed by the base64url encoding of the private key, the
 * certificate, the token, a two-byte seed count, the seeds and a checksum. Each variable-length
 * field has a two-byte length prefix. The checksum is the first six bytes of the SHA-256 of the
 * preceding bytes.
 *
 * @param key the cluster key
 * @param seeds the nodes to join through, as {@code HOST:PORT}
 */
public record InvitationLine(KeyMaterial key, List<String> seeds) {
  private static final String PREFIX = "mosey1-";
  private static final int CHECKSUM_BYTES = 6;
  private static final int SEEDS_MAX = 100;

  /** Copies the seeds and limits their number. */
  public InvitationLine {
    seeds = List.copyOf(seeds);
    if (seeds.size() > SEEDS_MAX) {
      throw new IllegalArgumentException("an invitation can have at most " + SEEDS_MAX + " seeds");
    }
  }

  /** Encodes the invitation as a single line without spaces. */
  public String line() {
    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    try (DataOutputStream out = new DataOutputStream(bytes)) {
      writeField(out, key.privateKey());
      writeField(out, key.certificate());
      writeField(out, key.token().getBytes(StandardCharsets.UTF_8));
      out.writeShort(seeds.size());
      for (String seed : seeds) {
        writeField(out, seed.getBytes(StandardCharsets.UTF_8));
      }
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
    byte[] content = bytes.toByteArray();
    byte[] payload = Arrays.copyOf(content, content.length + CHECKSUM_BYTES);
    System.arraycopy(KeyMaterial.sha256(content), 0, payload, content.length, CHECKSUM_BYTES);
    return PREFIX + Base64.getUrlEncoder().withoutPadding().encodeToString(payload);
  }

  /**
   * Parses a pasted line, ignoring any whitespace that a terminal inserted.
   *
   * @throws IllegalArgumentException with a user-facing message
   */
  public static InvitationLine parse(String input) {
    String line = input.replaceAll("\\s", "");
    if (!line.startsWith(PREFIX)) {
      throw new IllegalArgumentException(
          "invalid invitation: expected a line that starts with "
              + PREFIX
              + "; run 'moskey invite' to get one");
    }
    byte[] payload;
    try {
      payload = Base64.getUrlDecoder().decode(line.substring(PREFIX.length()));
    } catch (IllegalArgumentException e) {
      throw incomplete(e);
    }
    if (payload.length <= CHECKSUM_BYTES) {
      throw incomplete(null);
    }
    byte[] content = Arrays.copyOf(payload, payload.length - CHECKSUM_BYTES);
    byte[] checksum = Arrays.copyOfRange(payload, content.length, payload.length);
    if (!Arrays.equals(checksum, Arrays.copyOf(KeyMaterial.sha256(content), CHECKSUM_BYTES))) {
      throw incomplete(null);
    }
    try (DataInputStream in = new DataInputStream(new ByteArrayInputStream(content))) {
      byte[] privateKey = readField(in);
      byte[] certificate = readField(in);
      String token = new String(readField(in), StandardCharsets.UTF_8);
      List<String> seeds = new ArrayList<>();
      int count = in.readUnsignedShort();
      for (int i = 0; i < count; i++) {
        seeds.add(new String(readField(in), StandardCharsets.UTF_8));
      }
      KeyMaterial key = new KeyMaterial(privateKey, certificate, token);
      return new InvitationLine(KeyMaterial.fromPem(key.pem(), token), seeds);
    } catch (IOException e) {
      throw incomplete(e);
    }
  }

  private static IllegalArgumentException incomplete(Exception cause) {
    return new IllegalArgumentException(
        "the invitation is incomplete; paste the whole line that 'moskey invite' printed", cause);
  }

  private static void writeField(DataOutputStream out, byte[] bytes) throws IOException {
    out.writeShort(bytes.length);
    out.write(bytes);
  }

  private static byte[] readField(DataInputStream in) throws IOException {
    byte[] bytes = new byte[in.readUnsignedShort()];
    in.readFully(bytes);
    return bytes;
  }

  /** Omits the secret parts of the key. */
  @Override
  public String toString() {
    return "invitation with " + key + " to " + seeds;
  }
}
