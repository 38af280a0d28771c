package dev.mosey.chaos;

import dev.mosey.demo.CleanUp;
import dev.mosey.demo.DemoFailure;
import java.io.IOException;
import java.io.OutputStream;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;

/**
 * Gives each node a small loop-mounted file system, so that one node's disk can be filled or
 * stalled without affecting the others. Requires root.
 */
final class NodeDisks implements AutoCloseable {
  private static final long BYTES = 384L << 20;
  private static final String FILLER = "filler";

  private final Path directory;
  private final List<String> nodes;
  private final CleanUp cleanUp;

  /** Creates and mounts one disk per node under the given directory. */
  NodeDisks(Path directory, List<String> nodes) throws IOException {
    this.directory = directory;
    this.nodes = List.copyOf(nodes);
    this.cleanUp = new CleanUp(this::remove);
    for (String node : nodes) {
      Path image = directory.resolve(node + ".disk");
      try (RandomAccessFile file = new RandomAccessFile(image.toFile(), "rw")) {
        file.setLength(BYTES);
      }
      must("mkfs.ext4", "-q", "-F", "-m", "0", image.toString());
      Files.createDirectories(of(node));
      must("mount", "-o", "loop", image.toString(), of(node).toString());
    }
  }

  /** True if a trial disk can be mounted in the given directory. */
  static boolean arePossible(Path directory) {
    if (!SystemCommands.isRoot() || !SystemCommands.has("fsfreeze", "--version")) {
      return false;
    }
    try (NodeDisks one =
        new NodeDisks(Files.createDirectories(directory.resolve("try")), List.of("one"))) {
      return Files.isDirectory(one.of("one"));
    } catch (IOException | DemoFailure refused) {
      return false;
    }
  }

  Path of(String node) {
    return directory.resolve("disk-" + node);
  }

  /** Writes a filler file until the disk is full. */
  void fill(String node) {
    byte[] bytes = new byte[1 << 16];
    try (OutputStream out = Files.newOutputStream(of(node).resolve(FILLER))) {
      for (long written = 0; written < 2 * BYTES; written += bytes.length) {
        out.write(bytes);
      }
      throw new DemoFailure("the disk of " + node + " could not be filled");
    } catch (IOException full) {
      // Expected: the disk is now full.
    }
  }

  /** Deletes the filler file. */
  void empty(String node) {
    try {
      Files.deleteIfExists(of(node).resolve(FILLER));
    } catch (IOException e) {
      throw new DemoFailure("the disk of " + node + " could not be freed: " + e.getMessage());
    }
  }

  /** Freezes the file system, which blocks all writers. */
  void stall(String node) {
    must("fsfreeze", "--freeze", of(node).toString());
  }

  /** Unfreezes the file system. */
  void release(String node) {
    must("fsfreeze", "--unfreeze", of(node).toString());
  }

  private static void must(String... command) {
    SystemCommands.Said said = SystemCommands.run(command);
    if (said.status() != 0) {
      throw new DemoFailure(String.join(" ", command) + ": " + said.text());
    }
  }

  private void remove() {
    for (String node : nodes) {
      SystemCommands.run("fsfreeze", "--unfreeze", of(node).toString());
      SystemCommands.run("umount", "--lazy", of(node).toString());
    }
  }

  @Override
  public void close() {
    cleanUp.close();
  }
}
