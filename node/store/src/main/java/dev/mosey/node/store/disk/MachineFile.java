package dev.mosey.node.store.disk;

import dev.mosey.protocol.json.Json;
import java.nio.file.Path;
import java.util.Optional;

/**
 * The file {@code machine} in a data directory.
 *
 * @param machine the machine on which the node was created or last admitted to its cluster
 * @param namedAfterHost true if the node last ran with {@code mosd.name = auto}
 */
record MachineFile(MachineIdentity machine, boolean namedAfterHost) {
  private static final String NAME = "machine";

  /** Returns empty for a directory of an older version. */
  static Optional<MachineFile> read(Path directory) {
    return new AtomicFile(directory.resolve(NAME))
        .read()
        .map(bytes -> Json.parse(bytes, MachineFile.class));
  }

  void write(Path directory) {
    new AtomicFile(directory.resolve(NAME)).write(Json.bytes(this));
  }
}
