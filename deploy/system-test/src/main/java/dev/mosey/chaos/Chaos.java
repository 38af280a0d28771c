package dev.mosey.chaos;

import static dev.mosey.chaos.HistoryChecker.Guarantee.CORRUPT_STARTUP;
import static dev.mosey.chaos.HistoryChecker.Guarantee.DUPLICATE_JOB;

import com.fasterxml.jackson.databind.JsonNode;
import dev.mosey.chaos.HistoryChecker.CheckResult;
import dev.mosey.chaos.HistoryChecker.ReportedOutcome;
import dev.mosey.chaos.HistoryChecker.RunHistory;
import dev.mosey.chaos.HistoryChecker.SubmittedTask;
import dev.mosey.chaos.HistoryChecker.Violation;
import dev.mosey.machines.CleanUp;
import dev.mosey.machines.Testbed;
import dev.mosey.machines.TestbedException;
import dev.mosey.node.user.ClassLocation;
import dev.mosey.protocol.api.RecommendedTunes;
import dev.mosey.protocol.image.DirectoryImage;
import dev.mosey.protocol.image.DirectoryImage.Bounds;
import dev.mosey.protocol.image.Trees;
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
import java.util.HashMap;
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

/**
 * Runs jobs on five local nodes while injecting faults, then checks the history. Exits with 0 only
 * if no guarantee was violated. Otherwise the logs and journals are kept for debugging.
 */
public final class Chaos {
  /** The time allowed for a daemon to start while the other nodes keep the machine busy. */
  static final long STARTUP_TIMEOUT_SECONDS = 180;

  private static final List<String> NODE_NAMES =
      List.of("alpha", "beta", "gamma", "delta", "epsilon");
  private static final long SETTLE_TIMEOUT_SECONDS = 120;
  private static final int STUCK_TASKS_SHOWN = 5;
  private static final int PARALLEL_QUERIES = 64;
  private static final int HELP_WIDTH = 100;
  private static final double DEFAULT_LEASE_SECONDS_MIN = 2;

  /** The time allowed after lease expiry to kill the old attempt and start the next. */
  private static final double RESTART_ALLOWANCE_SECONDS = 3;

  private final ChaosOptions options;
  private final Path directory;
  private final ChaosTestbed testbed;
  private final List<ChaosNode> nodes = new ArrayList<>();
  private final AuthenticatedClient authenticatedClient;
  private final FailoverClient client;
  private final FaultInjector faultInjector;
  private final LoadGenerator loadGenerator;
  private final MigrationDriver migrationDriver;
  private final SpreadDriver spreadDriver;

  /** A live task cannot log its own migrations, so they are taken from its record. */
  private final Map<String, Integer> liveMigrations = new ConcurrentHashMap<>();

  private Chaos(ChaosOptions options, Path directory) throws IOException, InterruptedException {
    this.options = options;
    this.directory = directory;
    Path keyDirectory = directory.resolve("key");
    Path settings = directory.resolve("mosd.conf");
    Path script = directory.resolve("witness.sh");
    Files.writeString(script, WitnessLog.SCRIPT);
    Path jar = ClassLocation.of(WitnessProgram.class);
    Path inputImage = directory.resolve("witness.image");
    try (InputStream image =
        DirectoryImage.pack(Map.of(WitnessLog.SCRIPT_NAME, script), Bounds.ANY)) {
      Files.copy(image, inputImage);
    }
    Path home = Files.createDirectory(directory.resolve("home"));
    this.testbed =
        new ChaosTestbed(directory, options.distribution(), NODE_NAMES, options.usesPostgres());
    testbed.grantAccess(Files.createDirectory(keyDirectory));
    testbed.grantAccess(home);
    Files.writeString(settings, settings(options, testbed.database()));
    for (String name : NODE_NAMES) {
      nodes.add(createNode(name, keyDirectory, settings));
    }
    this.authenticatedClient = new AuthenticatedClient(keyDirectory);
    this.client = new FailoverClient(nodes, authenticatedClient, new Random(options.seed() + 7));
    this.migrationDriver = new MigrationDriver(client);
    this.spreadDriver =
        new SpreadDriver(
            testbed.cluster(),
            testbed.grantAccess(Files.createDirectory(directory.resolve("spread"))),
            keyDirectory);
    this.faultInjector = new FaultInjector(nodes, client, testbed, migrationDriver, options);
    Path log = directory.resolve("witness");
    this.loadGenerator =
        new LoadGenerator(
            client,
            new LoadGenerator.JobFiles(
                log, script, jar, inputImage, home, testbed.homeDirectories()),
            faultInjector,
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
    lines.add("mosd.system.paths = [/etc]");
    lines.add("mosd.processes.live.direct-bytes-min = 8M");
    if (database != null) {
      lines.addAll(database.settings());
      lines.add("mosd.store.postgresql.right = " + Math.round(options.leaseSeconds()) + "s");
      lines.add("mosd.store.postgresql.takeover-after = 3s");
    }
    if (options.disabledMechanism() != null) {
      lines.add("mosd.unsafe." + options.disabledMechanism().settingName() + " = false");
    }
    return String.join("\n", lines) + "\n";
  }

  /**
   * Runs the test. The first argument is the distribution; see {@link ChaosOptions} for the rest.
   */
  public static void main(String[] arguments) throws Exception {
    ChaosOptions options;
    try {
      List<String> optionArguments = List.of(arguments).subList(1, arguments.length);
      Parsed<?> parsed = Parser.parse(ChaosOptions.COMMAND, optionArguments);
      String helpText = Help.asked(parsed, HELP_WIDTH);
      if (helpText != null) {
        System.out.print(helpText);
        return;
      }
      options = ChaosOptions.of(Path.of(arguments[0]).toAbsolutePath(), parsed);
    } catch (Failure e) {
      System.err.println("chaos: " + e.getMessage());
      System.err.println("hint: " + Objects.requireNonNullElse(e.hint(), "see --help"));
      System.exit(e.exit());
      return;
    }
    boolean hasPassed =
        options.verifiesChecker()
            ? verifyChecker(options)
            : runOnce(options).filter(List::isEmpty).isPresent();
    System.exit(hasPassed ? 0 : 1);
  }

  /** Disables each safety mechanism in turn. Returns true if the checker detects every case. */
  private static boolean verifyChecker(ChaosOptions options) throws Exception {
    boolean allDetected = true;
    for (ChaosOptions.SafetyMechanism mechanism : ChaosOptions.SafetyMechanism.values()) {
      log("without " + mechanism.settingName() + ": expecting the checker to find a violation");
      Optional<List<Violation>> violations = runOnce(options.withDisabled(mechanism));
      boolean isDetected =
          violations.stream()
              .flatMap(List::stream)
              .anyMatch(
                  violation -> mechanism.expectedViolations().contains(violation.guarantee()));
      String failure = violations.isPresent() ? "NOT DETECTED" : "NOT CHECKED: the run failed";
      log("without " + mechanism.settingName() + ": " + (isDetected ? "detected" : failure));
      allDetected &= isDetected;
    }
    return allDetected;
  }

  /** Returns the violations found in one run, or empty if the run itself failed. */
  private static Optional<List<Violation>> runOnce(ChaosOptions options) throws Exception {
    Path directory = Files.createTempDirectory("mosey-chaos-");
    CleanUp logHint = new CleanUp(() -> printLogHint(options, directory));
    Chaos chaos = new Chaos(options, directory);
    Optional<List<Violation>> violations = Optional.empty();
    try {
      violations = Optional.of(chaos.run());
    } catch (ExecutionException e) {
      System.err.println("chaos: " + e.getCause().getMessage());
    } catch (TestbedException e) {
      System.err.println("chaos: " + e.getMessage());
    } finally {
      // Deliberately provoked violations need no debugging.
      boolean hasPassed =
          violations.isPresent()
              && (violations.get().isEmpty() || options.disabledMechanism() != null);
      chaos.tearDown(hasPassed);
      if (hasPassed) {
        Trees.delete(directory);
      }
      logHint.close();
    }
    return violations;
  }

  /** A failed or interrupted run keeps its directory. */
  private static void printLogHint(ChaosOptions options, Path directory) {
    if (Files.exists(directory)) {
      System.err.println("hint: seed " + options.seed() + "; logs and journals in " + directory);
    }
  }

  private ChaosNode createNode(String name, Path keyDirectory, Path settings) {
    Testbed cluster = testbed.cluster();
    Path data = testbed.dataDirectory(name);
    // Outside CPU cgroups, Linux shares the CPU equally among sessions (autogroups). In a common
    // session, the many threads of the busy nodes would starve a daemon that is starting.
    List<String> command = new ArrayList<>(List.of("setsid"));
    command.addAll(cluster.commandPrefix(name));
    command.add(cluster.hasMachines() ? "mosd" : options.distribution() + "/bin/mosd");
    command.addAll(cluster.daemonOptions(name));
    command.addAll(List.of("--slots", "3", "--speed", "1", "--data", data.toString()));
    command.addAll(List.of("--key-dir", keyDirectory.toString(), "--config", settings.toString()));
    NODE_NAMES.forEach(seed -> command.addAll(List.of("--seed", cluster.address(seed))));
    return new ChaosNode(name, cluster.url(name), command, data, directory.resolve(name + ".log"));
  }

  /** Runs the jobs and faults, and returns all violations. */
  private List<Violation> run() throws Exception {
    log("seed " + options.seed() + ": starting " + nodes.size() + " nodes");
    EnumSet<FaultPlan.Requirement> missingRequirements =
        EnumSet.of(FaultPlan.Requirement.NETWORKS, FaultPlan.Requirement.DISKS);
    missingRequirements.removeAll(testbed.capabilities());
    if (!missingRequirements.isEmpty()) {
      log("not running as root; skipping the faults that need " + missingRequirements);
    }
    if (!testbed.cluster().hasMachines()) {
      log("namespaces are unavailable here; the nodes share one machine's files");
    }
    startNodes();
    setTunes();
    FutureTask<Void> loadTask = new FutureTask<>(loadGenerator, null);
    Thread.ofPlatform().name("crowd").start(loadTask);
    FutureTask<Void> migrationTask =
        new FutureTask<>(() -> migrationDriver.run(loadGenerator), null);
    Thread.ofPlatform().name("migrations").start(migrationTask);
    FutureTask<List<String>> spreadTask = new FutureTask<>(spreadDriver::run);
    Thread.ofPlatform().name("spread").start(spreadTask);
    CheckResult checkResult;
    List<WitnessLog.Line> lines;
    try (ReadinessMonitor readinessMonitor = new ReadinessMonitor(nodes, authenticatedClient)) {
      faultInjector.run((long) (options.minutes() * 60_000));
      spreadDriver.close();
      log("all faults are repaired; waiting for all nodes to rejoin and all jobs to finish");
      awaitAllNodes();
      loadGenerator.close();
      loadTask.get();
      migrationTask.get();
      Map<String, ReportedOutcome> outcomes = awaitOutcomes();
      lines = WitnessLog.read(directory.resolve("witness"));
      checkResult =
          HistoryChecker.check(
              new RunHistory(
                  loadGenerator.submittedTasks(),
                  outcomes,
                  lines,
                  faultInjector.killedTasks(),
                  readinessMonitor.outages(),
                  recoveryLimitSeconds()));
    }
    List<Violation> violations = new ArrayList<>(checkResult.violations());
    loadGenerator
        .duplicates()
        .forEach(description -> violations.add(new Violation(DUPLICATE_JOB, "", description)));
    loadGenerator
        .unacknowledgedJobs(lines)
        .forEach(id ->
            violations.add(new Violation(DUPLICATE_JOB, id, "no client received this job ID")));
    faultInjector
        .undetectedCorruptions()
        .forEach(description -> violations.add(new Violation(CORRUPT_STARTUP, "", description)));
    violations.addAll(corruptedTasks());
    violations.addAll(asViolations(spreadTask.get()));
    log(spreadDriver.describeVisits());
    report(checkResult, violations);
    List<String> gaps =
        MigrationDriver.findGaps(
            options.minutes(), migrationCount(checkResult), faultInjector.haltedSteps());
    if (violations.isEmpty() && !gaps.isEmpty()) {
      throw new TestbedException("the run tested too little: " + String.join("; ", gaps));
    }
    return violations;
  }

  /**
   * The first node creates the shared key. It cannot form a cluster alone, so wait only for the
   * key.
   */
  private void startNodes() {
    nodes.getFirst().start();
    Path token = directory.resolve("key/token");
    await("alpha has created the cluster key", STARTUP_TIMEOUT_SECONDS, () -> Files.exists(token));
    nodes.subList(1, nodes.size()).forEach(ChaosNode::start);
    awaitAllNodes();
  }

  private static List<Violation> asViolations(List<String> spreadFailures) {
    return spreadFailures.stream()
        .map(failure -> new Violation(HistoryChecker.Guarantee.OUTPUT, "mosrun --spread", failure))
        .toList();
  }

  private List<Violation> corruptedTasks() throws IOException {
    Path reports = directory.resolve("witness" + WitnessLog.CORRUPTION_SUFFIX);
    return Files.exists(reports)
        ? Files.readAllLines(reports).stream()
            .map(id ->
                new Violation(
                    HistoryChecker.Guarantee.OUTPUT,
                    id,
                    "the task found a wrong word in its memory"))
            .toList()
        : List.of();
  }

  private int migrationCount(CheckResult checkResult) {
    return checkResult.migrationCount()
        + liveMigrations.values().stream().mapToInt(Integer::intValue).sum();
  }

  private void setTunes() {
    String seconds = Double.toString(Math.max(DEFAULT_LEASE_SECONDS_MIN, options.leaseSeconds()));
    Map<String, String> tunes = new HashMap<>(RecommendedTunes.VALUES);
    tunes.putAll(
        Map.of("lease.restart", seconds, "lease.never", seconds, "lease.expiry", "extend"));
    if (testbed.homeDirectories().isEmpty()) {
      tunes.put("system", "host"); // Snapshots need namespaces.
    }
    for (ChaosNode node : nodes) {
      await(
          node.name() + " has the tunes",
          STARTUP_TIMEOUT_SECONDS,
          () ->
              client
                  .patch(node, "tunes", tunes)
                  .filter(reply -> reply.status() == 200)
                  .isPresent());
    }
  }

  private void awaitAllNodes() {
    for (ChaosNode node : nodes) {
      await(
          node.name() + " is up",
          STARTUP_TIMEOUT_SECONDS,
          () -> client.countUpNodes(node) == nodes.size());
    }
  }

  /**
   * Polls until all tasks have finished or progress stalls, and returns their reported outcomes.
   */
  private Map<String, ReportedOutcome> awaitOutcomes() {
    Map<String, ReportedOutcome> outcomes = new ConcurrentHashMap<>();
    List<SubmittedTask> unfinishedTasks = new ArrayList<>(loadGenerator.submittedTasks());
    long lastProgressNanos = System.nanoTime();
    while (!unfinishedTasks.isEmpty()
        && System.nanoTime() - lastProgressNanos < SETTLE_TIMEOUT_SECONDS * 1_000_000_000L) {
      int countBefore = unfinishedTasks.size();
      // Query in parallel, so that stuck tasks do not delay the others.
      List<Future<?>> queries = new ArrayList<>();
      try (ExecutorService executor = Executors.newFixedThreadPool(PARALLEL_QUERIES)) {
        for (SubmittedTask task : unfinishedTasks) {
          queries.add(
              executor.submit(() ->
                  fetchOutcome(task.id()).ifPresent(outcome -> outcomes.put(task.id(), outcome))));
        }
      }
      LoadGenerator.reapCompleted(queries);
      unfinishedTasks.removeIf(
          task -> outcomes.containsKey(task.id()) && outcomes.get(task.id()).isFinal());
      if (unfinishedTasks.size() < countBefore) {
        lastProgressNanos = System.nanoTime();
      }
      pause(unfinishedTasks.isEmpty() ? 0 : 500);
    }
    // Print the records of the first few stuck tasks for debugging.
    unfinishedTasks.stream()
        .limit(STUCK_TASKS_SHOWN)
        .flatMap(task -> client.get("jobs/" + task.id()).stream())
        .forEach(response -> log("unfinished: " + response.text()));
    return outcomes;
  }

  private Optional<ReportedOutcome> fetchOutcome(String id) {
    // Wait briefly for a running job and for the delivery of its result files.
    Optional<FailoverClient.Response> job = client.get("jobs/" + id + "/wait?timeout=5");
    Optional<FailoverClient.Response> output = client.get("jobs/" + id + "/output");
    if (job.isEmpty()
        || job.get().status() != 200
        || output.isEmpty()
        || output.get().status() != 200) {
      return Optional.empty();
    }
    if (job.get().body().hasNonNull("frozen")) {
      // The client that froze the job may not have managed to thaw it.
      loadGenerator.thaw(id);
    }
    if (job.get().body().path("move").asText().equals("live")) {
      liveMigrations.put(id, job.get().body().path("moves").size());
    }
    JsonNode exit = job.get().body().path("exit").path("code");
    List<String> outputLines =
        loadGenerator
            .readResultFile(id)
            .map(lines ->
                wasLostOnItsHome(job.get().body()) ? lines.stream().distinct().toList() : lines)
            .orElse(output.get().text().lines().toList());
    return Optional.of(
        new ReportedOutcome(
            job.get().body().path("state").asText(),
            exit.isInt() ? exit.asInt() : null,
            outputLines));
  }

  /** Writes on the home are not rolled back, so such a live job repeats lines, with a warning. */
  private static boolean wasLostOnItsHome(JsonNode job) {
    return job.path("move").asText().equals("live")
        && job.path("attempts")
            .valueStream()
            .anyMatch(attempt ->
                attempt.path("host").equals(job.path("home")) && attempt.has("resumed_from"));
  }

  private void report(CheckResult checkResult, List<Violation> violations) {
    long cancelledCount =
        loadGenerator.submittedTasks().stream().filter(task -> task.cancelRequests() > 0).count();
    System.out.printf(
        Locale.ROOT,
        "seed %d, %s, lease %.0f s: %d jobs (%d cancelled), faults %s%n",
        options.seed(),
        options.usesPostgres() ? "postgresql" : "embedded",
        options.leaseSeconds(),
        loadGenerator.submittedTasks().size(),
        cancelledCount,
        faultInjector.faultCounts());
    System.out.println("migrations with saved state: " + migrationCount(checkResult));
    System.out.println("halted right before " + String.join(", ", faultInjector.haltedSteps()));
    printRecoveries("home up throughout", checkResult, /* wasHomeUp= */ true);
    printRecoveries("home temporarily down", checkResult, /* wasHomeUp= */ false);
    printSlowRecoveries(checkResult);
    for (HistoryChecker.Guarantee guarantee : HistoryChecker.Guarantee.values()) {
      long count =
          violations.stream().filter(violation -> violation.guarantee() == guarantee).count();
      System.out.printf(
          "%-16s %d%n", guarantee.name().toLowerCase(Locale.ROOT).replace('_', ' '), count);
    }
    violations.forEach(violation ->
        System.out.println(
            violation.guarantee() + " " + violation.id() + " " + violation.description()));
  }

  private static void printRecoveries(String label, CheckResult checkResult, boolean wasHomeUp) {
    List<Double> sorted =
        checkResult.recoveries().stream()
            .filter(recovery -> recovery.wasHomeUp() == wasHomeUp)
            .map(HistoryChecker.Recovery::seconds)
            .sorted()
            .toList();
    System.out.printf(
        Locale.ROOT,
        "restarted attempts, %s: %d; recovery time p50 %.1f s, p99 %.1f s, max %.1f s%n",
        label,
        sorted.size(),
        quantile(sorted, 0.5),
        quantile(sorted, 0.99),
        quantile(sorted, 1));
    checkResult.recoveries().stream()
        .filter(recovery -> !wasHomeUp && !recovery.wasHomeUp())
        .max(Comparator.comparingDouble(HistoryChecker.Recovery::seconds))
        .ifPresent(recovery -> printRecovery("the longest", recovery));
  }

  private double recoveryLimitSeconds() {
    return options.leaseSeconds() + RESTART_ALLOWANCE_SECONDS;
  }

  /**
   * Prints the recoveries that exceeded the bound for a single fault. The times use the same clock
   * as the fault and witness logs, so that overlapping faults can be identified.
   */
  private void printSlowRecoveries(CheckResult checkResult) {
    double limitSeconds = recoveryLimitSeconds();
    checkResult.recoveries().stream()
        .filter(recovery -> recovery.wasHomeUp() && recovery.seconds() > limitSeconds)
        .forEach(recovery ->
            printRecovery(String.format(Locale.ROOT, "more than %.0f s", limitSeconds), recovery));
  }

  private static void printRecovery(String label, HistoryChecker.Recovery recovery) {
    System.out.printf(
        Locale.ROOT,
        "  %s: %s, from %.1f to %.1f%n",
        label,
        recovery.id(),
        recovery.lostAt(),
        recovery.restartedAt());
  }

  private static double quantile(List<Double> sorted, double fraction) {
    return sorted.isEmpty()
        ? 0
        : sorted.get((int) Math.min(sorted.size() - 1, fraction * sorted.size()));
  }

  private void await(String description, long seconds, BooleanSupplier condition) {
    long deadline = System.nanoTime() + seconds * 1_000_000_000L;
    while (!condition.getAsBoolean()) {
      if (System.nanoTime() > deadline) {
        StringBuilder message =
            new StringBuilder("timed out after " + seconds + " s waiting until " + description);
        nodes.forEach(
            node -> message.append('\n').append(node.name()).append(": ").append(node.logTail()));
        throw new TestbedException(message.toString());
      }
      pause(200);
    }
  }

  private void tearDown(boolean hasPassed) throws IOException {
    spreadDriver.close();
    loadGenerator.close();
    nodes.forEach(ChaosNode::close);
    authenticatedClient.close();
    if (!hasPassed) {
      testbed.preserveData();
    }
    testbed.close();
  }

  static void log(String line) {
    System.out.println(line);
    System.out.flush();
  }

  static void pause(long millis) {
    try {
      // sleeps because callers either wait for time to pass or poll other processes
      Thread.sleep(millis);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new TestbedException("interrupted");
    }
  }
}
