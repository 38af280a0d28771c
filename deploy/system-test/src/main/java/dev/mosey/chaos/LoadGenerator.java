package dev.mosey.chaos;

import dev.mosey.chaos.HistoryChecker.SubmittedTask;
import dev.mosey.chaos.WitnessLog.Event;
import dev.mosey.chaos.WitnessLog.Kind;
import dev.mosey.chaos.WitnessLog.Line;
import dev.mosey.machines.SeparateMachines;
import dev.mosey.machines.TestbedException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BooleanSupplier;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * Submits jobs continuously and records which were acknowledged. Like {@code mosq}, it retries a
 * request with an unknown outcome with the same idempotency key on the same node, because another
 * home would not know the key.
 */
final class LoadGenerator implements Runnable {
  private static final long RETRY_MILLIS = 200;
  private static final int RESUBMIT_COUNT = 20;
  private static final double CANCEL_PROBABILITY = 0.06;
  private static final double ARRAY_PROBABILITY = 0.1;

  /** Such arrays run in lanes, from which their few longer tasks are promoted. */
  private static final double SHORT_ARRAY_PROBABILITY = 0.03;

  private static final int SHORT_ARRAY_SIZE = 150;
  private static final Set<Kind> SHORT_ARRAY_KINDS =
      EnumSet.of(
          Kind.LIVE,
          Kind.RESTART,
          Kind.SUSPENDING,
          Kind.EXTENDING,
          Kind.MOUNTED,
          Kind.MOUNTED_LIVE);

  private static final double DEPENDENCY_PROBABILITY = 0.15;

  /** The probability per loop iteration of migrating, checkpointing or freezing a task. */
  private static final double MIGRATE_PROBABILITY = 0.2;

  private static final int LONG_TASK_STEPS = 10;
  private static final int MIGRATING_TASK_STEPS = 60;
  private static final String FREEZE = "freeze";
  private static final String CONTINUE = "continue";
  private static final List<String> MIGRATE_TARGETS =
      List.of("alpha", "beta", "gamma", "delta", "epsilon", "checkpoint", FREEZE);

  /** The delay per step before a cancel, which lets the task do about a third of its work. */
  private static final long CANCEL_DELAY_MILLIS_PER_STEP = 30;

  private static final long FROZEN_MILLIS = 1_000;

  /** Drawn uniformly, so repeated entries act as weights. */
  private static final List<Kind> KINDS =
      List.of(
          Kind.JAVA,
          Kind.JAVA,
          Kind.ONCE,
          Kind.CHECKPOINT,
          Kind.CHECKPOINT,
          Kind.CHECKPOINT,
          Kind.LIVE,
          Kind.LIVE,
          Kind.RESTART,
          Kind.RESTART,
          Kind.SUSPENDING,
          Kind.SUSPENDING,
          Kind.EXTENDING,
          Kind.EXTENDING,
          Kind.MULTI_NODE,
          Kind.MULTI_NODE,
          Kind.FAILING,
          Kind.FILES);

  private static final List<Kind> MOUNTING_KINDS = List.of(Kind.MOUNTED, Kind.MOUNTED_LIVE);

  /** Enough retries for a task that fails on a full disk to reach another host. */
  private static final int FULL_DISK_RETRIES = 1_000;

  /**
   * The grace period for a task that cannot exit because it is suspended or its disk is full. Must
   * be less than the checker's allowance after lease expiry.
   */
  private static final double GRACE_SECONDS = 2;

  /** An at-most-once task that has logged nothing for this long is presumed lost. */
  private static final double LOST_SECONDS = 30;

  /** The time allowed for all resubmissions after the faults have been repaired. */
  private static final long RESUBMIT_TIMEOUT_SECONDS = 120;

  private final FailoverClient client;
  private final JobFiles jobFiles;
  private final FaultInjector faultInjector;
  private final Random random;
  private final double leaseSeconds;
  private final int unfinishedJobsMax;
  private final Map<String, SubmittedTask> submittedTasks = new ConcurrentHashMap<>();
  private final Map<Submission, String> jobIds = new ConcurrentHashMap<>();
  private final List<String> duplicates = new ArrayList<>();
  private final AtomicInteger unansweredCount = new AtomicInteger();
  private volatile boolean isClosing;

  /** The most recently acknowledged job, or null. */
  private volatile String latestJob;

  private final AtomicInteger submissionCount = new AtomicInteger();

  /**
   * A job to submit, and the node to submit it to.
   *
   * @param taskCount the number of array tasks; 1 for a plain job
   * @param shouldCancel true to cancel the first task shortly after submission
   * @param dependency the job that this job depends on, or null
   */
  private record Submission(
      String key,
      ChaosNode node,
      Kind kind,
      int steps,
      int taskCount,
      boolean shouldCancel,
      String dependency) {
    /** Returns the task ids of the resulting job. */
    List<String> taskIds(String job) {
      return taskCount == 1
          ? List.of(job)
          : IntStream.rangeClosed(1, taskCount).mapToObj(index -> job + "." + index).toList();
    }
  }

  LoadGenerator(
      FailoverClient client, JobFiles jobFiles, FaultInjector faultInjector, ChaosOptions options) {
    this.client = client;
    this.jobFiles = jobFiles;
    this.faultInjector = faultInjector;
    this.random = new Random(options.seed() + 11);
    this.leaseSeconds = options.leaseSeconds();
    this.unfinishedJobsMax = options.unfinishedJobsMax();
  }

  /**
   * The files that the jobs use.
   *
   * @param log the witness log
   * @param script the script that command jobs run
   * @param jar the jar with the Java program
   * @param image a directory image with the script, for jobs that take it as an input file
   * @param home the working directory of those jobs, which receives their result files
   * @param homeDirectories the user's home directory on each node that exports it
   */
  record JobFiles(
      Path log, Path script, Path jar, Path image, Path home, Map<String, Path> homeDirectories) {}

  /** Stops submitting jobs, so that {@link #run} returns soon. */
  void close() {
    isClosing = true;
  }

  /** Returns the tasks whose submission was acknowledged. */
  List<SubmittedTask> submittedTasks() {
    return List.copyOf(submittedTasks.values());
  }

  /** Returns the lines of the task's result file, or empty if there is none. */
  Optional<List<String>> readResultFile(String id) {
    SubmittedTask task = submittedTasks.get(id);
    boolean isMounted = task != null && MOUNTING_KINDS.contains(task.kind());
    Path directory =
        isMounted ? jobFiles.homeDirectories.get(id.substring(0, id.indexOf('.'))) : jobFiles.home;
    Path file = directory.resolve(id + WitnessLog.RESULT_SUFFIX);
    try {
      return Files.exists(file) ? Optional.of(Files.readAllLines(file)) : Optional.empty();
    } catch (IOException e) {
      throw new TestbedException(file + " cannot be read: " + e.getMessage());
    }
  }

  /** Describes each idempotency key that created two jobs. */
  List<String> duplicates() {
    return List.copyOf(duplicates);
  }

  @Override
  public void run() {
    List<Future<?>> pendingRequests = new ArrayList<>();
    // One thread per request, so that a node that is down does not block the others.
    try (ExecutorService executor = Executors.newVirtualThreadPerTaskExecutor()) {
      while (!isClosing) {
        reapCompleted(pendingRequests);
        List<SubmittedTask> unfinishedTasks = unfinishedTasks();
        // A short task would finish before the request arrives.
        List<SubmittedTask> longTasks =
            unfinishedTasks.stream()
                .filter(
                    task -> task.steps() >= LONG_TASK_STEPS && task.steps() < MIGRATING_TASK_STEPS)
                .toList();
        if (!longTasks.isEmpty() && random.nextDouble() < MIGRATE_PROBABILITY) {
          SubmittedTask selectedTask = longTasks.get(random.nextInt(longTasks.size()));
          String target = MIGRATE_TARGETS.get(random.nextInt(MIGRATE_TARGETS.size()));
          pendingRequests.add(executor.submit(() -> migrateOrFreeze(selectedTask.id(), target)));
        }
        int capacity = unfinishedJobsMax - unfinishedTasks.size() - pendingRequests.size();
        while (capacity > 0) {
          Submission submission = randomSubmission();
          pendingRequests.add(executor.submit(() -> submitAndTrack(submission)));
          capacity -= submission.taskCount;
        }
        Chaos.pause(RETRY_MILLIS);
      }
    }
    reapCompleted(pendingRequests);
    checkIdempotency();
  }

  /** Throws if any request has failed, and otherwise removes the completed ones. */
  static void reapCompleted(List<Future<?>> pendingRequests) {
    for (Future<?> future : pendingRequests) {
      if (future.state() == Future.State.FAILED) {
        throw new TestbedException("a client failed: " + future.exceptionNow().getMessage());
      }
    }
    pendingRequests.removeIf(Future::isDone);
  }

  /**
   * Returns the unfinished tasks, except those that were cancelled or killed or have a dependency.
   */
  private List<SubmittedTask> unfinishedTasks() {
    Map<String, Line> lastLines = new HashMap<>();
    try {
      WitnessLog.read(jobFiles.log).forEach(line -> lastLines.put(line.id(), line));
    } catch (IOException e) {
      throw new TestbedException(e.getMessage());
    }
    Set<String> killedIds = faultInjector.killedTasks();
    double now = uptimeSeconds();
    return submittedTasks.values().stream()
        .filter(task ->
            task.cancelRequests() == 0
                && task.dependency() == null
                && !killedIds.contains(task.id()))
        .filter(task -> !isFinished(task, lastLines.get(task.id()), now))
        .toList();
  }

  private boolean isFinished(SubmittedTask task, Line lastLine, double now) {
    return lastLine != null
        && (lastLine.event() == Event.END
            || lastLine.event() == Event.FAILED
            || task.kind() == Kind.ONCE && now - lastLine.seconds() > LOST_SECONDS);
  }

  private Map<String, Object> buildRequest(Submission submission) {
    Kind kind = submission.kind;
    int steps = submission.steps;
    List<String> arguments =
        List.of(
            jobFiles.log.toString(),
            Integer.toString(steps),
            submission.taskCount == SHORT_ARRAY_SIZE ? "short" : "0.1");
    Map<String, Object> request = new HashMap<>();
    request.put("cwd", "/");
    request.put("name", "witness-" + kind.name().toLowerCase(Locale.ROOT) + "-" + steps);
    request.put("lease_seconds", leaseSeconds);
    request.put("grace_seconds", GRACE_SECONDS);
    if (submission.taskCount > 1) {
      request.put("array", "1-" + submission.taskCount);
    }
    if (submission.dependency != null) {
      request.put("after", List.of(submission.dependency));
    }
    if (kind == Kind.JAVA) {
      request.put("class_name", WitnessProgram.class.getName());
      request.put("command", arguments);
      return request;
    }
    String inputScriptCommand =
        "exec sh " + WitnessLog.SCRIPT_NAME + " \"$@\" >\"$MOSEY_ID\"" + WitnessLog.RESULT_SUFFIX;
    List<String> command =
        new ArrayList<>(
            kind == Kind.FILES
                ? List.of("sh", "-c", inputScriptCommand, "sh")
                : List.of("sh", jobFiles.script.toString()));
    command.addAll(arguments);
    if (MOUNTING_KINDS.contains(kind)) {
      String file = "\"$MOSEY_ID\"" + WitnessLog.RESULT_SUFFIX;
      command.addAll(0, List.of("sh", "-c", ": >" + file + "; exec \"$@\" >>" + file, "sh"));
      request.put("cwd", SeparateMachines.HOME.toString());
    }
    // Half of the jobs override the recommended tune.
    if (submission.key.hashCode() % 2 != 0) {
      request.put("options", Map.of("system", "host"));
    }
    request.put("command", command);
    addKindOptions(submission, request, command);
    return request;
  }

  private void addKindOptions(
      Submission submission, Map<String, Object> request, List<String> command) {
    Kind kind = submission.kind;
    switch (kind) {
      case CHECKPOINT -> {
        request.put("move", "checkpoint");
        if (submission.steps % 2 == 0) {
          request.put("checkpoint_seconds", 1);
        }
      }
      case LIVE, MOUNTED_LIVE -> {
        boolean isDriven = submission.steps == MIGRATING_TASK_STEPS;
        request.put(
            "not", kind == Kind.LIVE || isDriven ? List.of() : List.of(submission.node.name()));
        // The checker's memory makes these tasks migrate directly.
        if (isDriven && submission.key.hashCode() % 5 != 0) {
          command.addAll(
              0,
              List.of(
                  "perl",
                  "-e",
                  WitnessLog.MEMORY_CHECKER,
                  jobFiles.log + WitnessLog.CORRUPTION_SUFFIX));
        }
        command.addAll(0, List.of("env", "LIVE=yes"));
        // The other jobs are live through the recommended tune.
        if (submission.key.hashCode() % 3 == 0) {
          request.put("move", "transparent");
        }
        request.put("checkpoint_seconds", isDriven ? 5 : 1);
      }
      case RESTART, MOUNTED -> request.put("move", "restart");
      case SUSPENDING, EXTENDING -> {
        command.addAll(0, List.of("env", WitnessLog.SUSPENDS_VARIABLE));
        request.remove("lease_seconds");
        request.put("move", kind == Kind.SUSPENDING ? "restart" : "never");
      }
      case MULTI_NODE -> {
        command.addAll(0, List.of("srun", "-Q", "-N1", "-n1", "-r1"));
        request.put("options", Map.of("nodes", "2"));
        request.put("retries", FULL_DISK_RETRIES);
      }
      case ONCE -> {
        request.put("move", "never");
        request.put("node_loss", "fail");
      }
      case FAILING -> {
        request.put("move", "never");
        command.add(Integer.toString(WitnessLog.FAILURE_STATUS));
        request.put("retries", WitnessLog.RETRIES);
      }
      case FILES -> {
        request.put("move", "never");
        request.put("out", List.of("*" + WitnessLog.RESULT_SUFFIX));
        request.put("cwd", jobFiles.home.toString());
        request.put("retries", FULL_DISK_RETRIES);
      }
      case JAVA -> throw new IllegalStateException("a Java job has no command");
    }
  }

  /** Uploads the job's file each time, because a node that is short of space deletes it early. */
  private Optional<FailoverClient.Response> post(Submission submission) {
    Map<String, Object> request = buildRequest(submission);
    boolean isJava = submission.kind == Kind.JAVA;
    if (isJava || submission.kind == Kind.FILES) {
      Optional<FailoverClient.Response> upload =
          client
              .put(submission.node, "blobs", isJava ? jobFiles.jar : jobFiles.image)
              .filter(response -> response.status() == 200 || response.status() == 201);
      if (upload.isEmpty()) {
        return Optional.empty();
      }
      request.put(isJava ? "jar" : "in", upload.get().body());
    }
    return client.post(submission.node, "jobs", request, submission.key);
  }

  private Submission randomSubmission() {
    int steps =
        random.nextInt(10) < 6 ? 1 + random.nextInt(4) : LONG_TASK_STEPS + random.nextInt(40);
    String key = "chaos-" + submissionCount.incrementAndGet();
    int taskCount = random.nextDouble() < ARRAY_PROBABILITY ? 3 + random.nextInt(3) : 1;
    boolean shouldCancel = random.nextDouble() < CANCEL_PROBABILITY;
    String dependency = random.nextDouble() < DEPENDENCY_PROBABILITY ? latestJob : null;
    ChaosNode node = client.randomNode();
    List<Kind> kinds =
        !jobFiles.homeDirectories.containsKey(node.name())
            ? KINDS
            : Stream.concat(KINDS.stream(), MOUNTING_KINDS.stream()).toList();
    Kind kind = kinds.get(random.nextInt(kinds.size()));
    if (SHORT_ARRAY_KINDS.contains(kind) && random.nextDouble() < SHORT_ARRAY_PROBABILITY) {
      return new Submission(
          key, node, kind, 1, SHORT_ARRAY_SIZE, /* shouldCancel= */ true, /* dependency= */ null);
    }
    return new Submission(key, node, kind, steps, taskCount, shouldCancel, dependency);
  }

  boolean isClosing() {
    return isClosing;
  }

  /** Returns the ID of a new task for the {@link MigrationDriver}, or empty after closing. */
  Optional<String> submitLongLiveTask(ChaosNode home, boolean mayMount) {
    Kind kind =
        mayMount && jobFiles.homeDirectories.containsKey(home.name())
            ? Kind.MOUNTED_LIVE
            : Kind.LIVE;
    Submission submission =
        new Submission(
            "chaos-" + submissionCount.incrementAndGet(),
            home,
            kind,
            MIGRATING_TASK_STEPS,
            1,
            /* shouldCancel= */ false,
            /* dependency= */ null);
    submitAndTrack(submission);
    return Optional.ofNullable(jobIds.get(submission));
  }

  private void submitAndTrack(Submission submission) {
    Optional<String> id = submit(submission, () -> isClosing);
    if (id.isEmpty()) {
      unansweredCount.addAndGet(isClosing ? 1 : 0);
      return;
    }
    List<SubmittedTask> tasks =
        submission.taskIds(id.get()).stream()
            .map(taskId ->
                new SubmittedTask(
                    taskId,
                    submission.kind,
                    submission.steps,
                    Double.NaN,
                    0,
                    submission.dependency))
            .toList();
    tasks.forEach(task -> submittedTasks.put(task.id(), task));
    jobIds.put(submission, id.get());
    latestJob = id.get();
    if (submission.shouldCancel) {
      Chaos.pause(CANCEL_DELAY_MILLIS_PER_STEP * submission.steps);
      cancel(tasks.getFirst());
      // These requests race with the lanes.
      for (int i = 0; tasks.size() == SHORT_ARRAY_SIZE && i < tasks.size() - 10; i += 10) {
        Chaos.pause(RETRY_MILLIS / 2);
        cancel(tasks.get(i + 10));
      }
    }
  }

  /** Sends a {@code migrate} request, which may be rejected, and thaws a frozen task afterwards. */
  private void migrateOrFreeze(String id, String target) {
    migrate(id, target);
    if (target.equals(FREEZE)) {
      Chaos.pause(FROZEN_MILLIS);
      while (!thaw(id) && !isClosing) {
        Chaos.pause(RETRY_MILLIS);
      }
    }
  }

  /** Thaws a frozen task. Returns true if a node responded. */
  boolean thaw(String id) {
    return migrate(id, CONTINUE);
  }

  private boolean migrate(String id, String target) {
    return client
        .post(client.randomNode(), "processes/" + id + "/migrate", Map.of("target", target))
        .isPresent();
  }

  /** True if the home no longer knows a job that it acknowledged. */
  private boolean isLost(String id) {
    return id != null
        && client.get("jobs/" + id).filter(reply -> reply.status() == 404).isPresent();
  }

  /** Retries until the job is acknowledged and returns its id, or empty after giving up. */
  private Optional<String> submit(Submission submission, BooleanSupplier shouldStop) {
    while (!shouldStop.getAsBoolean()) {
      double sentSeconds = uptimeSeconds();
      Optional<FailoverClient.Response> response = post(submission);
      String code = response.map(reply -> reply.body().path("code").asText()).orElse("");
      // A snapshot needs more free space than a job, so it is refused before the disk is full.
      boolean lacksSpace =
          code.equals("full")
              || (code.equals("refused")
                  && faultInjector.wasDiskFullSince(submission.node, sentSeconds));
      if (response.isPresent() && response.get().status() == 404 && isLost(submission.dependency)) {
        return Optional.empty(); // the checker reports the lost dependency
      }
      if (response.isPresent() && !lacksSpace) {
        if (response.get().status() != 201 && response.get().status() != 200) {
          throw new TestbedException("a submission was rejected: " + response.get().body());
        }
        return Optional.of(response.get().body().path("id").asText());
      }
      Chaos.pause(RETRY_MILLIS);
    }
    return Optional.empty();
  }

  /**
   * Returns the jobs that ran without an acknowledgement, if they outnumber the unanswered
   * requests. In that case some request created two jobs.
   */
  List<String> unacknowledgedJobs(List<Line> lines) {
    Set<String> jobs = new TreeSet<>();
    lines.forEach(line -> jobs.add(jobOf(line.id())));
    submittedTasks.keySet().forEach(id -> jobs.remove(jobOf(id)));
    return jobs.size() > unansweredCount.get() ? List.copyOf(jobs) : List.of();
  }

  private static String jobOf(String taskId) {
    String[] parts = taskId.split("\\.");
    return parts[0] + "." + parts[1];
  }

  private void cancel(SubmittedTask task) {
    String id = task.id();
    for (int requestCount = 1; !isClosing; requestCount++) {
      submittedTasks.put(id, task.withCancellation(Double.NaN, requestCount));
      Optional<FailoverClient.Response> response =
          client.post(
              client.randomNode(), "jobs/" + id + "/cancel", /* body= */ null, "cancel-" + id);
      if (response.isPresent() && isFromHome(response.get())) {
        boolean isAccepted =
            response.get().status() == 200
                && !response.get().body().path("state").asText().equals("done");
        double cancelledAt = isAccepted ? uptimeSeconds() : Double.NaN;
        submittedTasks.put(id, task.withCancellation(cancelledAt, requestCount));
        return;
      }
      Chaos.pause(RETRY_MILLIS);
    }
  }

  /** A cancellation that only the host has recorded does not keep the home from requeuing. */
  private static boolean isFromHome(FailoverClient.Response response) {
    return !response.body().has("warning")
        && !response.body().path("code").asText().equals("partly_cancelled");
  }

  /** Resubmits some requests, as if their responses were lost. Each must return the same job. */
  private void checkIdempotency() {
    long deadline = System.nanoTime() + RESUBMIT_TIMEOUT_SECONDS * 1_000_000_000L;
    for (Map.Entry<Submission, String> entry :
        jobIds.entrySet().stream().limit(RESUBMIT_COUNT).toList()) {
      String key = entry.getKey().key;
      Optional<String> id = submit(entry.getKey(), () -> System.nanoTime() > deadline);
      if (id.isEmpty() && System.nanoTime() > deadline) {
        String node = entry.getKey().node.name();
        throw new TestbedException(
            "cannot resubmit " + key + ": " + node + " is down or refuses work");
      }
      // An empty id means that the dependency was lost, which the checker reports.
      if (id.isPresent() && !id.get().equals(entry.getValue())) {
        duplicates.add(key + ": " + entry.getValue() + ", " + id.get());
      }
    }
  }

  /** Returns the system uptime in seconds, which is the clock of the witness log. */
  static double uptimeSeconds() {
    try {
      return Double.parseDouble(Files.readString(Path.of("/proc/uptime")).split(" ")[0]);
    } catch (IOException e) {
      throw new TestbedException("/proc/uptime cannot be read: " + e.getMessage());
    }
  }
}
