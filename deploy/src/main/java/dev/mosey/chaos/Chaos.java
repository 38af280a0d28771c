package dev.mosey.chaos;

import static dev.mosey.chaos.HistoryChecker.Promise.DAMAGE_UNSEEN;
import static dev.mosey.chaos.HistoryChecker.Promise.TWICE_SUBMITTED;

import com.fasterxml.jackson.databind.JsonNode;
import dev.mosey.chaos.HistoryChecker.Broken;
import dev.mosey.chaos.HistoryChecker.Facts;
import dev.mosey.chaos.HistoryChecker.Said;
import dev.mosey.chaos.HistoryChecker.Verdict;
import dev.mosey.chaos.HistoryChecker.Wanted;
import dev.mosey.demo.DemoFailure;
import dev.mosey.protocol.image.DirectoryImage;
import dev.mosey.protocol.image.DirectoryImage.Bounds;
import dev.mosey.protocol.option.Failure;
import dev.mosey.protocol.option.Help;
import dev.mosey.protocol.option.Parsed;
import dev.mosey.protocol.option.Parser;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.EnumSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Random;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;
import java.util.function.BooleanSupplier;
import java.util.stream.Stream;

/**
 * Runs jobs on five local nodes while injecting faults, then checks the history. Exits with 0 only
 * if no guarantee was violated. Otherwise the logs and journals are kept for debugging.
 */
public final class Chaos {
  private static final List<String> NAMES = List.of("alpha", "beta", "gamma", "delta", "epsilon");
  private static final long UP_SECONDS_MOST = 180;
  private static final long SETTLE_SECONDS_MOST = 120;
  private static final int STUCK_SHOWN = 5;
  private static final int WIDTH = 100;

  /** The time allowed after lease expiry to kill the old attempt and start the next. */
  private static final double TO_BEGIN_SECONDS = 3;

  private final ChaosOptions options;
  private final Path directory;
  private final ChaosTestbed ground;
  private final List<ChaosNode> nodes = new ArrayList<>();
  private final AuthenticatedClient access;
  private final FailoverClient doors;
  private final FaultInjector trouble;
  private final LoadGenerator crowd;

  private Chaos(ChaosOptions options, Path directory) throws IOException, InterruptedException {
    this.options = options;
    this.directory = directory;
    Path keys = directory.resolve("key");
    Path settings = directory.resolve("mosd.conf");
    Path script = directory.resolve("witness.sh");
    Files.writeString(script, WitnessLog.SCRIPT);
    Path jar = options.distribution().resolve("lib/demo/mosey-demo.jar");
    Path files = directory.resolve("witness.image");
    try (InputStream image = DirectoryImage.pack(Map.of(WitnessLog.BROUGHT, script), Bounds.ANY)) {
      Files.copy(image, files);
    }
    Path home = Files.createDirectory(directory.resolve("home"));
    this.ground = ChaosTestbed.of(directory, options.distribution(), NAMES, options.shared());
    ground.give(Files.createDirectory(keys));
    ground.give(home);
    Files.writeString(settings, settings(options, ground.database()));
    for (String name : NAMES) {
      nodes.add(node(name, keys, settings));
    }
    this.access = new AuthenticatedClient(keys);
    this.doors = new FailoverClient(nodes, access, new Random(options.seed() + 7));
    this.trouble = new FaultInjector(nodes, doors, ground, options);
    Path log = directory.resolve("witness");
    this.crowd =
        new LoadGenerator(
            doors,
            new LoadGenerator.Place(log, script, jar, files, home, ground.homeDirectories()),
            trouble::killed,
            options);
  }

  private static String settings(ChaosOptions options, ChaosDatabase database) {
    List<String> lines = new ArrayList<>();
    lines.add("mosd.cluster.stable-after = 3s");
    lines.add("mosd.shutdown.drain = 5s");
    // Injected node failures must not be blamed on tasks.
    lines.add("mosd.books { poison-after = 0, exclude.after = 0 }");
    lines.add("mosd.books.lease-min = 1s");
    lines.add("mosd.unsafe.disorder = 0.05");
    // The disks are small.
    lines.add("mosd.store.space { ballast = 4M, reserve = 16M, critical = 8M, floor = 2M }");
    if (database != null) {
      lines.addAll(database.settings());
      lines.add("mosd.store.postgresql.right = " + Math.round(options.leaseSeconds()) + "s");
      lines.add("mosd.store.postgresql.takeover-after = 3s");
    }
    if (options.without() != null) {
      lines.add("mosd.unsafe." + options.without().word() + " = false");
    }
    return String.join("\n", lines) + "\n";
  }

  /**
   * Runs the test. The first argument is the distribution; see {@link ChaosOptions} for the rest.
   */
  public static void main(String[] arguments) throws Exception {
    ChaosOptions options;
    try {
      List<String> words = List.of(arguments).subList(1, arguments.length);
      Parsed<?> typed = Parser.parse(ChaosOptions.COMMAND, words);
      String asked = Help.asked(typed, WIDTH);
      if (asked != null) {
        System.out.print(asked);
        return;
      }
      options = ChaosOptions.of(Path.of(arguments[0]).toAbsolutePath(), typed);
    } catch (Failure refused) {
      System.err.println("chaos: " + refused.getMessage());
      System.err.println("hint: " + Objects.requireNonNullElse(refused.hint(), "see --help"));
      System.exit(refused.exit());
      return;
    }
    boolean kept =
        options.prove() ? proves(options) : play(options).filter(List::isEmpty).isPresent();
    System.exit(kept ? 0 : 1);
  }

  /** Disables each safety mechanism in turn. Returns true if the checker detects every case. */
  private static boolean proves(ChaosOptions options) throws Exception {
    boolean all = true;
    for (ChaosOptions.Without without : ChaosOptions.Without.values()) {
      say("without " + without.word() + ": expecting the checker to find a violation");
      boolean seen =
          play(options.without(without)).stream()
              .flatMap(List::stream)
              .anyMatch(each -> without.missed().contains(each.promise()));
      say("without " + without.word() + ": " + (seen ? "detected" : "NOT DETECTED"));
      all &= seen;
    }
    return all;
  }

  /** Returns the violations found in one run, or empty if the run itself failed. */
  private static Optional<List<Broken>> play(ChaosOptions options) throws Exception {
    Path directory = Files.createTempDirectory("mosey-chaos-");
    Chaos chaos = new Chaos(options, directory);
    Optional<List<Broken>> broken = Optional.empty();
    try {
      broken = Optional.of(chaos.run());
    } catch (ExecutionException crowd) {
      System.err.println("chaos: " + crowd.getCause().getMessage());
    } catch (DemoFailure e) {
      System.err.println("chaos: " + e.getMessage());
    } finally {
      // Deliberately provoked violations need no debugging.
      boolean done = broken.isPresent() && (broken.get().isEmpty() || options.without() != null);
      chaos.end(done);
      if (done) {
        delete(directory);
      } else {
        System.err.println("hint: seed " + options.seed() + "; logs and journals in " + directory);
      }
    }
    return broken;
  }

  private ChaosNode node(String name, Path keys, Path settings) {
    ChaosTestbed.Place place = ground.place(name);
    List<String> command = new ArrayList<>(place.mosd());
    command.addAll(List.of("--name", name, "--slots", "3", "--speed", "1"));
    command.addAll(List.of("--host", place.host(), "--port", Integer.toString(place.port())));
    command.addAll(List.of("--http-port", Integer.toString(place.httpPort())));
    command.addAll(List.of("--data", place.data().toString()));
    command.addAll(List.of("--key-dir", keys.toString(), "--config", settings.toString()));
    for (String seed : NAMES) {
      ChaosTestbed.Place other = ground.place(seed);
      command.addAll(List.of("--seed", other.host() + ":" + other.port()));
    }
    String scheme = ground.networks() == null ? "http://" : "https://";
    String url = scheme + place.host() + ":" + place.httpPort();
    return new ChaosNode(name, url, command, place.data(), directory.resolve(name + ".log"));
  }

  /** Runs the jobs and faults, and returns all violations. */
  private List<Broken> run() throws Exception {
    say("seed " + options.seed() + ": starting " + nodes.size() + " nodes");
    EnumSet<FaultPlan.Needs> missing = EnumSet.of(FaultPlan.Needs.NETWORKS, FaultPlan.Needs.DISKS);
    missing.removeAll(ground.there());
    if (!missing.isEmpty()) {
      say("not running as root; skipping the faults that need " + missing);
    }
    if (!ground.hasMachines()) {
      say("namespaces are unavailable here; the nodes share one machine's files");
    }
    // The first node creates the shared key. It cannot form a cluster alone, so wait only for the
    // key.
    nodes.getFirst().start();
    Path token = directory.resolve("key/token");
    await("alpha has created the cluster key", UP_SECONDS_MOST, () -> Files.exists(token));
    nodes.subList(1, nodes.size()).forEach(ChaosNode::start);
    awaitAll();
    FutureTask<Void> working = new FutureTask<>(crowd, null);
    Thread.ofPlatform().name("crowd").start(working);
    Verdict verdict;
    List<WitnessLog.Line> lines;
    try (ReadinessMonitor pulse = new ReadinessMonitor(nodes, access)) {
      trouble.run((long) (options.minutes() * 60_000));
      say("all faults are repaired; waiting for all nodes to rejoin and all jobs to finish");
      awaitAll();
      crowd.close();
      working.get();
      Map<String, Said> said = settle();
      lines = WitnessLog.read(directory.resolve("witness"));
      verdict =
          HistoryChecker.of(
              new Facts(
                  crowd.wanted(), said, lines, trouble.killed(), pulse.gaps(), recoverySeconds()));
    }
    List<Broken> broken = new ArrayList<>(verdict.broken());
    crowd.twice().forEach(each -> broken.add(new Broken(TWICE_SUBMITTED, "", each)));
    crowd
        .unheardOf(lines)
        .forEach(
            id -> broken.add(new Broken(TWICE_SUBMITTED, id, "no client received this job ID")));
    trouble.unseen().forEach(each -> broken.add(new Broken(DAMAGE_UNSEEN, "", each)));
    report(verdict, broken);
    return broken;
  }

  private void awaitAll() {
    for (ChaosNode node : nodes) {
      await(node.name() + " is up", UP_SECONDS_MOST, () -> doors.isReady(node, nodes.size()));
    }
  }

  /** Polls until all jobs have finished or progress stalls, and returns their reported outcomes. */
  private Map<String, Said> settle() {
    Map<String, Said> said = new ConcurrentHashMap<>();
    List<Wanted> left = new ArrayList<>(crowd.wanted());
    long progress = System.nanoTime();
    while (!left.isEmpty() && System.nanoTime() - progress < SETTLE_SECONDS_MOST * 1_000_000_000L) {
      int before = left.size();
      // Query in parallel, so that stuck jobs do not delay the others.
      List<Future<?>> asking = new ArrayList<>();
      try (ExecutorService hands = Executors.newVirtualThreadPerTaskExecutor()) {
        for (Wanted each : left) {
          asking.add(
              hands.submit(() -> said(each.id()).ifPresent(now -> said.put(each.id(), now))));
        }
      }
      LoadGenerator.check(asking);
      left.removeIf(each -> said.containsKey(each.id()) && said.get(each.id()).isEnd());
      if (left.size() < before) {
        progress = System.nanoTime();
      }
      pause(left.isEmpty() ? 0 : 500);
    }
    // Print the records of the first few stuck jobs for debugging.
    left.stream()
        .limit(STUCK_SHOWN)
        .flatMap(each -> doors.ask("GET", "jobs/" + each.id(), null, null).stream())
        .forEach(answer -> say("unfinished: " + answer.text()));
    return said;
  }

  private Optional<Said> said(String id) {
    // Wait briefly for a running job and for the delivery of its result files.
    Optional<FailoverClient.Answer> job =
        doors.ask("GET", "jobs/" + id + "/wait?timeout=5", null, null);
    Optional<FailoverClient.Answer> output = doors.ask("GET", "jobs/" + id + "/output", null, null);
    if (job.isEmpty()
        || job.get().status() != 200
        || output.isEmpty()
        || output.get().status() != 200) {
      return Optional.empty();
    }
    if (job.get().body().hasNonNull("frozen")) {
      // The client that froze the job may not have managed to thaw it.
      crowd.letGoOn(id);
    }
    JsonNode exit = job.get().body().path("exit").path("code");
    List<String> kept = crowd.leftBehind(id).orElse(output.get().text().lines().toList());
    return Optional.of(
        new Said(
            job.get().body().path("state").asText(), exit.isInt() ? exit.asInt() : null, kept));
  }

  private void report(Verdict verdict, List<Broken> broken) {
    long cancelled = crowd.wanted().stream().filter(each -> each.tries() > 0).count();
    System.out.printf(
        Locale.ROOT,
        "seed %d, %s, lease %.0f s: %d jobs (%d cancelled), faults %s%n",
        options.seed(),
        options.shared() ? "postgresql" : "embedded",
        options.leaseSeconds(),
        crowd.wanted().size(),
        cancelled,
        trouble.counts());
    System.out.println("migrations with saved state: " + verdict.moved());
    System.out.println("halted right before " + String.join(", ", trouble.halted()));
    recoveries("home up throughout", verdict, true);
    recoveries("home temporarily down", verdict, false);
    late(verdict);
    for (HistoryChecker.Promise promise : HistoryChecker.Promise.values()) {
      long count = broken.stream().filter(each -> each.promise() == promise).count();
      System.out.printf(
          "%-16s %d%n", promise.name().toLowerCase(Locale.ROOT).replace('_', ' '), count);
    }
    broken.forEach(
        each -> System.out.println(each.promise() + " " + each.id() + " " + each.what()));
  }

  private static void recoveries(String where, Verdict verdict, boolean homeThere) {
    List<Double> sorted =
        verdict.recoveries().stream()
            .filter(each -> each.homeThere() == homeThere)
            .map(HistoryChecker.Recovery::seconds)
            .sorted()
            .toList();
    System.out.printf(
        Locale.ROOT,
        "restarted attempts, %s: %d; recovery time p50 %.1f s, p99 %.1f s, max %.1f s%n",
        where,
        sorted.size(),
        quantile(sorted, 0.5),
        quantile(sorted, 0.99),
        quantile(sorted, 1));
    verdict.recoveries().stream()
        .filter(each -> !homeThere && !each.homeThere())
        .max(Comparator.comparingDouble(HistoryChecker.Recovery::seconds))
        .ifPresent(each -> name("the longest", each));
  }

  private double recoverySeconds() {
    return options.leaseSeconds() + TO_BEGIN_SECONDS;
  }

  /**
   * Prints the recoveries that exceeded the bound for a single fault. The times use the same clock
   * as the fault and witness logs, so that overlapping faults can be identified.
   */
  private void late(Verdict verdict) {
    double most = recoverySeconds();
    verdict.recoveries().stream()
        .filter(each -> each.homeThere() && each.seconds() > most)
        .forEach(each -> name(String.format(Locale.ROOT, "more than %.0f s", most), each));
  }

  private static void name(String why, HistoryChecker.Recovery late) {
    System.out.printf(
        Locale.ROOT, "  %s: %s, from %.1f to %.1f%n", why, late.id(), late.from(), late.to());
  }

  private static double quantile(List<Double> sorted, double share) {
    return sorted.isEmpty()
        ? 0
        : sorted.get((int) Math.min(sorted.size() - 1, share * sorted.size()));
  }

  private void await(String what, long seconds, BooleanSupplier condition) {
    long until = System.nanoTime() + seconds * 1_000_000_000L;
    while (!condition.getAsBoolean()) {
      if (System.nanoTime() > until) {
        StringBuilder said =
            new StringBuilder("timed out after " + seconds + " s waiting until " + what);
        nodes.forEach(
            node -> said.append('\n').append(node.name()).append(": ").append(node.lastWords()));
        throw new DemoFailure(said.toString());
      }
      pause(200);
    }
  }

  private void end(boolean kept) throws IOException {
    crowd.close();
    for (ChaosNode node : nodes) {
      if (node.isAlive()) {
        PosixSignals.send("CONT", node.parts(true));
        node.kill();
      }
    }
    access.close();
    if (!kept) {
      ground.keep();
    }
    ground.close();
  }

  static void say(String line) {
    System.out.println(line);
    System.out.flush();
  }

  static void pause(long millis) {
    try {
      // sleeps because callers either wait for time to pass or poll other processes
      Thread.sleep(millis);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new DemoFailure("interrupted");
    }
  }

  private static void delete(Path directory) throws IOException {
    try (Stream<Path> files = Files.walk(directory)) {
      files.sorted(Comparator.reverseOrder()).map(Path::toFile).forEach(java.io.File::delete);
    }
  }
}
