package dev.mosey.node.host;

import dev.mosey.protocol.image.Trees;
import java.io.IOException;
import java.nio.file.Path;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Directories that nobody needs any more. */
final class DirectoryCleanup {
  private static final Logger LOG = LoggerFactory.getLogger(DirectoryCleanup.class);

  private DirectoryCleanup() {}

  /** Deletes one; what can't be deleted is no reason to fail. */
  static void delete(Path directory) {
    try {
      Trees.delete(directory);
    } catch (IOException e) {
      LOG.warn("event=not-deleted path={} reason=\"{}\"", directory, ErrorMessages.of(e));
    }
  }
}
