package dev.mosey.chaos;

import dev.mosey.machines.CleanUp;
import dev.mosey.machines.SystemCommands;
import dev.mosey.machines.TestbedException;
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
  private static final long DISK_BYTES = 384L << 20;
  private static final String FILLER_FILE = "filler";

  private final Path directory;
  private final List<String> nodes;
  private final CleanUp cleanUp;

  /** Creates and mounts one disk per node under the given directory. */
  NodeDisks(Path directory, List<String> nodes) throws IOException {
    this.directory = directory;
    this.nodes = List.copyOf(nodes);
    this.cleanUp = new CleanUp(this::unmountAll);
    for (String node : nodes) {
      Path image = directory.resolve(node + ".disk");
      try (RandomAccessFile file = new RandomAccessFile(image.toFile(), "rw")) {
        file.setLength(DISK_BYTES);
      }
      runChecked("mkfs.ext4", "-q", "-F", "-m", "0", image.toString());
      Files.createDirectories(mountPoint(node));
      runChecked("mount", "-o", "loop", image.toString(), mountPoint(node).toString());
    }
  }

  /** True if a trial disk can be mounted in the given directory. */
  static boolean isSupported(Path directory) {
    if (!SystemCommands.isRoot() || !SystemCommands.succeeds("fsfreeze", "--version")) {
      return false;
    }
    try (NodeDisks trial =
        new NodeDisks(Files.createDirectories(directory.resolve("try")), List.of("one"))) {
      return Files.isDirectory(trial.mountPoint("one"));
    } catch (IOException | TestbedException e) {
      return false;
    }
  }

  Path mountPoint(String node) {
    return directory.resolve("disk-" + node);
  }

  /** Writes a filler file until the disk is full. */
  void fill(String node) {
    byte[] bytes = new byte[1 << 16];
    try (OutputStream out = Files.newOutputStream(mountPoint(node).resolve(FILLER_FILE))) {
      for (long written = 0; written < 2 * DISK_BYTES; written += bytes.length) {
        out.write(bytes);
      }
      throw new TestbedException("the disk of " + node + " could not be filled");
    } catch (IOException e) {
      // Expected: the disk is now full.
    }
  }

  /** Deletes the filler file. */
  void freeSpace(String node) {
    try {
      Files.deleteIfExists(mountPoint(node).resolve(FILLER_FILE));
    } catch (IOException e) {
      throw new TestbedException("the disk of " + node + " could not be freed: " + e.getMessage());
    }
  }

  /** Freezes the file system, which blocks all writers. */
  void stall(String node) {
    runChecked("fsfreeze", "--freeze", mountPoint(node).toString());
  }

  /** Unfreezes the file system. */
  void release(String node) {
    runChecked("fsfreeze", "--unfreeze", mountPoint(node).toString());
  }

  private static void runChecked(String... command) {
    SystemCommands.Result result = SystemCommands.run(command);
    if (result.status() != 0) {
      throw new TestbedException(String.join(" ", command) + ": " + result.output());
    }
  }

  private void unmountAll() {
    for (String node : nodes) {
      SystemCommands.run("fsfreeze", "--unfreeze", mountPoint(node).toString());
      SystemCommands.run("umount", "--lazy", mountPoint(node).toString());
    }
  }

  @Override
  public void close() {
    cleanUp.close();
  }
}
