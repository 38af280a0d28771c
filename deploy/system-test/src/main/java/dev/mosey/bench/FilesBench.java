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
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * Runs the same file operations on the home's disk, through Mosey's mount on another machine, and
 * through sshfs, in interleaved runs. Each script times itself.
 */
final class FilesBench implements AutoCloseable {
  private static final String NAME = "files";
  private static final Path PYTHON = Path.of("/usr/bin/python3");
  private static final List<String> MACHINES = List.of("alpha", "beta");
  private static final String LOOPBACK = "127.0.0.1";

  /** Mosey and sshfs both reach the home at this address, on which only the delay proxy listens. */
  private static final String PROXY_ADDRESS = "127.0.0.2";

  /** Separates the timed command from task startup, which is measured separately. */
  private static final String SETTLE_COMMAND = "sleep 0.3\n";

  private static final Duration LAN = Duration.ofNanos(300_000);
  private static final Duration WIFI = Duration.ofMillis(4);
  private static final Pattern WAITS = Pattern.compile("waited in (\\d+) requests");
  private static final String IMPORT =
      "env/bin/python -c 'import scipy.stats, pandas, sklearn.ensemble'";
  private static final String EPOCH =
"""
/usr/bin/python3 -c 'import glob, random
files = glob.glob("data/*/*"); random.Random(1).shuffle(files)
assert files and all(len(open(file, "rb").read()) == 8192 for file in files)'
""";

  /** The state of the host's cache before a sample. */
  private enum Cache {
    NEW_MOUNT,
    WARM,
    UNUSED
  }

  /**
   * One row of the benchmark.
   *
   * @param prepare runs on the home before each sample, with {@code $new} an empty directory
   * @param waitsMax the goal for the requests that wait for the home, or 0
   */
  private record TestCase(String name, Cache cache, String prepare, String command, int waitsMax) {}

  private static final List<TestCase> TEST_CASES =
      List.of(
          new TestCase("cold import", Cache.NEW_MOUNT, ":", IMPORT, 1_500),
          new TestCase("warm import", Cache.WARM, ":", IMPORT, 50),
          new TestCase("first epoch", Cache.NEW_MOUNT, ":", EPOCH, 500),
          new TestCase(
              "write 1,000 files",
              Cache.UNUSED,
              ":",
              "for i in {1..1000}; do echo $i >$new/$i; done",
              2_050));

  /** These would take minutes with the delay of Wi-Fi, or do not depend on it. */
  private static final List<TestCase> LAN_CASES =
      List.of(
          new TestCase("warm git status", Cache.WARM, ":", "git -C tree-$way status", 0),
          new TestCase(
              "warm SQLite, 2,000 lookups",
              Cache.WARM,
              "[ -e db ] || /usr/bin/python3 -c 'import sqlite3;"
                  + " sqlite3.connect(\"db\").execute(\"create table t(k)\")'",
              "/usr/bin/python3 -c 'import sqlite3; db = sqlite3.connect(\"db\")\n"
                  + "for k in range(2000): db.execute(\"select * from t where k = ?\","
                  + " [k]).fetchall()'",
              0),
          new TestCase("unpack 2,000 files", Cache.UNUSED, ":", "tar xof tree.tar -C $new", 0),
          new TestCase(
              "read large file", Cache.UNUSED, "touch large", "dd if=large of=/dev/null bs=1M", 0),
          new TestCase(
              "write large file",
              Cache.UNUSED,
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
  private boolean hasPackages;

  private FilesBench(Path distribution, boolean isQuick) {
    this.testbed = new Testbed(distribution, Machine.named(MACHINES));
    this.directory = testbed.directory();
    this.machines = testbed.machines();
    this.cleanUp = new CleanUp(this::tearDown);
    this.isQuick = isQuick;
    this.mebibytes = isQuick ? 16 : 256;
  }

  static void run(Path distribution, boolean isQuick, BenchReport report) throws Exception {
    boolean isSupported =
        new UnixSystem().getUid() == 0
            && Stream.of(PYTHON, SshServer.PROGRAM, Path.of("/usr/bin/sshfs"))
                .allMatch(Files::exists);
    if (!isSupported) {
      report.add(BenchResult.absent(NAME, "needs root, python3, sshd, sshfs"));
      return;
    }
    for (Duration delay : List.of(LAN, WIFI)) {
      try (FilesBench bench = new FilesBench(distribution, isQuick)) {
        bench.start(delay);
        bench.measure(
            Stream.concat(
                    TEST_CASES.stream(), delay.equals(LAN) ? LAN_CASES.stream() : Stream.empty())
                .toList(),
            " +" + delay.toNanos() / 1e6 + " ms",
            report);
      }
    }
  }

  private void start(Duration delay) throws IOException, InterruptedException {
    int sshPort = TestPorts.allocate(1).getFirst();
    List<Integer> ports = new ArrayList<>(List.of(sshPort));
    MACHINES.forEach(name -> ports.addAll(List.of(testbed.port(name), testbed.httpPort(name))));

    for (int port : ports) {
      proxies.add(
          new DelayProxy(
              new InetSocketAddress(PROXY_ADDRESS, port),
              new InetSocketAddress(InetAddress.getLoopbackAddress(), port),
              delay));
    }
    testbed.environment().putAll(Map.of("MOSD_HOST", PROXY_ADDRESS, "MOSD_BIND_HOST", LOOPBACK));
    Path keys = machines.share(directory.resolve("ssh"));
    testbed.useSmallSnapshots();
    testbed.start();
    testbed.setRecommendedTunes();
    testbed.awaitSnapshots();
    runOnHome(
        """
        mkdir work; cd work; mkdir -p data/{1..%d}
        for d in data/*; do head -c 800K /dev/urandom | split -b 8K - $d/; done
        mkdir tree; cd tree
        for d in $(seq 100); do mkdir $d; for f in $(seq 20); do seq $((d * f)) >$d/$f; done; done
        tar cf ../tree.tar .; git init -q; git add .
        git -c user.name=u -c user.email=u@x commit -qm .
        cd ..; head -c %d /dev/zero >large
        for way in local mosey sshfs; do cp -a tree tree-$way; done
        """
            .formatted(isQuick ? 2 : 100, (long) mebibytes << 20));
    Path workDirectory = machines.file("alpha", SeparateMachines.HOME.resolve("work"));
    if (System.getenv("CONDA_PREFIX") != null) {
      runOutsideMachines(
          "cd %s; cp -a \"$CONDA_PREFIX/.\" env; chown -R --reference=. env"
              .formatted(workDirectory));
      hasPackages = runOnHome("cd work; " + IMPORT + " || echo missing").isEmpty();
    }
    runOnHome(SshServer.prepare(keys, LOOPBACK, sshPort));
    runOutsideMachines(
        "mkdir sshfs; sshfs -o uid=0,gid=0 %s %s@%s:work sshfs"
            .formatted(SshServer.clientOptions(keys, sshPort), runOnHome("id -un"), PROXY_ADDRESS));
  }

  private void measure(List<TestCase> cases, String suffix, BenchReport report)
      throws IOException, InterruptedException {
    long firstTaskNanos = timeOnHome("mosrun -r beta true");
    report.add(
        new BenchResult(NAME, "first task, new mount" + suffix, firstTaskNanos / 1e6, "ms", 1));
    for (TestCase testCase : cases) {
      String name = testCase.name() + suffix;
      report.step(name + ", case", cases.indexOf(testCase) + 1, cases.size());
      if (testCase.command().equals(IMPORT) && !hasPackages) {
        report.add(
            BenchResult.absent(
                NAME, name + " (activate a conda environment with pandas and scikit-learn)"));
      } else {
        measure(testCase, name, report);
      }
    }
    Map<String, Measurements> startTimes =
        Map.of("plain", new Measurements(), "mosey", new Measurements());
    for (int round = 0; round < (isQuick ? 5 : 21); round++) {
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

  private void measure(TestCase testCase, String name, BenchReport report)
      throws IOException, InterruptedException {
    boolean isWarm = testCase.cache() == Cache.WARM;
    Map<String, Measurements> times = new LinkedHashMap<>();
    Measurements waits = new Measurements();
    for (int round = isWarm ? -1 : 0; round < (isQuick ? 1 : isWarm ? 5 : 3); round++) {
      // sshfs can take minutes, and only its first sample is cold.
      for (String variant : List.of("sshfs", "local", "mosey").subList(round > 0 ? 1 : 0, 3)) {
        double millis = sample(testCase, variant, round < 0 ? new Measurements() : waits);
        if (round >= 0) {
          times.computeIfAbsent(variant, _ -> new Measurements()).add(millis);
        }
      }
    }
    double targetMillis =
        testCase.waitsMax() == 0
            ? 0
            : isWarm ? 1.2 * times.get("local").median() : times.get("sshfs").median();
    times.forEach((variant, samples) -> report.add(toResult(name, variant, samples, targetMillis)));
    String target = testCase.waitsMax() == 0 ? null : "< " + testCase.waitsMax();
    report.add(
        new BenchResult(NAME, name + ": waits", waits.median(), "waits", target, waits.count()));
  }

  private static BenchResult toResult(
      String name, String variant, Measurements samples, double targetMillis) {
    String target =
        variant.equals("mosey") && targetMillis > 0 ? "< " + Math.round(targetMillis) : null;
    return new BenchResult(
        NAME, name + ": " + variant, samples.median(), "ms", target, samples.count());
  }

  private double sample(TestCase testCase, String variant, Measurements waits)
      throws IOException, InterruptedException {
    String variables =
        "new=new-%d way=%s mebibytes=%d\n".formatted(++sampleNumber, variant, mebibytes);
    Path script =
        machines.file("alpha", SeparateMachines.HOME.resolve("work/" + sampleNumber + ".sh"));
    machines.chownToUser(
        Files.writeString(script, variables + SETTLE_COMMAND + withTiming(testCase.command())));
    runOnHome(variables + "cd work; mkdir $new; " + testCase.prepare() + "; sync");
    String runCommand = "bash " + script.getFileName();
    String nanos =
        switch (variant) {
          case "local" -> runOnHome("cd work; " + runCommand);
          case "mosey" -> runOnHost(testCase, runCommand, waits);
          default -> runOutsideMachines("cd sshfs; " + runCommand);
        };
    return Long.parseLong(nanos) / 1e6;
  }

  /** The task stays until its mount has reported, which it does each second. */
  private String runOnHost(TestCase testCase, String command, Measurements waits)
      throws IOException, InterruptedException {
    // Each set of exports has its own mount.
    String options = testCase.cache() == Cache.NEW_MOUNT ? "--files $(mktemp -d)" : "";
    String output =
        runOnHome(
"""
cd work; [ -p gate ] || mkfifo gate
mosrun -r beta --stable data %s sh -ec '%s; sleep 1.2; echo $MOSEY_ID; cat' <gate |
  { read nanos; read id; echo $nanos; mosq why $id; } 3>gate
"""
                .formatted(options, command));
    Matcher count = WAITS.matcher(output);
    if (!count.find()) {
      throw new TestbedException("mosq why did not report the task's waits: " + output);
    }
    waits.add(Integer.parseInt(count.group(1)));
    return output.substring(0, output.indexOf('\n'));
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
      runOutsideMachines("! mountpoint -q sshfs || umount sshfs");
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
