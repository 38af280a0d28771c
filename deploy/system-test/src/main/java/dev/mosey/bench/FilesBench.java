package dev.mosey.bench;

import com.sun.security.auth.module.UnixSystem;
import dev.mosey.machines.CleanUp;
import dev.mosey.machines.Machine;
import dev.mosey.machines.SeparateMachines;
import dev.mosey.machines.TestPorts;
import dev.mosey.machines.Testbed;
import dev.mosey.machines.TestbedException;
import java.io.File;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;

/**
 * Runs the same file operations on the home's disk, through Mosey's mount on another machine, and
 * through sshfs, in interleaved runs. Each script times itself.
 */
final class FilesBench implements AutoCloseable {
  private static final String NAME = "files";
  private static final Path NUMPY = Path.of("/usr/lib/python3/dist-packages/numpy");
  private static final List<String> MACHINES = List.of("alpha", "beta");
  private static final String LOOPBACK = "127.0.0.1";

  /** Mosey and sshfs both reach the home at this address, on which only the delay proxy listens. */
  private static final String PROXY_ADDRESS = "127.0.0.2";

  /** Separates the timed command from task startup, which is measured separately. */
  private static final String SETTLE_COMMAND = "sleep 0.3\n";

  /**
   * One row of the benchmark.
   *
   * @param prepare runs on the home before each sample, with {@code $new} an unused name
   * @param localRatio the target time as a multiple of the local disk's; 0 if the target is to beat
   *     sshfs
   */
  private record TestCase(String name, String prepare, String command, double localRatio) {}

  private static final List<TestCase> TEST_CASES =
      List.of(
          new TestCase(
              "warm numpy, 1 s of work",
              ":",
              "/usr/bin/python3 -c 'import numpy, time\nend = time.process_time() + 1\n"
                  + "while time.process_time() < end: pass'",
              1.1),
          new TestCase("warm git status", ":", "git -C tree-$way status", 1.5),
          new TestCase(
              "warm SQLite, 2,000 lookups",
              "[ -e db ] || /usr/bin/python3 -c 'import sqlite3;"
                  + " sqlite3.connect(\"db\").execute(\"create table t(k)\")'",
              "/usr/bin/python3 -c 'import sqlite3; db = sqlite3.connect(\"db\")\n"
                  + "for k in range(2000): db.execute(\"select * from t where k = ?\","
                  + " [k]).fetchall()'",
              5),
          new TestCase(
              "cold import numpy",
              "mkdir $new; cp -a numpy $new",
              "cd $new; /usr/bin/python3 -c 'import numpy'",
              0),
          new TestCase("unpack 2,000 files", "mkdir $new", "tar xof tree.tar -C $new", 0),
          new TestCase("read large file", "touch large", "dd if=large of=/dev/null bs=1M", 0),
          new TestCase(
              "write large file",
              "rm -f written",
              "dd if=/dev/zero of=written bs=1M count=$mebibytes",
              0));

  private final Testbed testbed;
  private final Path directory;
  private final SeparateMachines machines;
  private final List<DelayProxy> proxies = new ArrayList<>();
  private final CleanUp cleanUp;
  private final boolean isQuick;
  private final int mebibytes;
  private int sampleNumber;

  private FilesBench(Path distribution, boolean isQuick) {
    this.testbed = new Testbed(distribution, Machine.named(MACHINES));
    this.directory = testbed.directory();
    this.machines = testbed.machines();
    this.cleanUp = new CleanUp(this::tearDown);
    this.isQuick = isQuick;
    this.mebibytes = isQuick ? 16 : 1024;
  }

  static void run(Path distribution, boolean isQuick, boolean keepsDefaults, BenchReport report)
      throws Exception {
    boolean isSupported =
        new UnixSystem().getUid() == 0
            && Stream.of(NUMPY, SshServer.PROGRAM, Path.of("/usr/bin/sshfs"))
                .allMatch(Files::exists);
    if (!isSupported) {
      report.add(BenchResult.absent(NAME, "needs root, python3-numpy, sshd, sshfs"));
      return;
    }
    for (Duration delay : List.of(Duration.ZERO, Duration.ofMillis(1))) {
      try (FilesBench bench = new FilesBench(distribution, isQuick)) {
        bench.start(delay, keepsDefaults);
        bench.measure(delay.isZero() ? "" : " +1 ms", report);
      }
    }
  }

  private void start(Duration delay, boolean keepsDefaults)
      throws IOException, InterruptedException {
    int sshPort = TestPorts.allocate(1).getFirst();
    List<Integer> ports = new ArrayList<>(List.of(sshPort));
    MACHINES.forEach(name -> ports.addAll(List.of(testbed.port(name), testbed.httpPort(name))));
    String address = delay.isZero() ? LOOPBACK : PROXY_ADDRESS;
    for (int port : delay.isZero() ? List.<Integer>of() : ports) {
      proxies.add(
          new DelayProxy(
              new InetSocketAddress(PROXY_ADDRESS, port),
              new InetSocketAddress(InetAddress.getLoopbackAddress(), port),
              delay));
    }
    testbed.environment().putAll(Map.of("MOSD_HOST", address, "MOSD_BIND_HOST", LOOPBACK));
    testbed.useSmallSnapshots();
    testbed.start();
    if (!keepsDefaults) {
      testbed.setRecommendedTunes();
      testbed.awaitSnapshots();
    }
    runOnHome(
        """
        mkdir work; cd work; cp -a %s .; /usr/bin/python3 -m compileall -q numpy
        mkdir tree; cd tree
        for d in $(seq 100); do mkdir $d; for f in $(seq 20); do seq $((d * f)) >$d/$f; done; done
        tar cf ../tree.tar .; git init -q; git add .
        git -c user.name=u -c user.email=u@x commit -qm .
        cd ..; head -c %d /dev/zero >large
        for way in local mosey sshfs; do cp -a tree tree-$way; done
        """
            .formatted(NUMPY, (long) mebibytes << 20));
    Path workDirectory = machines.file("alpha", SeparateMachines.HOME.resolve("work"));
    runOutsideMachines(SshServer.prepare(directory, LOOPBACK, sshPort));
    runOutsideMachines(
        "mkdir sshfs; sshfs -o uid=0,gid=0 %s %s:%s sshfs"
            .formatted(SshServer.clientOptions(directory, sshPort), address, workDirectory));
  }

  private void measure(String suffix, BenchReport report) throws IOException, InterruptedException {
    long firstTaskNanos = timeOnHome("mosrun -r beta true");
    report.add(
        new BenchResult(NAME, "first task, new mount" + suffix, firstTaskNanos / 1e6, "ms", 1));
    for (TestCase testCase : TEST_CASES) {
      report.step(
          testCase.name() + suffix + ", case", TEST_CASES.indexOf(testCase) + 1, TEST_CASES.size());
      boolean isWarm = testCase.localRatio() > 0;
      Map<String, Measurements> times = new LinkedHashMap<>();
      for (int round = isWarm ? -2 : 0; round < (isQuick ? 1 : isWarm ? 7 : 3); round++) {
        // Warm rows are compared with the local disk, and sshfs takes seconds for them.
        for (String variant :
            List.of("local", "mosey", "sshfs").subList(0, isWarm && round > 0 ? 2 : 3)) {
          double millis = sample(testCase, variant);
          if (round >= 0) {
            times.computeIfAbsent(variant, unused -> new Measurements()).add(millis);
          }
        }
      }
      double targetMillis =
          isWarm
              ? testCase.localRatio() * times.get("local").median()
              : times.get("sshfs").median();
      times.forEach(
          (variant, samples) ->
              report.add(toResult(testCase.name() + suffix, variant, samples, targetMillis)));
    }
    Map<String, Measurements> startTimes =
        Map.of("plain", new Measurements(), "mosey", new Measurements());
    for (int round = 0; round < (isQuick ? 5 : 61); round++) {
      startTimes.get("plain").add(timeOnHome("mosrun --files local --cwd / -r beta true") / 1e6);
      startTimes.get("mosey").add(timeOnHome("mosrun -r beta true") / 1e6);
    }
    for (String variant : List.of("plain", "mosey")) {
      report.add(
          toResult(
              "start a task" + suffix,
              variant,
              startTimes.get(variant),
              startTimes.get("plain").median() + 10));
    }
  }

  private static BenchResult toResult(
      String name, String variant, Measurements samples, double targetMillis) {
    String target = variant.equals("mosey") ? "< " + Math.round(targetMillis) : null;
    return new BenchResult(
        NAME, name + ": " + variant, samples.median(), "ms", target, samples.count());
  }

  private double sample(TestCase testCase, String variant)
      throws IOException, InterruptedException {
    String variables =
        "new=new-%d way=%s mebibytes=%d\n".formatted(++sampleNumber, variant, mebibytes);
    Path script =
        machines.file("alpha", SeparateMachines.HOME.resolve("work/" + sampleNumber + ".sh"));
    machines.chownToUser(
        Files.writeString(script, variables + SETTLE_COMMAND + withTiming(testCase.command())));
    runOnHome(variables + "cd work; " + testCase.prepare() + "; sync");
    String runCommand = "bash " + script.getFileName();
    String nanos =
        switch (variant) {
          case "local" -> runOnHome("cd work; " + runCommand);
          case "mosey" -> runOnHome("cd work; mosrun -r beta " + runCommand);
          default -> runOutsideMachines("cd sshfs; " + runCommand);
        };
    return Long.parseLong(nanos) / 1e6;
  }

  private static String withTiming(String command) {
    return "set -e; start=${EPOCHREALTIME/[.,]/}\n{ "
        + command
        + "\n} >/dev/null\necho $((${EPOCHREALTIME/[.,]/} - start))000\n";
  }

  private long timeOnHome(String command) throws IOException, InterruptedException {
    return Long.parseLong(runOnHome("cd work; " + withTiming(command)));
  }

  private String runOnHome(String script) throws IOException, InterruptedException {
    return runAndCapture(machines.command("alpha", SeparateMachines.HOME, "bash", "-ec", script));
  }

  private String runOutsideMachines(String script) throws IOException, InterruptedException {
    return runAndCapture(List.of("bash", "-ec", script));
  }

  private String runAndCapture(List<String> command) throws IOException, InterruptedException {
    Path output = directory.resolve("output");
    Path errors = directory.resolve("errors");
    ProcessBuilder builder = new ProcessBuilder(command).directory(directory.toFile());
    builder
        .redirectInput(new File("/dev/null"))
        .redirectOutput(output.toFile())
        .redirectError(errors.toFile());
    if (builder.start().waitFor() != 0) {
      throw new TestbedException(command.getLast() + ": " + Files.readString(errors).strip());
    }
    return Files.readString(output).strip();
  }

  private void tearDown() {
    try {

      runOutsideMachines(
          "! mountpoint -q sshfs || umount sshfs; [ ! -e sshd.pid ] || kill $(cat sshd.pid)");
      for (DelayProxy proxy : proxies) {
        proxy.close();
      }
      testbed.close();
    } catch (IOException | TestbedException e) {
      System.err.println("bench: cannot remove " + directory + ": " + e.getMessage());
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  @Override
  public void close() {
    cleanUp.close();
  }
}
