package dev.mosey.node.host.workload;

import dev.mosey.protocol.image.Trees;
import java.io.IOException;
import java.nio.file.Path;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Best-effort deletion of unused directories. */
public final class DirectoryCleanup {
  private static final Logger LOG = LoggerFactory.getLogger(DirectoryCleanup.class);

  private DirectoryCleanup() {}

  /** Deletes the directory recursively, and only logs a failure. */
  public static void delete(Path directory) {
    try {
      Trees.delete(directory);
    } catch (IOException e) {
      LOG.warn("event=not-deleted path={} reason=\"{}\"", directory, ErrorMessages.of(e));
    }
  }
}
