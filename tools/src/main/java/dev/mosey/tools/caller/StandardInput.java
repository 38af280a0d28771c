package dev.mosey.tools.caller;

import java.io.FilterInputStream;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;

/**
 * The stdin of this process. It keeps the reason for a failed read, because a remote program sees
 * that failure only as an early end of file.
 */
public final class StandardInput extends FilterInputStream {
  // These values are from <sys/stat.h>.
  private static final int S_IFMT = 0170000;
  private static final int S_IFCHR = 0020000;

  private volatile String error;

  public StandardInput() {
    super(System.in);
  }

  /** Returns why input was lost, or null. */
  public String readError() {
    return error;
  }

  @Override
  public int read(byte[] bytes, int offset, int length) throws IOException {
    try {
      return super.read(bytes, offset, length);
    } catch (IOException e) {
      if (!isCharacterDevice()) {
        error = e.getMessage();
      }
      throw e;
    }
  }

  /** No data is lost when a terminal hangs up, or when nohup has made stdin unreadable. */
  private static boolean isCharacterDevice() throws IOException {
    return ((int) Files.getAttribute(Path.of("/proc/self/fd/0"), "unix:mode") & S_IFMT) == S_IFCHR;
  }
}
