package dev.mosey.tools.run;

import dev.mosey.tools.caller.Signals;
import java.io.FilterInputStream;
import java.io.IOException;
import java.io.InputStream;

/** Watches a raw terminal's input for the keys that would otherwise have raised a signal. */
final class TypedSignals extends FilterInputStream {
  private static final byte CTRL_C = 3;
  private static final byte CTRL_BACKSLASH = 28;

  private volatile int lastSignal;

  TypedSignals(InputStream in) {
    super(in);
  }

  @Override
  public int read(byte[] bytes, int offset, int length) throws IOException {
    int count = in.read(bytes, offset, length);
    for (int i = offset; i < offset + count; i++) {
      if (bytes[i] != '\r' && bytes[i] != '\n') {
        lastSignal =
            switch (bytes[i]) {
              case CTRL_C -> Signals.INT;
              case CTRL_BACKSLASH -> Signals.QUIT;
              default -> 0;
            };
      }
    }
    return count;
  }

  /** Returns the signal of the last key other than Enter, or 0. */
  int lastSignal() {
    return lastSignal;
  }
}
