package dev.mosey.demo;

import com.fasterxml.jackson.databind.JsonNode;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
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
 *   <li>An unmodified shell pipeline migrates across the nodes.
 *   <li>An array compresses and hashes files that exist only on alpha. Halfway through, the
 *       pipeline's node is killed, and the pipeline resumes from its last checkpoint.
 *   <li>The tasks of a Java job start on one node, and spread once a second node is unblocked.
 *   <li>Every result is compared with its expected value.
 * </ol>
 */
public final class Demo {
  private static final int BOARDS = 2;
  private static final int ROUNDS_MAX = 8;

  /** The pipeline's migration targets, ending on the node that will be killed. */
  private static final List<String> WAY = List.of("beta", "gamma");

  private static final List<String> WAY_FROM_BETA = List.of("alpha", "gamma");
  private static final Duration PATIENCE = Duration.ofMinutes(5);

  private final DemoCluster cluster;
  private final Shell shell;
  private final Path directory;
  private final boolean onTerminal;
  private final long begun = System.nanoTime();

  private Demo(DemoCluster cluster, boolean onTerminal) {
    this.cluster = cluster;
    this.shell = cluster.shell();
    this.directory = cluster.workingDirectory();
    this.onTerminal = onTerminal;
  }

  /**
   * Runs the demo with the distribution in the first argument. Exits with 0 only if all steps
   * succeed.
   */
  public static void main(String[] arguments) throws IOException {
    Path distribution = Path.of(arguments[0]).toAbsolutePath();
    Path directory = Files.createTempDirectory("mosey-demo-");
    int status = 1;
    try {
      String verdict;
      try (DemoCluster cluster = new DemoCluster(distribution, directory)) {
        Demo demo = new Demo(cluster, isTerminal());
        try {
          verdict = demo.run();
        } finally {
          demo.clearProgress();
        }
      }
      System.out.println(verdict);
      delete(directory);
      status = 0;
    } catch (DemoFailure | IOException e) {
      System.err.println("demo: " + e.getMessage());
      System.err.println("hint: the nodes' logs are kept in " + directory);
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
    List<Path> files = DemoWork.files(jdk);
    say("starting three nodes on " + cluster.description());
    cluster.start();
    JsonNode nodes = shell.json("mosctl", "status").path("items");
    say(nodes.size() + " nodes are up: " + names(nodes));

    String pipeline = crossAllNodes();
    String compressing = loseANode(files);
    if (pipeline != null) {
      await("the pipeline", () -> allEnded(pipeline), () -> "the pipeline: " + running());
    }
    String boards = spread();

    await("all N-queens tasks", () -> allEnded(boards), () -> "N-queens: " + running());
    say("processing the same files without Mosey, one at a time, for comparison");
    Map<Path, String> expected =
        DemoWork.locally(files, done -> progress(done + " of " + files.size()));
    return compare(boards, pipeline, compressing, files, expected);
  }

  /** Starts and migrates the pipeline. Returns its id, or null if live migration is unavailable. */
  private String crossAllNodes() throws InterruptedException {
    JsonNode able = shell.json("features", "alpha").path("items").path(0);
    if (!able.path("labels").toString().contains("live")) {
      String cure = able.path("live_cure").asText();
      say(
          "skipping live migration, which is unavailable on this machine: "
              + able.path("live").asText()
              + (cure.isEmpty() ? "" : " (" + cure + ")"));
      return null;
    }
    String id =
        shell
            .run(
                "mosq",
                "submit",
                "--name",
                "pipeline",
                "--priority",
                "0",
                "--move",
                "live",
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
                killed().getFileName().toString())
            .strip();
    await("the pipeline to run", () -> state(id).equals("running"), this::running);
    say(id + ": running seq | xz | xz -d | sha256sum in a loop on " + host(id));
    for (String to : host(id).equals("beta") ? WAY_FROM_BETA : WAY) {
      say("  " + shell.json("migrate", id, to).path("message").asText());
    }
    return id;
  }

  /** The pipeline waits for this file, so that it is still running when its node is killed. */
  private Path killed() {
    return directory.resolve("killed");
  }

  private String host(String id) {
    return shell.json("mosq", "show", id).path("host").asText();
  }

  /**
   * Submits N-queens jobs until the balancer has migrated a task. On a busy machine, a job can
   * finish before a migration pays off.
   */
  private String spread() throws InterruptedException {
    for (int round = 0; round < ROUNDS_MAX; round++) {
      String id = startBoards();
      await("an N-queens task to migrate", () -> movesOf(id) > 0 || allEnded(id), this::running);
      if (movesOf(id) > 0) {
        say("the load balancer migrated a running N-queens task; " + running());
        return id;
      }
      say(id + " finished before a migration paid off, as can happen on a busy machine");
    }
    throw new DemoFailure("the balancer migrated no task in " + ROUNDS_MAX + " rounds");
  }

  private String startBoards() throws InterruptedException {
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
                "1-" + BOARDS,
                "--on",
                "alpha,beta",
                "--cwd",
                "/",
                "--jar",
                cluster.onNodes(examples).toString(),
                "--class",
                "dev.mosey.examples.Queens",
                "--",
                Integer.toString(DemoWork.QUEENS))
            .strip();
    await(
        "two N-queens tasks to run on alpha",
        () -> runningBy(id).getOrDefault("alpha", 0) >= 2,
        this::running);
    say(
        id
            + ": "
            + BOARDS
            + " tasks that solve "
            + DemoWork.QUEENS
            + " queens started on alpha; beta now accepts tasks too");
    shell.run("mosctl", "noblock", "beta");
    return id;
  }

  private String loseANode(List<Path> files) throws IOException, InterruptedException {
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
    say(id + ": " + files.size() + " files in alpha's directory are being compressed and hashed");
    await(
        "half of the files",
        () ->
            done(id) * 2 >= files.size()
                || (done(id) * 4 >= files.size() && runningBy(id).containsKey("gamma")),
        () -> howFar(id, files.size()));
    killGamma();
    await("all files", () -> allEnded(id), () -> howFar(id, files.size()));
    say("all files are done, including those that gamma had started");
    return id;
  }

  private void killGamma() throws IOException {
    cluster.kill("gamma");
    Files.createFile(killed());
    say(
        "killed gamma with SIGKILL; when their 5 s leases expire, its tasks restart on other nodes,"
            + " from a checkpoint if they have one");
  }

  private String compare(
      String boards,
      String pipeline,
      String compressing,
      List<Path> files,
      Map<Path, String> expected)
      throws IOException {
    say("comparing every result");
    int wrong = 0;
    for (int task = 1; task <= BOARDS; task++) {
      wrong +=
          check(
              boards + "." + task,
              shell.run("mosq", "logs", boards + "." + task).strip(),
              DemoWork.QUEENS_SOLUTIONS);
    }
    if (pipeline != null) {
      wrong += check(pipeline, shell.run("mosq", "logs", pipeline).strip(), DemoWork.hashed());
    }
    for (int i = 0; i < files.size(); i++) {
      String id = compressing + "." + (i + 1);
      wrong +=
          check(
              id,
              Files.readString(directory.resolve("input-" + (i + 1) + ".sha256")).strip(),
              expected.get(files.get(i)));
    }
    clearProgress();
    List<String> jobs = Stream.of(pipeline, compressing, boards).filter(Objects::nonNull).toList();
    DemoTables table = new DemoTables(elements(jobs));
    table.printJobs(jobs);
    table.printMoves();
    System.out.printf(
        Locale.ROOT,
        "%n%d migrations with a total downtime of %.2f s; %d tasks recovered automatically from a"
            + " lost node.%n",
        table.moves(),
        table.pauseSeconds(),
        table.restarts());
    int results = BOARDS + files.size() + (pipeline == null ? 0 : 1);
    if (wrong > 0) {
      throw new DemoFailure(wrong + " of " + results + " results are wrong");
    }
    return "all " + results + " results correct";
  }

  private int check(String id, String found, String expected) {
    if (found.equals(expected)) {
      return 0;
    }
    System.err.println("demo: " + id + " returned '" + found + "', expected '" + expected + "'");
    return 1;
  }

  private List<JsonNode> elements(List<String> ids) {
    List<JsonNode> all = new ArrayList<>();
    for (String id : ids) {
      JsonNode job = shell.json("mosq", "show", id);
      long tasks = 0;
      for (JsonNode count : job.path("tasks")) {
        tasks += count.asLong();
      }
      if (!job.hasNonNull("array")) {
        all.add(job);
      }
      for (long task = 1; job.hasNonNull("array") && task <= tasks; task++) {
        all.add(shell.json("mosq", "show", id + "." + task));
      }
    }
    return all;
  }

  /** Counts running tasks by host, for one job or, if the id is null, for all jobs. */
  private Map<String, Integer> runningBy(String id) {
    Map<String, Integer> running = new TreeMap<>();
    for (JsonNode process : shell.json("mosps").path("items")) {
      if ((id == null || process.path("job").asText().equals(id))
          && process.path("state").asText().equals("running")) {
        running.merge(process.path("host").asText(), 1, Integer::sum);
      }
    }
    return running;
  }

  private int movesOf(String id) {
    return elements(List.of(id)).stream().mapToInt(task -> task.path("moves").size()).sum();
  }

  private String state(String id) {
    return shell.json("mosq", "show", id).path("state").asText();
  }

  private long done(String id) {
    return shell.json("mosq", "show", id).path("tasks").path("done").asLong();
  }

  private boolean allEnded(String id) {
    String state = state(id);
    if (List.of("failed", "cancelled", "lost").contains(state)) {
      throw new DemoFailure(id + " is " + state + ": " + shell.run("mosq", "why", id));
    }
    return state.equals("done");
  }

  private void await(String what, BooleanSupplier condition, Supplier<String> far)
      throws InterruptedException {
    long deadline = System.nanoTime() + PATIENCE.toNanos();
    while (!condition.getAsBoolean()) {
      if (System.nanoTime() > deadline) {
        throw new DemoFailure("waited " + PATIENCE.toSeconds() + " s for " + what);
      }
      if (onTerminal) {
        progress(far.get());
      }
      // sleeps because it polls the cluster, as a user at a terminal would
      Thread.sleep(300);
    }
  }

  private String howFar(String id, int all) {
    return done(id) + " of " + all + " files; " + running();
  }

  /** Describes the number of running tasks on each host. */
  private String running() {
    Map<String, Integer> running = runningBy(null);
    return running.isEmpty() ? "nothing is running yet" : "running: " + DemoTables.words(running);
  }

  private void say(String line) {
    clearProgress();
    System.out.printf(Locale.ROOT, "%5.1f s  %s%n", seconds(begun), line);
  }

  private void progress(String line) {
    if (onTerminal) {
      System.out.printf(Locale.ROOT, "\r%5.1f s  %-70.70s", seconds(begun), line);
      System.out.flush();
    }
  }

  private void clearProgress() {
    if (onTerminal) {
      System.out.printf("\r%80s\r", "");
    }
  }

  private static double seconds(long since) {
    return (System.nanoTime() - since) / 1e9;
  }

  private static String names(JsonNode nodes) {
    List<String> names = new ArrayList<>();
    nodes.forEach(node -> names.add(node.path("name").asText()));
    return String.join(", ", names);
  }

  private static void delete(Path directory) throws IOException {
    try (Stream<Path> files = Files.walk(directory)) {
      files.sorted(Comparator.reverseOrder()).map(Path::toFile).forEach(java.io.File::delete);
    }
  }
}
