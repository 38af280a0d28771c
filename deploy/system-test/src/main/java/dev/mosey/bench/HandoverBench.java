package dev.mosey.bench;

import dev.mosey.machines.Machine;
import dev.mosey.machines.Shell;
import dev.mosey.machines.SystemCommands;
import dev.mosey.machines.TestPorts;
import dev.mosey.machines.Testbed;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Locale;
import org.jspecify.annotations.NullMarked;

/** Compares the upload of {@code mosq submit --home} with rsync. */
@NullMarked
final class HandoverBench {
  private static final String NAME = "handover";
  private static final String SUBMIT =
      "cd ~/trip/project; CONDA_PREFIX=~/trip/env mosq submit --hold --home beta true 2>/dev/null";

  private HandoverBench() {}

  static void run(Path distribution, boolean isQuick, BenchReport report) throws IOException {
    if (!SystemCommands.isRoot()
        || !Files.exists(SshServer.PROGRAM)
        || !Files.exists(Path.of("/usr/bin/rsync"))) {
      report.add(BenchResult.absent(NAME, "needs root, sshd, rsync"));
      return;
    }
    try (Testbed testbed = new Testbed(distribution, Machine.named(List.of("alpha", "beta")))) {
      Path keys = testbed.machines().share(testbed.directory().resolve("ssh"));
      testbed.useSmallSnapshots();
      testbed.start();
      testbed.setRecommendedTunes();
      testbed.awaitSnapshots();
      Shell laptop = testbed.shell("alpha");
      // Installed programs and libraries stand in for those of an environment.
      String software = isQuick ? "/usr/include" : SystemBench.SOFTWARE;
      laptop.run(
          "sh", "-ec", "mkdir -p ~/trip/env ~/trip/project; cp -pR " + software + " ~/trip/env");
      int port = TestPorts.allocate(1).getFirst();
      testbed.shell("beta").run("sh", "-ec", SshServer.prepare(keys, "127.0.0.1", port) + "; sync");
      String rsync =
          "rsync -az -e 'ssh %s' ~/trip 127.0.0.1:".formatted(SshServer.clientOptions(keys, port));
      String files = laptop.run("sh", "-c", "find ~/trip -type f | wc -l").strip();
      double size = Double.parseDouble(laptop.run("sh", "-c", "du -sm ~/trip | cut -f1"));
      report.add(new BenchResult(NAME, "size of " + files + " files", size, "MiB", 1));

      double baseline = seconds(laptop, "{ " + rsync + " && sync; }");
      report.add(new BenchResult(NAME, "first upload, rsync -az and sync", baseline, "s", 1));
      report.add(
          new BenchResult(
              NAME, "first upload", seconds(laptop, SUBMIT), "s", below(1.3 * baseline), 1));

      Measurements peer = new Measurements();
      Measurements own = new Measurements();
      for (int round = 0; round < (isQuick ? 2 : 7); round++) {
        laptop.run("sh", "-c", "echo '# edited' >>~/trip/project/fit.py");
        peer.add(seconds(laptop, rsync));
        own.add(seconds(laptop, SUBMIT));
        // The return that follows each submission must not slow down the next measurement.
        laptop.run("sh", "-c", "mosq cancel -y last; mosq results last");
      }
      report.add(
          new BenchResult(NAME, "after an edit, rsync -az", peer.median(), "s", peer.count()));
      report.add(
          new BenchResult(
              NAME, "after an edit", own.median(), "s", below(peer.median()), own.count()));
    }
  }

  private static double seconds(Shell shell, String command) {
    return Double.parseDouble(shell.run("bash", "-ec", SystemBench.timed(command))) / 1e6;
  }

  private static String below(double seconds) {
    return String.format(Locale.ROOT, "< %.2f", seconds);
  }
}
