package dev.mosey.bench;

import com.fasterxml.jackson.databind.JsonNode;
import dev.mosey.machines.TestbedException;
import java.io.BufferedReader;
import java.io.BufferedWriter;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;

/**
 * Measures the live-migration downtime of an unmodified program that dirties 2 % of its memory per
 * second. The baseline checkpoints and restores the same program in place, using only CRIU and
 * Mosey's native helpers.
 */
final class LiveBench {
  private record Size(String name, int mebibytes, int migrations, int quickMigrations) {
    /** Returns the time that the program needs to allocate its memory. */
    int startupSeconds() {
      return mebibytes / 100;
    }
  }

  private static final List<Size> SIZES =
      List.of(
          new Size("small", 0, 30, 2),
          new Size("64 MiB", 64, 10, 1),
          new Size("512 MiB", 512, 5, 1));

  private static final int STARTS = 100;
  private static final int QUICK_STARTS = 5;
  private static final int WARMUP_STARTS = 10;

  /** A Perl program that prints, in microseconds, each pause too long to be scheduling noise. */
  private static final String PROGRAM =
      """
      use Time::HiRes "time"; $| = 1;
      my $n = shift; my $m = "x" x ($n << 20); my $due = 0; my $last = time;
      while (1) {
        for ($due += $n / 40; $due >= 1; $due--) { substr($m, int(rand($n << 20)), 1) = "y" }
        select(undef, undef, undef, 0.005);
        my $now = time;
        printf "%d\n", ($now - $last) * 1e6 if $now - $last > 0.03;
        $last = $now;
      }
      """;

  /**
   * Checkpoints and restores a program in place for each input line, and replies with a line.
   * Arguments: the directory of the native helpers, a working directory, and the command.
   */
  private static final String BASELINE_SCRIPT =
      """
      native=$1 here=$2; shift 2
      criu=$native/criu/criu; [ -x "$criu" ] || criu=criu
      mkfifo "$here/orders" "$here/answers"; exec 7<>"$here/orders" 8<>"$here/answers"
      mkdir "$here/0"
      begin() {
        "$native/mosd-live" -c "$criu" -g "$native/mosd-guard" "$here/$1" "${@:2}" \
          3<&7 4>&8 7<&- 8>&- </dev/null >>"$here/said" 2>/dev/null &
        read -r answer <&8; [ "$answer" = up ] || exit 1
      }
      begin 0 "$@"
      for ((i = 0; ; i++)); do
        read -r || break
        echo save >&7; read -r answer <&8; [ "$answer" = saved ] || exit 1
        wait; mv "$here/$i/commit" "$here/$((i + 1))"
        begin $((i + 1)) "$@"
        echo moved
      done
      kill %% 2>/dev/null; wait
      """;

  private LiveBench() {}

  /** Measures the start overhead, and the downtime for each memory size. */
  static void run(
      BenchCluster cluster, Path distribution, boolean quick, int migrationsMax, BenchReport report)
      throws IOException {
    if (!cluster.get("alpha", "nodes/alpha").path("labels").toString().contains("\"live\"")) {
      report.add(BenchResult.absent("live", "live migration is unavailable on this machine"));
      return;
    }
    report.addAll(measureStartOverhead(cluster, quick ? QUICK_STARTS : STARTS));
    for (Size size : SIZES) {
      int migrations = Math.min(migrationsMax, quick ? size.quickMigrations : size.migrations);
      report.addAll(measureDowntime(cluster, distribution, size, migrations, report));
    }
    report.add(IncrementBench.run(cluster, quick));
  }

  /** Alternates baseline restores with migrations, so that both see the same machine load. */
  private static List<BenchResult> measureDowntime(
      BenchCluster cluster, Path distribution, Size size, int migrations, BenchReport report)
      throws IOException {
    Path workDirectory = Files.createTempDirectory(cluster.directory(), "by-hand-");
    List<String> command =
        new ArrayList<>(
            List.of(
                "bash",
                "-c",
                BASELINE_SCRIPT,
                "by-hand",
                nativeDirectory(distribution),
                "" + workDirectory));
    command.addAll(program(size));
    Process process =
        new ProcessBuilder(command).redirectError(ProcessBuilder.Redirect.DISCARD).start();
    String id;
    try (BufferedWriter requests = process.outputWriter();
        BufferedReader replies = process.inputReader()) {
      id = submit(cluster, size);
      BenchCluster.pause(1_000L * size.startupSeconds());
      for (int i = 1; i <= migrations; i++) {
        report.step(size.name + ", migration", i, migrations);
        BenchCluster.pause(1_000);
        requests.write("move\n");
        requests.flush();
        if (replies.readLine() == null) {
          throw new TestbedException("the manual CRIU restore failed");
        }
        migrate(cluster, id, i);
      }
      BenchCluster.pause(2_000);
    }
    Measurements baseline =
        longestPauses(Files.readString(workDirectory.resolve("said")), migrations);
    Measurements pauses = longestPauses(cluster.shell.run("mosq", "logs", id), migrations);
    cluster.shell.run("mosq", "cancel", id);
    String name = size.name + ": ";
    double ratio = pauses.median() / baseline.median();
    String target = size.mebibytes == 0 ? "< 1.3" : "< 1";
    return List.of(
        new BenchResult("live", name + "CRIU alone, p50", baseline.median(), "ms", migrations),
        new BenchResult("live", name + "pause, p50", pauses.median(), "ms", migrations),
        new BenchResult("live", name + "pause / CRIU alone", ratio, "", target, migrations));
  }

  private static String nativeDirectory(Path distribution) {
    return distribution.resolve("lib/node/native").toString();
  }

  private static List<String> program(Size size) {
    return List.of("perl", "-e", PROGRAM, Integer.toString(size.mebibytes));
  }

  /** Measures the start latency that live migration adds, in alternating runs. */
  private static List<BenchResult> measureStartOverhead(BenchCluster cluster, int pairs) {
    Measurements liveLatencies = new Measurements();
    Measurements plainLatencies = new Measurements();
    for (int pair = -WARMUP_STARTS; pair < pairs; pair++) {
      StartBench.StartTimes liveStart = StartBench.measureStart(cluster, cluster.liveMode());
      StartBench.StartTimes plainStart = StartBench.measureStart(cluster, "never");
      if (pair >= 0) {
        liveLatencies.add(liveStart.startedAt() - liveStart.acceptedAt());
        plainLatencies.add(plainStart.startedAt() - plainStart.acceptedAt());
      }
    }
    double overheadMillis = liveLatencies.median() - plainLatencies.median();
    return List.of(
        new BenchResult("live", "submit to start, p50", liveLatencies.median(), "ms", pairs),
        new BenchResult(
            "live", "the same with --move never, p50", plainLatencies.median(), "ms", pairs),
        new BenchResult("live", "added start latency, p50", overheadMillis, "ms", "< 10", pairs));
  }

  /** Returns the longest pauses, one per migration. Shorter pauses are scheduling noise. */
  private static Measurements longestPauses(String output, int migrations) {
    List<Long> gaps =
        output.lines().map(Long::parseLong).sorted(Comparator.reverseOrder()).toList();
    if (gaps.size() < migrations) {
      throw new TestbedException(
          "the program paused " + gaps.size() + " times in " + migrations + " moves");
    }
    Measurements samples = new Measurements();
    gaps.subList(0, migrations).forEach(micros -> samples.add(micros / 1e3));
    return samples;
  }

  private static String submit(BenchCluster cluster, Size size) {
    List<String> command = new ArrayList<>(List.of("mosq", "submit", "--on", "alpha,beta"));
    if (cluster.liveMode() != null) {
      command.addAll(List.of("--move", cluster.liveMode()));
    }
    command.add("--");
    command.addAll(program(size));
    String id = cluster.shell.run(command.toArray(String[]::new)).strip();
    cluster.await(
        size.name + " to run",
        () -> fetchJob(cluster, id).path("state").asText().equals("running"));
    return id;
  }

  private static void migrate(BenchCluster cluster, String id, int expectedCount) {
    String target = fetchJob(cluster, id).path("host").asText().equals("alpha") ? "beta" : "alpha";
    cluster.shell.run("migrate", id, target);
    cluster.await(
        "move " + expectedCount, () -> fetchJob(cluster, id).path("moves").size() >= expectedCount);
  }

  private static JsonNode fetchJob(BenchCluster cluster, String id) {
    return cluster.get("alpha", "jobs/" + id);
  }
}
