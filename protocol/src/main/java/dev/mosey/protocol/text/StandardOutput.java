package dev.mosey.protocol.text;

import java.io.BufferedOutputStream;
import java.io.FileDescriptor;
import java.io.FileOutputStream;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;

/**
 * The stdout or stderr of this process. Unlike {@link System#out}, it keeps the reason for a failed
 * write, so that a command can report lost output.
 */
public final class StandardOutput extends PrintStream {
  private static final int STDOUT_BUFFER_BYTES = 1 << 16;
  private static final int STDERR_BUFFER_BYTES = 1 << 10;

  // These values are from <sys/stat.h> and <fcntl.h>.
  private static final int S_IFMT = 0170000;
  private static final int S_IFIFO = 0010000;
  private static final int S_IFSOCK = 0140000;
  private static final int O_NONBLOCK = 04000;
  private static final String FLAGS_FIELD = "flags:";

  private final Sink sink;

  private StandardOutput(Sink sink, int bufferBytes, boolean autoFlush) {
    super(new BufferedOutputStream(sink, bufferBytes), autoFlush, StandardCharsets.UTF_8);
    this.sink = sink;
  }

  /** Opens stdout, which the caller must flush. */
  public static StandardOutput stdout() {
    return new StandardOutput(
        new Sink(FileDescriptor.out, 1), STDOUT_BUFFER_BYTES, /* autoFlush= */ false);
  }

  /** Opens stdout for a slow command, whose lines must appear as soon as they are printed. */
  public static StandardOutput flushingStdout() {
    return new StandardOutput(
        new Sink(FileDescriptor.out, 1), STDOUT_BUFFER_BYTES, /* autoFlush= */ true);
  }

  /** Opens stderr, which is flushed after each line. */
  public static StandardOutput stderr() {
    return new StandardOutput(
        new Sink(FileDescriptor.err, 2), STDERR_BUFFER_BYTES, /* autoFlush= */ true);
  }

  /** Returns why output was lost, or null. A pipe whose reader has exited is not an error. */
  public String writeError() {
    return sink.error;
  }

  private static final class Sink extends FileOutputStream {
    private final int number;
    private volatile String error;

    Sink(FileDescriptor descriptor, int number) {
      super(descriptor);
      this.number = number;
    }

    @Override
    public void write(byte[] bytes, int offset, int length) throws IOException {
      try {
        super.write(bytes, offset, length);
      } catch (IOException e) {
        if (error == null && !isBlockingPipe()) {
          error = e.getMessage();
        }
        throw e;
      }
    }

    /** The JDK hides errno, but a blocking pipe or socket fails only if its reader is gone. */
    private boolean isBlockingPipe() {
      try {
        int type =
            (int) Files.getAttribute(Path.of("/proc/self/fd/" + number), "unix:mode") & S_IFMT;
        return (type == S_IFIFO || type == S_IFSOCK)
            && Files.readAllLines(Path.of("/proc/self/fdinfo/" + number)).stream()
                .filter(line -> line.startsWith(FLAGS_FIELD))
                .map(line -> Integer.parseInt(line.substring(FLAGS_FIELD.length()).strip(), 8))
                .noneMatch(flags -> (flags & O_NONBLOCK) != 0);
      } catch (IOException e) {
        return false;
      }
    }
  }
}
