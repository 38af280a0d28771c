package dev.mosey.bench;

import dev.mosey.machines.TestbedException;
import dev.mosey.protocol.image.Trees;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.NullMarked;

/** Another scheduler with two slots, which {@code peer.py} runs where it can reach no network. */
@NullMarked
final class Peer implements AutoCloseable {
  /**
   * Only the outer namespace's root can configure loopback, and Nomad expects cgroups of a root.
   */
  private static final String SCRIPT =
      "ip link set lo up && exec unshare --map-user=1000 --map-group=1000 python3 peer.py \"$@\"";

  private final String name;
  private final Path directory;
  private final Process process;

  Peer(String name, List<String> command) throws IOException {
    this.name = name;
    this.directory = Files.createTempDirectory("mosey-peer-");
    try (InputStream program = Peer.class.getResourceAsStream("peer.py")) {
      Files.copy(program, directory.resolve("peer.py"));
    }
    List<String> commandLine =
        new ArrayList<>(
            List.of("unshare", "--map-root-user", "--net", "sh", "-c", SCRIPT, "sh", name));
    commandLine.addAll(command);
    this.process =
        new ProcessBuilder(commandLine)
            .directory(directory.toFile())
            .redirectError(directory.resolve("log").toFile())
            .start();
  }

  /** True if the shell command succeeds. */
  static boolean isInstalled(String check) throws IOException, InterruptedException {
    return new ProcessBuilder("sh", "-c", check + " >/dev/null 2>&1").start().waitFor() == 0;
  }

  /** Runs the command this many times, and waits until all have succeeded. */
  void run(int count) throws IOException {
    process.outputWriter().append(count + "\n").flush();
    if (process.inputReader().lines().noneMatch("done"::equals)) {
      List<String> log = Files.readAllLines(directory.resolve("log"));
      throw new TestbedException(
          name + " exited before it had run its tasks: " + (log.isEmpty() ? "" : log.getLast()));
    }
  }

  @Override
  public void close() throws IOException {
    process.getOutputStream().close();
    process.onExit().join();
    Trees.delete(directory);
  }
}
