package dev.mosey.bench;

import com.fasterxml.jackson.databind.JsonNode;
import dev.mosey.demo.DemoFailure;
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
  private record Size(String name, int mebibytes, int moves, int quickMoves) {
    /** Returns the time that the program needs to allocate its memory. */
    int beginSeconds() {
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
  private static final int WARMING = 10;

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
  private static final String BY_HAND =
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
  static List<BenchResult> run(BenchCluster cluster, Path distribution, boolean quick, int most)
      throws IOException {
    if (!cluster.get("alpha", "nodes/alpha").path("labels").toString().contains("\"live\"")) {
      return List.of(BenchResult.absent("live", "live migration is unavailable on this machine"));
    }
    List<BenchResult> figures = new ArrayList<>(starts(cluster, quick ? QUICK_STARTS : STARTS));
    for (Size size : SIZES) {
      int moves = Math.min(most, quick ? size.quickMoves : size.moves);
      figures.addAll(moves(cluster, distribution, size, moves));
    }
    return figures;
  }

  /** Alternates baseline restores with migrations, so that both see the same machine load. */
  private static List<BenchResult> moves(
      BenchCluster cluster, Path distribution, Size size, int moves) throws IOException {
    Path own = Files.createTempDirectory(cluster.directory(), "by-hand-");
    List<String> command =
        new ArrayList<>(List.of("bash", "-c", BY_HAND, "by-hand", natives(distribution), "" + own));
    command.addAll(program(size));
    Process process =
        new ProcessBuilder(command).redirectError(ProcessBuilder.Redirect.DISCARD).start();
    String id;
    try (BufferedWriter orders = process.outputWriter();
        BufferedReader answers = process.inputReader()) {
      id = submit(cluster, size);
      BenchCluster.pause(1_000L * size.beginSeconds());
      for (int move = 1; move <= moves; move++) {
        BenchCluster.pause(1_000);
        orders.write("move\n");
        orders.flush();
        if (answers.readLine() == null) {
          throw new DemoFailure("the manual CRIU restore failed");
        }
        move(cluster, id, move);
      }
      BenchCluster.pause(2_000);
    }
    Measurements floor = longest(Files.readString(own.resolve("said")), moves);
    Measurements pauses = longest(cluster.shell.run("mosq", "logs", id), moves);
    cluster.shell.run("mosq", "cancel", id);
    String name = size.name + ": ";
    double ratio = pauses.median() / floor.median();
    String aim = size.mebibytes == 0 ? "< 1.3" : "< 1";
    return List.of(
        new BenchResult("live", name + "CRIU alone, p50", floor.median(), "ms", null, moves),
        new BenchResult("live", name + "pause, p50", pauses.median(), "ms", null, moves),
        new BenchResult("live", name + "pause / CRIU alone", ratio, "", aim, moves));
  }

  private static String natives(Path distribution) {
    return distribution.resolve("lib/node/native").toString();
  }

  private static List<String> program(Size size) {
    return List.of("perl", "-e", PROGRAM, Integer.toString(size.mebibytes));
  }

  /** Measures the start latency that {@code --move live} adds, in alternating runs. */
  private static List<BenchResult> starts(BenchCluster cluster, int pairs) {
    Measurements live = new Measurements();
    Measurements plain = new Measurements();
    for (int pair = -WARMING; pair < pairs; pair++) {
      StartBench.Start one = StartBench.one(cluster, "live");
      StartBench.Start other = StartBench.one(cluster, "never");
      if (pair >= 0) {
        live.add(one.began() - one.taken());
        plain.add(other.began() - other.taken());
      }
    }
    double more = live.median() - plain.median();
    return List.of(
        new BenchResult("live", "submit to start, p50", live.median(), "ms", null, pairs),
        new BenchResult(
            "live", "the same with --move never, p50", plain.median(), "ms", null, pairs),
        new BenchResult("live", "added start latency, p50", more, "ms", "< 10", pairs));
  }

  /** Returns the longest pauses, one per migration. Shorter pauses are scheduling noise. */
  private static Measurements longest(String said, int moves) {
    List<Long> gaps = said.lines().map(Long::parseLong).sorted(Comparator.reverseOrder()).toList();
    if (gaps.size() < moves) {
      throw new DemoFailure("the program paused " + gaps.size() + " times in " + moves + " moves");
    }
    Measurements samples = new Measurements();
    gaps.subList(0, moves).forEach(micros -> samples.add(micros / 1e3));
    return samples;
  }

  private static String submit(BenchCluster cluster, Size size) {
    List<String> words =
        new ArrayList<>(List.of("mosq", "submit", "--move", "live", "--on", "alpha,beta", "--"));
    words.addAll(program(size));
    String id = cluster.shell.run(words.toArray(String[]::new)).strip();
    cluster.await(
        size.name + " to run", () -> show(cluster, id).path("state").asText().equals("running"));
    return id;
  }

  private static void move(BenchCluster cluster, String id, int wanted) {
    String to = show(cluster, id).path("host").asText().equals("alpha") ? "beta" : "alpha";
    cluster.shell.run("migrate", id, to);
    cluster.await("move " + wanted, () -> show(cluster, id).path("moves").size() >= wanted);
  }

  private static JsonNode show(BenchCluster cluster, String id) {
    return cluster.get("alpha", "jobs/" + id);
  }
}
