package dev.mosey.testkit;

import java.io.IOException;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;

/**
 * Writes programs that a test executes at once. A separate process does the writing: if this JVM
 * opened the file, a child process of another test could inherit the descriptor, and executing the
 * file would fail with "Text file busy".
 */
public final class Programs {
  private Programs() {}

  /** Creates or replaces an executable file, and creates its parent directories. */
  public static Path write(Path file, byte[] content) throws IOException {
    String script = "mkdir -p \"$(dirname \"$0\")\" && cat >\"$0\" && chmod 755 \"$0\"";
    Process writer =
        new ProcessBuilder("sh", "-c", script, file.toString()).redirectErrorStream(true).start();
    try (OutputStream input = writer.getOutputStream()) {
      input.write(content);
    }
    String errors = new String(writer.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
    if (writer.onExit().join().exitValue() != 0) {
      throw new IOException("cannot write " + file + ": " + errors);
    }
    return file;
  }

  /** Writes a script for {@code /bin/sh}. */
  public static Path writeScript(Path file, String commands) throws IOException {
    return write(file, ("#!/bin/sh\n" + commands + "\n").getBytes(StandardCharsets.UTF_8));
  }
}
