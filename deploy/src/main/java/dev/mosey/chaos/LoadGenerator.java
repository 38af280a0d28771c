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
 * Submits work without end, and remembers what was acknowledged. A request whose outcome is unknown
 * is repeated with the same key at the same node, as {@code mosq} does: another node would be
 * another home, with books of its own.
 */
final class LoadGenerator implements Runnable {
  private static final long REPEAT_MILLIS = 200;
  private static final int REPEATED = 20;
  private static final double CANCELLED_SHARE = 0.06;
  private static final double ARRAYS_SHARE = 0.1;
  private static final double AFTER_SHARE = 0.15;

  /** How often, when it looks, somebody moves, saves or freezes one of those at work. */
  private static final double HANDLED_SHARE = 0.2;

  private static final int LASTING_STEPS = 10;
  private static final String FREEZE = "freeze";
  private static final String CONTINUE = "continue";
  private static final List<String> HANDLED =
      List.of("alpha", "beta", "gamma", "delta", "epsilon", "checkpoint", FREEZE);

  /** For the first third of its work, of one that is cancelled. */
  private static final long REGRET_MILLIS_OF_STEP = 30;

  private static final long FROZEN_MILLIS = 1_000;

  /** Each is as likely as the next. */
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

  /** Of one that fails while its host's disk is full: until it has been elsewhere. */
  private static final int RETRIES_MANY = 1_000;

  /**
   * Of one that is told to end, and can't: it is stopped, or has no room to save itself. Less than
   * what the judge allows after a lease.
   */
  private static final double GRACE_SECONDS = 2;

  /** One that runs once and has said nothing for so long may be lost. */
  private static final double LOST_SECONDS = 30;

  /** Once all is right again: until all that is asked for again has been answered. */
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

  /** The job that was acknowledged last, or null. */
  private volatile String newest;

  private int submitted;

  /**
   * What is to be sent where.
   *
   * @param size elements of an array; 1 = a task by itself
   * @param regretted whether it, or the first element, is cancelled soon
   * @param after the job for which it waits, or null
   */
  private record Wish(
      String key, ChaosNode node, Kind kind, int steps, int size, boolean regretted, String after) {
    /** The processes of the job that came of it. */
    List<String> processes(String job) {
      return size == 1
          ? List.of(job)
          : IntStream.rangeClosed(1, size).mapToObj(element -> job + "." + element).toList();
    }
  }

  /**
   * A crowd.
   *
   * @param doors to the cluster
   * @param place where its jobs write, and what they are
   * @param killed ids of those that somebody has killed
   * @param options what the run is asked for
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
   * Where the work is.
   *
   * @param log that it writes
   * @param script what a command runs
   * @param jar with the program
   * @param image with the script, for those that bring it along
   * @param home from where those are submitted, and where their files come back to
   * @param homeDirectories the user's own directory on the nodes that export it
   */
  record Place(
      Path log, Path script, Path jar, Path image, Path home, Map<String, Path> homeDirectories) {}

  /** A file that a node was given. */
  private record Sent(ChaosNode node, Path file) {}

  /** No more is submitted after this; {@link #run} returns soon. */
  void close() {
    closing = true;
  }

  /** What was acknowledged. */
  List<Wanted> wanted() {
    return List.copyOf(wanted.values());
  }

  /** The lines of the file that came back from this process; nothing if none did. */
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

  /** Keys for which two jobs were made. */
  List<String> twice() {
    return List.copyOf(twice);
  }

  @Override
  public void run() {
    List<Future<?>> asking = new ArrayList<>();
    // Who asks a node that is down waits for it; the others go on.
    try (ExecutorService hands = Executors.newVirtualThreadPerTaskExecutor()) {
      while (!closing) {
        check(asking);
        List<Wanted> unfinished = unfinished();
        // What is short has ended before anybody could lay hands on it.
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

  /** Forgets those that are done, and fails with the first of them that did. */
  static void check(List<Future<?>> asking) {
    for (Future<?> each : asking) {
      if (each.state() == Future.State.FAILED) {
        throw new DemoFailure("a client failed: " + each.exceptionNow().getMessage());
      }
    }
    asking.removeIf(Future::isDone);
  }

  /** Jobs that have not ended, and of which an end can be expected by themselves. */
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

  /** The file as that node knows it, which has got it now if it had not; null if it can't. */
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

  /** As a user does with {@code migrate}; whether it can be done is not for the crowd to say. */
  private void handle(String id, String how) {
    migrate(id, how);
    if (how.equals(FREEZE)) {
      Chaos.pause(FROZEN_MILLIS);
      while (!letGoOn(id) && !closing) {
        Chaos.pause(REPEAT_MILLIS);
      }
    }
  }

  /** What is frozen goes on; whether somebody has heard it. */
  boolean letGoOn(String id) {
    return migrate(id, CONTINUE);
  }

  private boolean migrate(String id, String how) {
    return doors
        .ask("POST", "processes/" + id + "/migrate", Map.of("target", how), null)
        .isPresent();
  }

  /** Whether its own home does not know a job that it has acknowledged. */
  private boolean isLost(String id) {
    return id != null
        && doors
            .ask("GET", "jobs/" + id, null, null)
            .filter(said -> said.status() == 404)
            .isPresent();
  }

  /** The id that was acknowledged; nothing if all ends before one was. */
  private Optional<String> submit(Wish wish, BooleanSupplier over) {
    while (!over.getAsBoolean()) {
      Optional<FailoverClient.Answer> answer =
          doors.ask(wish.node, "POST", "jobs", request(wish), wish.key);
      boolean full =
          answer.filter(said -> said.body().path("code").asText().equals("full")).isPresent();
      if (answer.isPresent() && answer.get().status() == 404 && isLost(wish.after)) {
        return Optional.empty(); // the judge will say so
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
   * Jobs that ran, of which nobody was told that they were taken. As many may be there as requests
   * without an answer; if there are more, some request has made two.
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

  /** Asks for some again, as a client does that has lost the answer: it must be the same job. */
  private void repeatSome() {
    long until = System.nanoTime() + ANSWERED_SECONDS_MOST * 1_000_000_000L;
    for (Map.Entry<Wish, String> each : requests.entrySet().stream().limit(REPEATED).toList()) {
      String key = each.getKey().key;
      Optional<String> id = submit(each.getKey(), () -> System.nanoTime() > until);
      if (id.isEmpty() && System.nanoTime() > until) {
        throw new DemoFailure(key + " was resubmitted, but no node answered");
      }
      // Without an id, what it waits for is lost, and the judge will say so.
      if (id.isPresent() && !id.get().equals(each.getValue())) {
        twice.add(key + ": " + each.getValue() + ", " + id.get());
      }
    }
  }

  /** Seconds of the machine's clock, as the witnesses say it. */
  static double clock() {
    try {
      return Double.parseDouble(Files.readString(Path.of("/proc/uptime")).split(" ")[0]);
    } catch (IOException e) {
      throw new DemoFailure("/proc/uptime cannot be read: " + e.getMessage());
    }
  }
}
