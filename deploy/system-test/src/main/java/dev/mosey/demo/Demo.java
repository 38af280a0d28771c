package dev.mosey.demo;

import com.fasterxml.jackson.databind.JsonNode;
import dev.mosey.machines.Machine;
import dev.mosey.machines.SeparateMachines;
import dev.mosey.machines.Shell;
import dev.mosey.machines.Testbed;
import dev.mosey.machines.TestbedException;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import java.util.stream.Stream;

/**
 * Demonstrates load balancing, migration and recovery from node loss on three separate machines.
 *
 * <ol>
 *   <li>Three nodes form a cluster.
 *   <li>Six unmodified commands start on one node, and the balancer spreads them over all three.
 *   <li>The workers of one script borrow the other nodes' cores.
 *   <li>An unmodified shell pipeline migrates across the nodes.
 *   <li>An array compresses and hashes files that exist only on alpha. Halfway through, the
 *       pipeline's node is killed, and the pipeline resumes from its last checkpoint.
 *   <li>Where live migration is unavailable, the balancer spreads a Java job instead.
 *   <li>Every result is compared with its expected value.
 * </ol>
 */
public final class Demo {
  private static final int QUEENS_TASKS = 2;
  private static final int ROUNDS_MAX = 8;

  /** The pipeline's migration targets, ending on the node that will be killed. */
  private static final List<String> ROUTE = List.of("beta", "gamma");

  private static final List<String> ROUTE_FROM_BETA = List.of("alpha", "gamma");
  private static final Duration TIMEOUT = Duration.ofMinutes(5);

  private final Testbed cluster;
  private final Shell shell;
  private final Path directory;
  private final boolean onTerminal;
  private final long startNanos = System.nanoTime();

  private Demo(Testbed cluster, boolean onTerminal) throws IOException {
    this.cluster = cluster;
    SeparateMachines machines = cluster.machines();
    boolean sharesNothing = cluster.hasMachines() && machines.hasFuse();
    this.directory =
        sharesNothing
            ? machines.file("alpha", SeparateMachines.HOME)
            : machines.share(cluster.directory().resolve("shared"));
    this.shell = cluster.shell("alpha", sharesNothing ? SeparateMachines.HOME : directory);
    this.onTerminal = onTerminal;
  }

  /**
   * Runs the demo with the distribution in the first argument. Exits with 0 only if all steps
   * succeed.
   */
  public static void main(String[] arguments) {
    Path distribution = Path.of(arguments[0]).toAbsolutePath();
    int status = 1;
    try (Testbed cluster =
        new Testbed(distribution, Machine.named(List.of("alpha", "beta", "gamma")))) {
      Demo demo = new Demo(cluster, isTerminal());
      try {
        String summary = demo.run();
        demo.clearProgress();
        // Names the commands that enable the parts that the demo had to skip, if any.
        new ProcessBuilder(distribution.resolve("libexec/migration-hint").toString())
            .inheritIO()
            .start()
            .waitFor();
        System.out.println(summary);
        status = 0;
      } catch (TestbedException | IOException e) {
        demo.clearProgress();
        cluster.keepFiles();
        System.err.println("demo: " + e.getMessage());
        System.err.println("hint: the nodes' logs are kept in " + cluster.directory());
      }
    } catch (TestbedException | IOException | UncheckedIOException e) {
      System.err.println("demo: " + e.getMessage());
      status = 1;
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
    System.exit(status);
  }

  /** Despite its documentation, JDK 25 returns a null console if stdin is not a terminal. */
  @SuppressWarnings("SystemConsoleNull")
  private static boolean isTerminal() {
    return System.console() != null && System.console().isTerminal();
  }

  /** Runs all stages and returns the summary line. */
  private String run() throws IOException, InterruptedException {
    Path jdk = Path.of(System.getProperty("java.home"));
    List<Path> files = DemoWork.inputFiles(jdk);
    log("starting three nodes on " + describeMachines());
    cluster.reportSingleCores();
    cluster.useSmallSnapshots();
    cluster.start();

    JsonNode nodes = shell.runJson("mosctl", "status").path("items");
    log(nodes.size() + " nodes are up: " + names(nodes));

    log("tune --recommended: " + String.join(", ", cluster.setRecommendedTunes()));
    log("to save time and disk space, the demo's software snapshot has only /etc and /usr/bin");
    cluster.awaitSnapshots();
    boolean isLive = supportsLiveMigration();
    List<String> loops = isLive ? spreadLoops() : List.of();
    spreadWorkers();
    String pipelineJob = isLive ? migratePipeline() : null;
    String compressJob = demonstrateNodeLoss(files);
    if (pipelineJob != null) {
      await("the pipeline", () -> isDone(pipelineJob), () -> "the pipeline: " + describeRunning());
    }
    String queensJob = isLive ? null : demonstrateBalancing();
    if (queensJob != null) {
      await("all N-queens tasks", () -> isDone(queensJob), () -> "N-queens: " + describeRunning());
    }
    log("processing the same files without Mosey, one at a time, for comparison");
    Map<Path, String> expected =
        DemoWork.hashLocally(files, doneCount -> showProgress(doneCount + " of " + files.size()));
    return verifyResults(loops, queensJob, pipelineJob, compressJob, files, expected);
  }

  private static String count(long number, String noun) {
    return number + " " + noun + (number == 1 ? "" : "s");
  }

  private boolean supportsLiveMigration() {
    JsonNode features = shell.runJson("features", "alpha").path("items").path(0);
    if (!features.path("labels").toString().contains("live")) {
      String hint = features.path("live_cure").asText();
      log(
          "skipping live migration, which is unavailable on this machine: "
              + features.path("live").asText()
              + (hint.isEmpty() ? "" : " (" + hint + ")"));
      return false;
    }
    return true;
  }

  /** Returns the IDs of the loops, after the balancer has spread them and they have finished. */
  private List<String> spreadLoops() throws IOException, InterruptedException {
    shell.run("sh", "-c", "mosctl block beta && mosctl block gamma");
    String script = "for n in $(seq $0); do mosrun -J loop awk \"$1\" >loop-$n 2>&1 & done; wait";
    Process clients =
        shell.builder("sh", "-c", script, Integer.toString(DemoWork.LOOPS), DemoWork.LOOP).start();
    awaitTasks(Map.of("alpha", DemoWork.LOOPS));
    List<String> ids =
        shell
            .runJson("mosps")
            .path("items")
            .valueStream()
            .map(task -> task.path("id").asText())
            .sorted()
            .toList();
    log("started six awk loops with mosrun while only alpha accepts tasks; each node has one core");
    logLoads("before");
    shell.run("sh", "-c", "mosctl noblock beta && mosctl noblock gamma");
    log("beta and gamma now accept tasks too");
    awaitTasks(Map.of("alpha", 2, "beta", 2, "gamma", 2));
    log("the balancer has spread the running loops by itself");
    logLoads("after");
    Files.createFile(directory.resolve("spread"));
    await("the loops to end", () -> !clients.isAlive(), this::describeRunning);
    Files.writeString(
        Path.of(System.getProperty("mosey.home")).resolveSibling("demo.svg"),
        DemoPicture.draw(fetchTasks(ids)));
    return ids;
  }

  private void spreadWorkers() throws IOException {
    log("running a script with three awk workers on alpha's one core, under mosrun --spread");
    shell.run(
        "sh", "-c", "MOSEY_CORES=1 mosrun --spread -c \"$0\" >workers 2>summary", DemoWork.WORKERS);
    Files.readAllLines(directory.resolve("summary")).forEach(line -> log("  " + line));
  }

  private void awaitTasks(Map<String, Integer> counts) throws InterruptedException {
    await(
        "running tasks: " + DemoTables.formatCounts(new TreeMap<>(counts)),
        () -> runningTasksByHost(null).equals(counts),
        this::describeRunning);
  }

  private void logLoads(String label) throws InterruptedException {
    // sleeps because the reported load is smoothed over a few seconds
    Thread.sleep(5_000);
    for (JsonNode node : shell.runJson("mosctl", "status").path("items")) {
      int tasks = node.path("running").asInt();
      log(
          String.format(
              Locale.ROOT,
              "  %-6s  %-5s  %-7s  %-6s  load %.1f",
              label,
              node.path("name").asText(),
              count(tasks, "task"),
              "#".repeat(tasks),
              node.path("load").asDouble()));
    }
  }

  /** Starts and migrates the pipeline, and returns its ID. */
  private String migratePipeline() throws InterruptedException {
    String id =
        shell
            .run(
                "mosq",
                "submit",
                "--name",
                "pipeline",
                "--priority",
                "0",
                "--checkpoint-every",
                "1s",
                "--lease",
                "5s",
                "--on",
                "alpha,beta,gamma",
                "--lock",
                "--",
                "sh",
                "-c",
                DemoWork.PIPELINE + "; until [ -e \"$0\" ]; do sleep 0.1; done",
                killMarker().getFileName().toString())
            .strip();
    await("the pipeline to run", () -> state(id).equals("running"), this::describeRunning);
    log(id + ": running seq | gzip | gunzip | sha256sum in a loop on " + host(id));
    for (String target : host(id).equals("beta") ? ROUTE_FROM_BETA : ROUTE) {
      log("  " + shell.runJson("migrate", id, target).path("message").asText());
    }
    return id;
  }

  /** The pipeline waits for this file, so that it is still running when its node is killed. */
  private Path killMarker() {
    return directory.resolve("killed");
  }

  private String host(String id) {
    return shell.runJson("mosq", "show", id).path("host").asText();
  }

  /**
   * Submits N-queens jobs until the balancer has migrated a task. On a busy machine, a job can
   * finish before a migration pays off.
   */
  private String demonstrateBalancing() throws InterruptedException {
    for (int round = 0; round < ROUNDS_MAX; round++) {
      String id = startQueens();
      await(
          "an N-queens task to migrate",
          () -> countMigrations(id) > 0 || isDone(id),
          this::describeRunning);
      if (countMigrations(id) > 0) {
        log("the load balancer migrated a running N-queens task; " + describeRunning());
        return id;
      }
      log(id + " finished before a migration paid off, as can happen on a busy machine");
    }
    throw new TestbedException("the balancer migrated no task in " + ROUNDS_MAX + " rounds");
  }

  private String startQueens() throws InterruptedException {
    shell.run("mosctl", "block", "beta");
    Path examples =
        Path.of(System.getProperty("mosey.home"), "share", "examples", "mosey-examples.jar");
    String id =
        shell
            .run(
                "mosq",
                "submit",
                "--name",
                "queens",
                "--array",
                "1-" + QUEENS_TASKS,
                "--on",
                "alpha,beta",
                "--cwd",
                "/",
                "--jar",
                pathOnNodes(examples).toString(),
                "--class",
                "dev.mosey.examples.Queens",
                "--",
                Integer.toString(DemoWork.QUEENS))
            .strip();
    await(
        "two N-queens tasks to run on alpha",
        () -> runningTasksByHost(id).getOrDefault("alpha", 0) >= 2,
        this::describeRunning);
    log(
        id
            + ": "
            + QUEENS_TASKS
            + " tasks that solve "
            + DemoWork.QUEENS
            + " queens started on alpha; beta now accepts tasks too");
    shell.run("mosctl", "noblock", "beta");
    return id;
  }

  private String demonstrateNodeLoss(List<Path> files) throws IOException, InterruptedException {
    List<String> inputs = new ArrayList<>();
    for (Path file : files) {
      inputs.add("input-" + (inputs.size() + 1));
      Files.copy(file, directory.resolve(inputs.getLast()));
    }
    Files.write(directory.resolve("files"), inputs);
    String id =
        shell
            .run(
                "mosq",
                "submit",
                "--name",
                "compress",
                "--move",
                "restart",
                "--lease",
                "5s",
                "--each-line",
                "files",
                "--",
                "sh",
                "-c",
                DemoWork.COMPRESS + " >\"$1.sha256\"",
                "sh",
                "{}")
            .strip();
    log(id + ": " + files.size() + " files in alpha's directory are being compressed and hashed");
    await(
        "half of the files",
        () ->
            countDone(id) * 2 >= files.size()
                || (countDone(id) * 4 >= files.size()
                    && runningTasksByHost(id).containsKey("gamma")),
        () -> describeProgress(id, files.size()));
    killGamma();
    await("all files", () -> isDone(id), () -> describeProgress(id, files.size()));
    log("all files are done, including those that gamma had started");
    return id;
  }

  private void killGamma() throws IOException {
    cluster.kill("gamma");
    Files.createFile(killMarker());
    log(
        "killed gamma with SIGKILL; when their 5 s leases expire, its tasks restart on other nodes,"
            + " from a checkpoint if they have one");
  }

  private String verifyResults(
      List<String> loops,
      String queensJob,
      String pipelineJob,
      String compressJob,
      List<Path> files,
      Map<Path, String> expected)
      throws IOException {
    log("comparing every result");
    int mismatches =
        countMismatch(
            "workers",
            Files.readString(directory.resolve("workers")).strip(),
            DemoWork.WORKERS_RESULT);
    for (int loop = 1; loop <= loops.size(); loop++) {
      String name = "loop-" + loop;
      mismatches +=
          countMismatch(
              name, Files.readString(directory.resolve(name)).strip(), DemoWork.LOOP_RESULT);
    }
    for (int task = 1; queensJob != null && task <= QUEENS_TASKS; task++) {
      mismatches +=
          countMismatch(
              queensJob + "." + task,
              shell.run("mosq", "logs", queensJob + "." + task).strip(),
              DemoWork.QUEENS_SOLUTIONS);
    }
    if (pipelineJob != null) {
      mismatches +=
          countMismatch(
              pipelineJob,
              shell.run("mosq", "logs", pipelineJob).strip(),
              DemoWork.expectedPipelineOutput());
    }
    for (int i = 0; i < files.size(); i++) {
      String id = compressJob + "." + (i + 1);
      mismatches +=
          countMismatch(
              id,
              Files.readString(directory.resolve("input-" + (i + 1) + ".sha256")).strip(),
              expected.get(files.get(i)));
    }
    clearProgress();
    List<String> jobs =
        Stream.concat(loops.stream(), Stream.of(pipelineJob, compressJob, queensJob))
            .filter(Objects::nonNull)
            .toList();
    DemoTables table = new DemoTables(fetchTasks(jobs));
    table.printJobs(jobs);
    table.printMigrations();
    System.out.printf(
        Locale.ROOT,
        "%n%s with a total downtime of %.2f s; %s recovered automatically from a lost node.%n",
        count(table.migrationCount(), "migration"),
        table.pauseSeconds(),
        count(table.restarts(), "task"));
    int resultCount = 1 + files.size() + (pipelineJob == null ? QUEENS_TASKS : loops.size() + 1);
    if (mismatches > 0) {
      throw new TestbedException(mismatches + " of " + resultCount + " results are wrong");
    }
    return "all " + resultCount + " results correct";
  }

  private int countMismatch(String id, String actual, String expected) {
    if (actual.equals(expected)) {
      return 0;
    }
    System.err.println("demo: " + id + " returned '" + actual + "', expected '" + expected + "'");
    return 1;
  }

  private List<JsonNode> fetchTasks(List<String> ids) {
    List<JsonNode> taskViews = new ArrayList<>();
    for (String id : ids) {
      JsonNode job = shell.runJson("mosq", "show", id);
      long taskCount = 0;
      for (JsonNode count : job.path("tasks")) {
        taskCount += count.asLong();
      }
      if (!job.hasNonNull("array")) {
        taskViews.add(job);
      }
      for (long task = 1; job.hasNonNull("array") && task <= taskCount; task++) {
        taskViews.add(shell.runJson("mosq", "show", id + "." + task));
      }
    }
    return taskViews;
  }

  /** Counts running tasks by host, for one job or, if the id is null, for all jobs. */
  private Map<String, Integer> runningTasksByHost(String id) {
    Map<String, Integer> countsByHost = new TreeMap<>();
    for (JsonNode task : shell.runJson("mosps").path("items")) {
      if ((id == null || task.path("job").asText().equals(id))
          && task.path("state").asText().equals("running")) {
        countsByHost.merge(task.path("host").asText(), 1, Integer::sum);
      }
    }
    return countsByHost;
  }

  private int countMigrations(String id) {
    return fetchTasks(List.of(id)).stream().mapToInt(task -> task.path("moves").size()).sum();
  }

  private String state(String id) {
    return shell.runJson("mosq", "show", id).path("state").asText();
  }

  private long countDone(String id) {
    return shell.runJson("mosq", "show", id).path("tasks").path("done").asLong();
  }

  private boolean isDone(String id) {
    String state = state(id);
    if (List.of("failed", "cancelled", "lost").contains(state)) {
      throw new TestbedException(id + " is " + state + ": " + shell.run("mosq", "why", id));
    }
    return state.equals("done");
  }

  private void await(String description, BooleanSupplier condition, Supplier<String> progressText)
      throws InterruptedException {
    long deadline = System.nanoTime() + TIMEOUT.toNanos();
    while (!condition.getAsBoolean()) {
      if (System.nanoTime() > deadline) {
        throw new TestbedException("waited " + TIMEOUT.toSeconds() + " s for " + description);
      }
      if (onTerminal) {
        showProgress(progressText.get());
      }
      // sleeps because it polls the cluster, as a user at a terminal would
      Thread.sleep(300);
    }
  }

  private String describeProgress(String id, int total) {
    return countDone(id) + " of " + total + " files; " + describeRunning();
  }

  /** Describes the number of running tasks on each host. */
  private String describeRunning() {
    Map<String, Integer> countsByHost = runningTasksByHost(null);
    return countsByHost.isEmpty()
        ? "nothing is running yet"
        : "running: " + DemoTables.formatCounts(countsByHost);
  }

  private void log(String line) {
    clearProgress();
    System.out.printf(Locale.ROOT, "%5.1f s  %s%n", secondsSince(startNanos), line);
  }

  private void showProgress(String line) {
    if (onTerminal) {
      System.out.printf(Locale.ROOT, "\r%5.1f s  %-70.70s", secondsSince(startNanos), line);
      System.out.flush();
    }
  }

  private void clearProgress() {
    if (onTerminal) {
      System.out.printf("\r%80s\r", "");
    }
  }

  private static double secondsSince(long sinceNanos) {
    return (System.nanoTime() - sinceNanos) / 1e9;
  }

  private static String names(JsonNode nodes) {
    List<String> names = new ArrayList<>();
    nodes.forEach(node -> names.add(node.path("name").asText()));
    return String.join(", ", names);
  }

  private String describeMachines() {
    return cluster.hasMachines()
        ? "three simulated machines that share "
            + (cluster.machines().hasFuse() ? "no files" : "one directory (no FUSE here)")
        : "this machine (no separate machines: " + cluster.unavailableReason() + ")";
  }

  /** Returns the path under which the nodes see a file of the distribution. */
  private Path pathOnNodes(Path file) {
    return cluster.hasMachines()
        ? SeparateMachines.DISTRIBUTION.resolve(
            Path.of(System.getProperty("mosey.home")).relativize(file))
        : file;
  }
}
