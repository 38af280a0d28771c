package dev.mosey.tools.server;

import dev.mosey.protocol.job.Pipes;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.channels.Channels;
import java.nio.channels.FileChannel;
import java.nio.file.OpenOption;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * Opens a front end's stdin and stdout if they are pipes, so that their data bypasses the front
 * end. Only platform threads may use the streams, because a blocked pipe pins a virtual thread.
 */
final class FrontPipes {
  private final List<FileChannel> channels = new ArrayList<>();

  Optional<InputStream> openStdin(Pipes pipes) {
    return open(pipes.pathIn(), StandardOpenOption.READ).map(Channels::newInputStream);
  }

  /** A pipe that also carries stderr is left to the front end, which keeps the two in order. */
  Optional<OutputStream> openStdout(Pipes pipes) {
    Path path = pipes.sharesOutput() ? null : pipes.pathOut();
    return open(path, StandardOpenOption.WRITE).map(Channels::newOutputStream);
  }

  private synchronized Optional<FileChannel> open(Path path, OpenOption mode) {
    if (path == null) {
      return Optional.empty();
    }
    try {
      channels.add(FileChannel.open(path, mode));
      return Optional.of(channels.getLast());
    } catch (IOException e) {
      return Optional.empty(); // Another user owns the pipe, for example after sudo.
    }
  }

  /**
   * Cancels blocked reads and writes, so that the caller's next command has the pipes to itself.
   */
  synchronized void close() {
    for (FileChannel channel : channels) {
      try {
        channel.close();
      } catch (IOException e) {
        // Closing a pipe loses no data.
      }
    }
  }
}
