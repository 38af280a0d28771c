package dev.mosey.node.files.server;

import dev.mosey.node.files.wire.Attributes;
import dev.mosey.node.files.wire.FileId;
import java.util.HashMap;
import java.util.Map;

/**
 * Remembers the attributes of files before this server first wrote to them. Hosts return one by one
 * after a crash, and each must know how much of a shared log had survived. Thread-safe.
 */
final class InitialVersions {
  /** Further files look as if another program had changed them, which restarts their writers. */
  private static final int FILES_MAX = 16_384;

  private final Map<FileId, Attributes> versions = new HashMap<>();

  /** Returns a file's initial attributes. Must be called before each write. */
  synchronized Attributes of(Attributes current) {
    if (versions.size() < FILES_MAX) {
      versions.putIfAbsent(current.id(), current);
    }
    return versions.getOrDefault(current.id(), current);
  }
}
