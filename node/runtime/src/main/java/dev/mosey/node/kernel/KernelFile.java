package dev.mosey.node.kernel;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;

/**
 * A small kernel pseudo-file that is polled. The file stays open, and each read starts at offset 0,
 * which makes the kernel regenerate the contents. After a failure, reads are skipped for a while.
 */
public final class KernelFile implements AutoCloseable {
  private static final int BYTES_MAX = 16 * 1024;
  private static final int SKIPPED_READS_AFTER_FAILURE = 60;

  private final Path path;
  private final ByteBuffer buffer = ByteBuffer.allocate(BYTES_MAX);
  private FileChannel channel;
  private String failure;
  private int readsToSkip;

  public KernelFile(Path path) {
    this.path = path;
  }

  /** Returns the first 16 KiB of the file, or null if it cannot be read. */
  public String read() {
    if (readsToSkip > 0) {
      readsToSkip--;
      return null;
    }
    try {
      if (channel == null) {
        channel = FileChannel.open(path, StandardOpenOption.READ);
      }
      buffer.clear();
      long offset = 0;
      int count;
      while (buffer.hasRemaining() && (count = channel.read(buffer, offset)) > 0) {
        offset += count;
      }
      failure = null;
      return new String(buffer.array(), 0, buffer.position(), StandardCharsets.US_ASCII);
    } catch (IOException e) {
      failure = describeFailure(path, e);
      readsToSkip = SKIPPED_READS_AFTER_FAILURE;
      close();
      return null;
    }
  }

  /** Formats a read failure as a one-line message for users. */
  public static String describeFailure(Path path, IOException e) {
    return path
        + ": "
        + switch (e) {
          case java.nio.file.NoSuchFileException missing -> "does not exist";
          case java.nio.file.AccessDeniedException denied -> "permission denied";
          case IOException other -> String.valueOf(other.getMessage());
        };
  }

  /** Returns the error message of the last read, or null if it succeeded. */
  public String failure() {
    return failure;
  }

  @Override
  public void close() {
    if (channel != null) {
      try {
        channel.close();
      } catch (IOException e) {
        // The file is read-only, so no data can be lost.
      }
      channel = null;
    }
  }
}
