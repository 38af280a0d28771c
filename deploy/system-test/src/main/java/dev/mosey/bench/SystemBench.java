package dev.mosey.bench;

import com.fasterxml.jackson.databind.JsonNode;
import dev.mosey.machines.CleanUp;
import dev.mosey.machines.Machine;
import dev.mosey.machines.Shell;
import dev.mosey.machines.SmallSystem;
import dev.mosey.machines.SystemCommands;
import dev.mosey.machines.TestPorts;
import dev.mosey.machines.Testbed;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.function.DoubleUnaryOperator;
import java.util.function.ToDoubleFunction;

/**
 * Compares jobs in a snapshot with jobs on the host's own software, and the first copy with rsync.
 */
final class SystemBench {
  private static final String NAME = "system";
  private static final String RUN_ON_BETA = "mosq submit --wait --system home --on beta true";
  static final String SOFTWARE = "/usr/bin /usr/include /usr/lib/gcc /usr/lib/python3*";
  private static final int FILES_PER_DIRECTORY = 20;

  private final Testbed testbed;
  private final Path directory;
  private final Shell outside;
  private final boolean isQuick;
  private final BenchReport report;

  private SystemBench(Testbed testbed, Path directory, boolean isQuick, BenchReport report) {
    this.testbed = testbed;
    this.directory = directory;
    this.outside = new Shell(directory, directory, Map.of());
    this.isQuick = isQuick;
    this.report = report;
  }

  static void run(Path distribution, boolean isQuick, BenchReport report)
      throws IOException, InterruptedException {
    if (!SystemCommands.isRoot()
        || !Files.exists(SshServer.PROGRAM)
        || !Files.exists(Path.of("/usr/bin/rsync"))) {
      report.add(BenchResult.absent(NAME, "needs root, sshd, rsync"));
      return;
    }
    Path directory = Files.createTempDirectory("mosey-systems-");
    try (CleanUp _ = new CleanUp(() -> SystemCommands.run("rm", "-rf", directory.toString()))) {
      Path alpha =
          SmallSystem.create(
              directory.resolve("alpha"), isQuick ? "" : "cp -a " + SOFTWARE + " opt");
      Path beta = SmallSystem.create(directory.resolve("beta"), "");
      try (Testbed testbed =
          new Testbed(
              distribution,
              List.of(
                  Machine.named("alpha").withSystem(alpha),
                  Machine.named("beta").withSystem(beta)))) {
        // The machines share /var/lib, which rsync would not send.
        testbed.environment().put("MOSD_SYSTEM_PATHS", "/usr,/etc,/opt");
        testbed.start();
        testbed.setRecommendedTunes();
        SystemBench bench = new SystemBench(testbed, directory, isQuick, report);
        bench.measureCopies(distribution);
        bench.measureStarts();
        bench.measureLargeSystem();
      }
    }
  }

  /** Returns the milliseconds that a command takes on the home. */
  private double time(String command) {
    return Double.parseDouble(testbed.shell("alpha").run("bash", "-ec", timed(command))) / 1e3;
  }

  static String timed(String command) {
    return "start=${EPOCHREALTIME/./}; "
        + command
        + " >/dev/null; echo $((${EPOCHREALTIME/./} - start))";
  }

  private void measureCopies(Path distribution) throws IOException {
    // The system has no rsync and no sshd, so the baseline gets a machine of its own.
    try (Testbed baseline = new Testbed(distribution, Machine.named(List.of("peer")))) {
      Path keys = baseline.machines().share(baseline.directory().resolve("ssh"));
      Path system = baseline.machines().share(directory.resolve("alpha"));
      Shell peer = baseline.shell("peer");
      int port = TestPorts.allocate(1).getFirst();
      peer.run("sh", "-ec", SshServer.prepare(keys, "127.0.0.1", port) + "; sync");
      time("mosrun -r beta --system host true");
      String rsync =
          "{ rsync -az -e 'ssh %s' %s/{etc,opt,usr} 127.0.0.1:system && sync; }"
              .formatted(SshServer.clientOptions(keys, port), system);
      measureFirstCopy(Double.parseDouble(peer.run("bash", "-ec", timed(rsync))) / 1e6);
    }
    measureUpdate("after installing 10 MiB");
  }

  private void measureFirstCopy(double rsyncSeconds) {
    double seconds = time(RUN_ON_BETA) / 1e3;
    JsonNode copy = testbed.shell("alpha").runJson("mosctl", "systems").at("/items/0");
    report.add(
        new BenchResult(
            NAME,
            "size of " + copy.path("files") + " files",
            copy.path("bytes").asDouble() / (1 << 20),
            "MiB",
            1));
    report.add(new BenchResult(NAME, "first copy, rsync -az and sync", rsyncSeconds, "s", 1));
    report.add(
        new BenchResult(
            NAME,
            "first copy, until a job has run",
            seconds,
            "s",
            "< " + Math.round(13 * rsyncSeconds) / 10.0,
            1));
  }

  private void measureUpdate(String name) {
    // An upgrade normally comes well after the last job, whose copy is then free to be updated.
    time("while mosctl systems -o json | grep -q '\"in_use\":true'; do sleep 0.5; done");
    outside.run(
        "sh",
        "-ec",
        "umask 022; mkdir alpha/opt/$$; cd alpha/opt/$$; head -c 10M /dev/urandom | split -b 50K");
    report.add(new BenchResult(NAME, name, time(RUN_ON_BETA) / 1e3, "s", "< 10", 1));
  }

  private void measureStarts() {
    compare(
        "submit",
        system -> time("mosq submit --hold --system " + system + " true"),
        millis -> millis + 5);
    time("mosq cancel -y all");
    compare(
        "run a no-op task",
        system -> time("mosrun -r beta --system " + system + " true"),
        millis -> millis + 5);
    String loop = timed("cd /; for i in {1..100}; do /bin/sh -c :; done");
    compare(
        "100 program starts",
        system ->
            Double.parseDouble(
                    testbed
                        .shell("alpha")
                        .run("mosrun", "-r", "beta", "--system", system, "bash", "-c", loop))
                / 1e3,
        millis -> millis * 1.05);
  }

  private void compare(String name, ToDoubleFunction<String> sample, DoubleUnaryOperator target) {
    Measurements host = new Measurements();
    Measurements home = new Measurements();
    for (int round = 0; round < (isQuick ? 3 : 61); round++) {
      host.add(sample.applyAsDouble("host"));
      home.add(sample.applyAsDouble("home"));
    }
    report.add(new BenchResult(NAME, name + ", host", host.median(), "ms", host.count()));
    report.add(
        new BenchResult(
            NAME,
            name + ", home",
            home.median(),
            "ms",
            "< " + Math.round(target.applyAsDouble(host.median())),
            home.count()));
  }

  private void measureLargeSystem() throws IOException, InterruptedException {
    int count = isQuick ? 1_000 : 500_000;
    measureIdle("idle");
    for (int first = 0; first < count; first += FILES_PER_DIRECTORY) {
      Path parent =
          Files.createDirectories(
              directory.resolve("alpha/opt/many/" + first / 2_000 + "/" + first));
      for (int i = first; i < first + FILES_PER_DIRECTORY; i++) {
        Files.createFile(parent.resolve("file-" + i));
      }
    }
    report.add(
        new BenchResult(
            NAME, "first copy, " + count + " more empty files", time(RUN_ON_BETA) / 1e3, "s", 1));
    measureUpdate("after installing 10 MiB, " + count + " files");
    measureIdle("idle, " + count + " files");
  }

  private void measureIdle(String name) throws InterruptedException {
    Duration period = Duration.ofSeconds(isQuick ? 1 : 40);
    ProcessHandle home = testbed.daemon("alpha");
    // sleeps because the daemon returns memory only after a quiet period
    Thread.sleep(period);
    double before = ProcessUsage.cpuMillis(List.of(home));
    // sleeps because idle CPU use is measured over a fixed time
    Thread.sleep(period);
    report.add(
        new BenchResult(
            NAME,
            name + ", CPU of the home",
            100 * (ProcessUsage.cpuMillis(List.of(home)) - before) / period.toMillis(),
            "%",
            1));
    for (String node : testbed.names()) {
      report.add(
          new BenchResult(
              NAME,
              name + ", memory of " + node,
              ProcessUsage.residentMebibytes(List.of(testbed.daemon(node))),
              "MiB",
              "< 220",
              1));
    }
  }
}
