package dev.mosey.bench;

import dev.mosey.machines.Machine;
import dev.mosey.machines.Shell;
import dev.mosey.machines.Testbed;
import dev.mosey.machines.TestbedException;
import dev.mosey.machines.VirtualNetwork;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;

/**
 * Compares the throughput of {@code a | mosrun -r beta cat | c} and {@code a | ssh beta cat | c} in
 * alternating runs.
 */
final class PipeBench {
  private static final String NAME = "pipe";
  private static final int ROUNDS = 5;
  private static final long BYTES = 500_000_000;
  private static final long QUICK_BYTES = 20_000_000;
  private static final int SSH_PORT = 2222;

  private PipeBench() {}

  static List<BenchResult> run(Path distribution, boolean quick) throws IOException {
    if (!VirtualNetwork.isSupported() || !Files.exists(SshServer.PROGRAM)) {
      return List.of(BenchResult.absent(NAME, "needs root, ip, sshd"));
    }
    List<Machine> machines = Machine.named(List.of("alpha", "beta"));
    try (Testbed testbed = new Testbed(distribution, machines, Testbed.Option.OWN_NETWORKS)) {
      Path keys = testbed.machines().share(testbed.directory().resolve("ssh"));
      testbed.useSmallSnapshots();
      testbed.start();
      testbed.setRecommendedTunes();
      testbed.awaitSnapshots();
      String host = testbed.host("beta");
      testbed.shell("beta").run("sh", "-ec", SshServer.prepare(keys, host, SSH_PORT));
      String ssh = "ssh %s %s cat".formatted(SshServer.clientOptions(keys, SSH_PORT), host);
      Shell shell = testbed.shell("alpha");
      long bytes = quick ? QUICK_BYTES : BYTES;
      Measurements own = new Measurements();
      Measurements peer = new Measurements();
      for (int round = 0; round < (quick ? 1 : ROUNDS); round++) {
        // A detachable run does not use the caller's pipes, so the data crosses the network.
        own.add(megabytesPerSecond(shell, "mosrun --detach -r beta cat", bytes));
        peer.add(megabytesPerSecond(shell, ssh, bytes));
      }
      String target = "> " + Math.round(peer.median());
      return List.of(
          new BenchResult(
              NAME, "a | mosrun -r beta cat | c", own.median(), "MB/s", target, own.count()),
          new BenchResult(
              NAME, "baseline: a | ssh beta cat | c", peer.median(), "MB/s", peer.count()));
    }
  }

  private static double megabytesPerSecond(Shell shell, String command, long bytes) {
    String script = "head -c " + bytes + " /dev/zero | " + command + " | wc -c";
    long startNanos = System.nanoTime();
    String byteCount = shell.run("sh", "-c", script).strip();
    double seconds = (System.nanoTime() - startNanos) / 1e9;
    if (!byteCount.equals(Long.toString(bytes))) {
      throw new TestbedException(script + " passed " + byteCount + " of " + bytes + " bytes");
    }
    return bytes / 1e6 / seconds;
  }
}
