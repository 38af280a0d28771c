package dev.mosey.protocol.job;

/**
 * A reference to content-addressed data, such as an image, a jar or an input file. The data must be
 * synced to disk before the reference is shared.
 *
 * @param sha256 the hash, as 64 lower-case hex digits
 * @param bytes the length of the data
 */
public record Blob(String sha256, long bytes) {
  /** Validates the hash format and the length. */
  public Blob {
    if (sha256 == null || !sha256.matches("[0-9a-f]{64}") || bytes < 0) {
      throw new IllegalArgumentException("invalid blob hash: " + sha256);
    }
  }
}
