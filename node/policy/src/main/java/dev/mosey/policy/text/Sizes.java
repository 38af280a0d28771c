package dev.mosey.policy.text;

import java.util.Locale;

/** Formats sizes for messages. */
public final class Sizes {
  private Sizes() {}

  /** Like {@link #format}, with bytes and KiB for small sizes. */
  public static String describe(long bytes) {
    if (bytes < 1 << 10) {
      return bytes + (bytes == 1 ? " byte" : " bytes");
    }
    return bytes < 1 << 20 ? Math.ceilDiv(bytes, 1 << 10) + " KiB" : format(bytes);
  }

  /** Returns whole MiB, rounded up, or GiB with one decimal. */
  public static String format(long bytes) {
    return bytes < 1 << 30
        ? Math.ceilDiv(bytes, 1 << 20) + " MiB"
        : String.format(Locale.ROOT, "%.1f GiB", bytes / (double) (1 << 30));
  }
}
