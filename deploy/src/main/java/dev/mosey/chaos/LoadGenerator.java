package dev.mosey.chaos;

import com.fasterxml.jackson.databind.JsonNode;
import dev.mosey.chaos.HistoryChecker.Wanted;
import dev.mosey.chaos.WitnessLog.Kind;
import dev.mosey.chaos.WitnessLog.Line;
import dev.mosey.chaos.WitnessLog.Word;
import dev.mosey.demo.DemoFailure;
import dev.mosey.machines.SeparateMachines;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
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
import java.util.function.Supplier;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * Submits jobs continuously and records which were acknowledged. Like {@code mosq}, it retries a
 * request with an unknown outcome with the same idempotency key on the same node, because another
 * home would not know the key.
 */
final class LoadGenerator implements Runnable {
  private static final long REPEAT_MILLIS = 200;
  private static final int REPEATED = 20;
  private static final double CANCELLED_SHARE = 0.06;
  private static final double ARRAYS_SHARE = 0.1;
  private static final double AFTER_SHARE = 0.15;

  /** The probability per loop iteration of migrating, checkpointing or freezing a task. */
  private static final double HANDLED_SHARE = 0.2;

  private static final int LASTING_STEPS = 10;
  private static final String FREEZE = "freeze";
  private static final String CONTINUE = "continue";
  private static final List<String> HANDLED =
      List.of("alpha", "beta", "gamma", "delta", "epsilon", "checkpoint", FREEZE);

  /** The delay per step before a cancel, which lets the task do about a third of its work. */
  private static final long REGRET_MILLIS_OF_STEP = 30;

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
          Kind.FAILING,
          Kind.FILES);

  private static final List<Kind> MOUNTING_KINDS = List.of(Kind.MOUNTED, Kind.MOUNTED_LIVE);

  /** Enough retries for a task that fails on a full disk to reach another host. */
  private static final int RETRIES_MANY = 1_000;

  /**
   * The grace period for a task that cannot exit because it is suspended or its disk is full. Must
   * be less than the checker's allowance after lease expiry.
   */
  private static final double GRACE_SECONDS = 2;

  /** An at-most-once task that has logged nothing for this long is presumed lost. */
  private static final double LOST_SECONDS = 30;

  /** The time allowed for all resubmissions after the faults have been repaired. */
  private static final long ANSWERED_SECONDS_MOST = 120;

  private final FailoverClient doors;
  private final Place place;
  private final Supplier<Set<String>> killed;
  private final Random random;
  private final double leaseSeconds;
  private final int waitingMost;
  private final Map<String, Wanted> wanted = new ConcurrentHashMap<>();
  private final Map<Sent, JsonNode> sent = new ConcurrentHashMap<>();
  private final Map<Wish, String> requests = new ConcurrentHashMap<>();
  private final List<String> twice = new ArrayList<>();
  private final AtomicInteger unanswered = new AtomicInteger();
  private volatile boolean closing;

  /** The most recently acknowledged job, or null. */
  private volatile String newest;

  private int submitted;

  /**
   * A job to submit, and the node to submit it to.
   *
   * @param size the number of array tasks; 1 for a plain job
   * @param regretted true to cancel the first task shortly after submission
   * @param after the job that this job depends on, or null
   */
  private record Wish(
      String key, ChaosNode node, Kind kind, int steps, int size, boolean regretted, String after) {
    /** Returns the task ids of the resulting job. */
    List<String> processes(String job) {
      return size == 1
          ? List.of(job)
          : IntStream.rangeClosed(1, size).mapToObj(element -> job + "." + element).toList();
    }
  }

  /**
   * Creates a load generator.
   *
   * @param killed supplies the ids of the tasks that the fault injector has killed
   */
  LoadGenerator(
      FailoverClient doors, Place place, Supplier<Set<String>> killed, ChaosOptions options) {
    this.doors = doors;
    this.place = place;
    this.killed = killed;
    this.random = new Random(options.seed() + 11);
    this.leaseSeconds = options.leaseSeconds();
    this.waitingMost = options.work();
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
  record Place(
      Path log, Path script, Path jar, Path image, Path home, Map<String, Path> homeDirectories) {}

  /** Identifies a file that was uploaded to a node. */
  private record Sent(ChaosNode node, Path file) {}

  /** Stops submitting jobs, so that {@link #run} returns soon. */
  void close() {
    closing = true;
  }

  /** Returns the tasks whose submission was acknowledged. */
  List<Wanted> wanted() {
    return List.copyOf(wanted.values());
  }

  /** Returns the lines of the task's result file, or empty if there is none. */
  Optional<List<String>> leftBehind(String id) {
    Wanted task = wanted.get(id);
    boolean isMounted = task != null && MOUNTING_KINDS.contains(task.kind());
    Path directory =
        isMounted ? place.homeDirectories.get(id.substring(0, id.indexOf('.'))) : place.home;
    Path file = directory.resolve(id + WitnessLog.LEFT_BEHIND);
    try {
      return Files.exists(file) ? Optional.of(Files.readAllLines(file)) : Optional.empty();
    } catch (IOException e) {
      throw new DemoFailure(file + " cannot be read: " + e.getMessage());
    }
  }

  /** Describes each idempotency key that created two jobs. */
  List<String> twice() {
    return List.copyOf(twice);
  }

  @Override
  public void run() {
    List<Future<?>> asking = new ArrayList<>();
    // One thread per request, so that a node that is down does not block the others.
    try (ExecutorService hands = Executors.newVirtualThreadPerTaskExecutor()) {
      while (!closing) {
        check(asking);
        List<Wanted> unfinished = unfinished();
        // A short task would finish before the request arrives.
        List<Wanted> lasting =
            unfinished.stream().filter(each -> each.steps() >= LASTING_STEPS).toList();
        if (!lasting.isEmpty() && random.nextDouble() < HANDLED_SHARE) {
          Wanted one = lasting.get(random.nextInt(lasting.size()));
          String how = HANDLED.get(random.nextInt(HANDLED.size()));
          asking.add(hands.submit(() -> handle(one.id(), how)));
        }
        int room = waitingMost - unfinished.size() - asking.size();
        while (room > 0) {
          Wish wish = anyWish();
          asking.add(hands.submit(() -> take(wish)));
          room -= wish.size;
        }
        Chaos.pause(REPEAT_MILLIS);
      }
    }
    check(asking);
    repeatSome();
  }

  /** Throws if any request has failed, and otherwise removes the completed ones. */
  static void check(List<Future<?>> asking) {
    for (Future<?> each : asking) {
      if (each.state() == Future.State.FAILED) {
        throw new DemoFailure("a client failed: " + each.exceptionNow().getMessage());
      }
    }
    asking.removeIf(Future::isDone);
  }

  /**
   * Returns the unfinished tasks, except those that were cancelled or killed or have a dependency.
   */
  private List<Wanted> unfinished() {
    Map<String, Line> last = new HashMap<>();
    try {
      WitnessLog.read(place.log).forEach(line -> last.put(line.id(), line));
    } catch (IOException e) {
      throw new DemoFailure(e.getMessage());
    }
    Set<String> gone = killed.get();
    double now = clock();
    return wanted.values().stream()
        .filter(each -> each.tries() == 0 && each.after() == null && !gone.contains(each.id()))
        .filter(each -> !isOver(each, last.get(each.id()), now))
        .toList();
  }

  private boolean isOver(Wanted each, Line last, double now) {
    return last != null
        && (last.word() == Word.END
            || last.word() == Word.FAILED
            || each.kind() == Kind.ONCE && now - last.seconds() > LOST_SECONDS);
  }

  private Map<String, Object> request(Wish wish) {
    Kind kind = wish.kind;
    int steps = wish.steps;
    List<String> arguments = List.of(place.log.toString(), Integer.toString(steps), "0.1");
    Map<String, Object> request = new HashMap<>();
    request.put("cwd", "/");
    request.put("name", "witness-" + kind.name().toLowerCase(Locale.ROOT) + "-" + steps);
    request.put("lease_seconds", leaseSeconds);
    request.put("grace_seconds", GRACE_SECONDS);
    if (wish.size > 1) {
      request.put("array", "1-" + wish.size);
    }
    if (wish.after != null) {
      request.put("after", List.of(wish.after));
    }
    if (kind == Kind.JAVA) {
      request.put("jar", at(wish.node, place.jar));
      request.put("class_name", WitnessProgram.class.getName());
      request.put("command", arguments);
      return request;
    }
    String brought =
        "exec sh " + WitnessLog.BROUGHT + " \"$@\" >\"$MOSEY_ID\"" + WitnessLog.LEFT_BEHIND;
    List<String> command =
        new ArrayList<>(
            kind == Kind.FILES
                ? List.of("sh", "-c", brought, "sh")
                : List.of("sh", place.script.toString()));
    command.addAll(arguments);
    if (MOUNTING_KINDS.contains(kind)) {
      String file = "\"$MOSEY_ID\"" + WitnessLog.LEFT_BEHIND;
      command.addAll(0, List.of("sh", "-c", ": >" + file + "; exec \"$@\" >>" + file, "sh"));
      request.put("cwd", SeparateMachines.HOME.toString());
    }
    request.put("command", command);
    switch (kind) {
      case CHECKPOINT -> {
        request.put("move", "checkpoint");
        if (steps % 2 == 0) {
          request.put("checkpoint_seconds", 1);
        }
      }
      case LIVE, MOUNTED_LIVE -> {
        request.put("not", kind == Kind.LIVE ? List.of() : List.of(wish.node.name()));
        command.addAll(0, List.of("env", "LIVE=yes"));
        request.put("move", "live");
        request.put("checkpoint_seconds", 1);
      }
      case RESTART, MOUNTED -> request.put("move", "restart");
      case ONCE -> {
        request.put("move", "never");
        request.put("node_loss", "fail");
      }
      case FAILING -> {
        command.add(Integer.toString(WitnessLog.FAILURE));
        request.put("retries", WitnessLog.RETRIES);
      }
      case FILES -> {
        request.put("in", at(wish.node, place.image));
        request.put("out", List.of("*" + WitnessLog.LEFT_BEHIND));
        request.put("cwd", place.home.toString());
        request.put("retries", RETRIES_MANY);
      }
      case JAVA -> throw new IllegalStateException("a Java job has no command");
    }
    return request;
  }

  /** Uploads the file to the node once, and returns its blob reference, or null on failure. */
  private JsonNode at(ChaosNode node, Path file) {
    JsonNode known = sent.get(new Sent(node, file));
    if (known != null) {
      return known;
    }
    Optional<JsonNode> taken =
        doors
            .put(node, "blobs", file)
            .filter(answer -> answer.status() == 200 || answer.status() == 201)
            .map(FailoverClient.Answer::body);
    taken.ifPresent(blob -> sent.put(new Sent(node, file), blob));
    return taken.orElse(null);
  }

  private Wish anyWish() {
    int steps = random.nextInt(10) < 6 ? 1 + random.nextInt(4) : LASTING_STEPS + random.nextInt(40);
    String key = "chaos-" + ++submitted;
    int size = random.nextDouble() < ARRAYS_SHARE ? 3 + random.nextInt(3) : 1;
    boolean regretted = random.nextDouble() < CANCELLED_SHARE;
    String after = random.nextDouble() < AFTER_SHARE ? newest : null;
    ChaosNode node = doors.any();
    List<Kind> kinds =
        !place.homeDirectories.containsKey(node.name())
            ? KINDS
            : Stream.concat(KINDS.stream(), MOUNTING_KINDS.stream()).toList();
    Kind kind = kinds.get(random.nextInt(kinds.size()));
    return new Wish(key, node, kind, steps, size, regretted, after);
  }

  private void take(Wish wish) {
    if (wish.kind == Kind.JAVA && at(wish.node, place.jar) == null
        || wish.kind == Kind.FILES && at(wish.node, place.image) == null) {
      return;
    }
    Optional<String> id = submit(wish, () -> closing);
    if (id.isEmpty()) {
      unanswered.addAndGet(closing ? 1 : 0);
      return;
    }
    List<Wanted> tasks =
        wish.processes(id.get()).stream()
            .map(process -> new Wanted(process, wish.kind, wish.steps, Double.NaN, 0, wish.after))
            .toList();
    tasks.forEach(task -> wanted.put(task.id(), task));
    requests.put(wish, id.get());
    newest = id.get();
    if (wish.regretted) {
      Chaos.pause(REGRET_MILLIS_OF_STEP * wish.steps);
      cancel(tasks.getFirst());
    }
  }

  /** Sends a {@code migrate} request, which may be rejected, and thaws a frozen task afterwards. */
  private void handle(String id, String how) {
    migrate(id, how);
    if (how.equals(FREEZE)) {
      Chaos.pause(FROZEN_MILLIS);
      while (!letGoOn(id) && !closing) {
        Chaos.pause(REPEAT_MILLIS);
      }
    }
  }

  /** Thaws a frozen task. Returns true if a node responded. */
  boolean letGoOn(String id) {
    return migrate(id, CONTINUE);
  }

  private boolean migrate(String id, String how) {
    return doors
        .ask("POST", "processes/" + id + "/migrate", Map.of("target", how), null)
        .isPresent();
  }

  /** True if the home no longer knows a job that it acknowledged. */
  private boolean isLost(String id) {
    return id != null
        && doors
            .ask("GET", "jobs/" + id, null, null)
            .filter(said -> said.status() == 404)
            .isPresent();
  }

  /** Retries until the job is acknowledged and returns its id, or empty after giving up. */
  private Optional<String> submit(Wish wish, BooleanSupplier over) {
    while (!over.getAsBoolean()) {
      Optional<FailoverClient.Answer> answer =
          doors.ask(wish.node, "POST", "jobs", request(wish), wish.key);
      boolean full =
          answer.filter(said -> said.body().path("code").asText().equals("full")).isPresent();
      if (answer.isPresent() && answer.get().status() == 404 && isLost(wish.after)) {
        return Optional.empty(); // the checker reports the lost dependency
      }
      if (answer.isPresent() && !full) {
        if (answer.get().status() != 201 && answer.get().status() != 200) {
          throw new DemoFailure("a submission was rejected: " + answer.get().body());
        }
        return Optional.of(answer.get().body().path("id").asText());
      }
      Chaos.pause(REPEAT_MILLIS);
    }
    return Optional.empty();
  }

  /**
   * Returns the jobs that ran without an acknowledgement, if they outnumber the unanswered
   * requests. In that case some request created two jobs.
   */
  List<String> unheardOf(List<Line> lines) {
    Set<String> jobs = new TreeSet<>();
    lines.forEach(line -> jobs.add(jobOf(line.id())));
    wanted.keySet().forEach(id -> jobs.remove(jobOf(id)));
    return jobs.size() > unanswered.get() ? List.copyOf(jobs) : List.of();
  }

  private static String jobOf(String process) {
    String[] parts = process.split("\\.");
    return parts[0] + "." + parts[1];
  }

  private void cancel(Wanted job) {
    String id = job.id();
    for (int tries = 1; !closing; tries++) {
      wanted.put(id, job.cancelled(Double.NaN, tries));
      Optional<FailoverClient.Answer> answer =
          doors.ask("POST", "jobs/" + id + "/cancel", null, "cancel-" + id);
      if (answer.isPresent()) {
        boolean taken =
            answer.get().status() == 200
                && !answer.get().body().path("state").asText().equals("done");
        double at = taken ? clock() : Double.NaN;
        wanted.put(id, job.cancelled(at, tries));
        return;
      }
      Chaos.pause(REPEAT_MILLIS);
    }
  }

  /** Resubmits some requests, as if their responses were lost. Each must return the same job. */
  private void repeatSome() {
    long until = System.nanoTime() + ANSWERED_SECONDS_MOST * 1_000_000_000L;
    for (Map.Entry<Wish, String> each : requests.entrySet().stream().limit(REPEATED).toList()) {
      String key = each.getKey().key;
      Optional<String> id = submit(each.getKey(), () -> System.nanoTime() > until);
      if (id.isEmpty() && System.nanoTime() > until) {
        throw new DemoFailure(key + " was resubmitted, but no node answered");
      }
      // An empty id means that the dependency was lost, which the checker reports.
      if (id.isPresent() && !id.get().equals(each.getValue())) {
        twice.add(key + ": " + each.getValue() + ", " + id.get());
      }
    }
  }

  /** Returns the system uptime in seconds, which is the clock of the witness log. */
  static double clock() {
    try {
      return Double.parseDouble(Files.readString(Path.of("/proc/uptime")).split(" ")[0]);
    } catch (IOException e) {
      throw new DemoFailure("/proc/uptime cannot be read: " + e.getMessage());
    }
  }
}
