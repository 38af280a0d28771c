package dev.mosey.node.gateway;

import dev.mosey.node.cluster.MembershipView;
import dev.mosey.node.config.ConfigProblems;
import dev.mosey.node.config.NetworkSettings;
import dev.mosey.node.home.HomeView;
import dev.mosey.node.load.LoadMonitor;
import dev.mosey.node.load.LoadView;
import dev.mosey.node.schedule.Scheduler;
import dev.mosey.node.store.StoreException;
import dev.mosey.policy.balance.StayReason;
import dev.mosey.policy.files.DirectoryRules;
import dev.mosey.policy.host.HostInput.Mode;
import dev.mosey.policy.place.BestNodes;
import dev.mosey.protocol.api.FeaturesView;
import dev.mosey.protocol.api.NodeView;
import dev.mosey.protocol.api.Page;
import dev.mosey.protocol.api.WhyView.Candidate;
import dev.mosey.protocol.id.BooksId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.Resources;
import dev.mosey.protocol.load.LoadReport;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.stream.Collectors;

/**
 * Serves the node routes: listing, choosing the best node, and administrative actions. An action on
 * another node is forwarded to that node.
 */
final class NodesApi {
  private static final Duration MOVE_PATIENCE = Duration.ofSeconds(60);

  /** How long a migrated task may still be counted as running on its source. */
  private static final Duration COUNTED_WITHIN = Duration.ofSeconds(1);

  private static final long DEADLINE_MAX = 24 * 3600;
  private static final double SPEED_MIN = 0.01;
  private static final double SPEED_MAX = 100;

  /**
   * The dependencies of this API.
   *
   * @param self this node
   * @param features the features that this node supports
   * @param daemon shuts down or restarts the daemon, takes backups and adopts job records
   */
  record Parts(NodeName self, FeaturesView.OfNode features, Gateway.Daemon daemon) {}

  private record Verb(Double deadlineSeconds, Double speed, String directory, String host) {}

  private record Own(String url, BooksId books) {}

  private volatile Own own = new Own(null, null);
  private final ActorQueries asking;
  private final Parts parts;
  private final ForgetNodeApi word;
  private final ClusterQueries everywhere;
  private final Executor blocking;

  NodesApi(
      ActorQueries asking,
      Parts parts,
      ForgetNodeApi word,
      ClusterQueries everywhere,
      Executor blocking) {
    this.asking = asking;
    this.parts = parts;
    this.word = word;
    this.everywhere = everywhere;
    this.blocking = blocking;
  }

  /** Records the API's URL and the identity of the job records, once both are open. */
  void opened(String url, BooksId books) {
    own = new Own(url, books);
  }

  void register(Api api) {
    api.on("GET", "nodes", (request, none) -> nodes(), "limit", "after")
        .on("GET", "nodes/best", (request, none) -> best(request), "memory_mb", "cores", "count")
        .on("GET", "nodes/*", (request, name) -> node(NodeName.of(name.getFirst())))
        .on(
            "POST",
            "nodes/*/*",
            (request, path) -> verb(request, NodeName.of(path.get(0)), path.get(1)))
        .on("GET", "status", (request, none) -> status());
  }

  private CompletableFuture<ApiResponse> status() {
    Map<String, Object> status = new LinkedHashMap<>();
    status.put("node", parts.self());
    status.put("version", parts.features().version());
    status.put("members", everywhere.nodes().stream().filter(MembershipView.Node::member).count());
    status.put("cluster", everywhere.nodes().stream().map(MembershipView.Node::name).toList());
    return CompletableFuture.completedFuture(ApiResponse.ok(status));
  }

  private CompletableFuture<ApiResponse> nodes() {
    return views()
        .thenApply(views -> ApiResponse.ok(new Page<>(views, null, null, everywhere.blocked())));
  }

  private CompletableFuture<ApiResponse> node(NodeName name) {
    everywhere.node(name);
    return views()
        .thenApply(
            views ->
                ApiResponse.ok(
                    views.stream()
                        .filter(v -> v.name().equals(name.value()))
                        .findFirst()
                        .orElseThrow()));
  }

  private CompletableFuture<List<NodeView>> views() {
    return asking
        .loads(LoadSnapshot::of)
        .thenCombine(
            asking
                .scheduler(
                    view ->
                        new Here(
                            view.stay(), view.ownStay(), view.movesPay(), view.caution(), Map.of()))
                .thenCombine(asking.home(HomeView::leftOut), Here::without),
            (loads, here) ->
                everywhere.nodes().stream().map(node -> view(node, loads, here)).toList());
  }

  /** A copy of the load monitor's state that is safe to use outside the actor. */
  record LoadSnapshot(
      Map<NodeName, LoadReport> reports, List<String> unread, Map<String, Double> ages) {
    static LoadSnapshot of(LoadView view) {
      return new LoadSnapshot(
          view.reports().stream()
              .collect(Collectors.toMap(r -> r.host().node(), r -> r, (a, b) -> a)),
          List.copyOf(view.unread()),
          ages(view.metrics()));
    }

    static Map<String, Double> ages(Map<String, Double> metrics) {
      Map<String, Double> ages = new LinkedHashMap<>();
      ages.put("average", metrics.get("mosey_load_age_average_seconds"));
      ages.put("maximal", metrics.get("mosey_load_age_max_seconds"));
      ages.put("expected", metrics.get("mosey_load_age_expected_seconds"));
      // Some ages are undefined in a two-node cluster, and JSON cannot represent NaN or infinity.
      ages.values().removeIf(age -> age == null || !Double.isFinite(age));
      return ages;
    }
  }

  /** The state reported by this node's scheduler and home. */
  private record Here(
      boolean stay,
      boolean ownStay,
      String movesPay,
      double caution,
      Map<NodeName, String> leftOut) {
    Here without(Map<NodeName, String> hosts) {
      return new Here(stay, ownStay, movesPay, caution, hosts);
    }
  }

  private NodeView view(MembershipView.Node node, LoadSnapshot loads, Here scheduler) {
    LoadReport report = loads.reports().get(node.name());
    boolean self = node.name().equals(parts.self());
    boolean here = self || node.reachable();
    BooksId books = self ? own.books() : node.hello() == null ? null : node.hello().books();
    return new NodeView(
        node.name().value(),
        here ? "up" : "away",
        report == null ? null : report.mode(),
        self ? scheduler.stay() : null,
        self ? scheduler.ownStay() : null,
        report == null ? null : report.load(),
        report == null ? null : report.speed(),
        report == null ? null : report.cores(),
        report == null ? null : report.slots(),
        report == null ? null : report.running(),
        report == null ? null : report.memoryTotalMb(),
        report == null ? null : report.memoryFreeMb(),
        report == null ? null : report.swapTotalMb(),
        report == null ? null : report.swapFreeMb(),
        report == null ? null : report.pressure(),
        report == null ? null : report.waiting(),
        report == null ? null : report.ageMillis() / 1000.0,
        self ? own.url() : node.hello() == null ? null : node.hello().httpUrl(),
        node.address(),
        self ? parts.features().supervision() : null,
        self ? loads.unread() : null,
        NodeView.Books.of(books),
        self ? parts.features().version() : null,
        here || node.awaySinceMillis() == 0
            ? null
            : Instant.ofEpochMilli(node.awaySinceMillis()).toString(),
        self ? scheduler.movesPay() : null,
        self ? loads.ages() : null,
        scheduler.leftOut().get(node.name()),
        self ? parts.features().labels() : node.has().labels(),
        self ? parts.features().resources() : node.has().withoutLabels().amounts(),
        here && report != null ? Mode.why(report.mode()) : null,
        self ? scheduler.caution() : null);
  }

  private CompletableFuture<ApiResponse> best(ApiRequest request) {
    double memory = request.number("memory_mb", 0, 0, Integer.MAX_VALUE);
    double cores = request.decimal("cores", 1, 0, 1_000_000);
    int count = (int) request.number("count", 1, 1, 1000);
    return asking
        .scheduler(view -> view.best(Resources.of(cores, memory), count, any -> true))
        .thenApply(best -> ApiResponse.ok(Map.of("nodes", best)));
  }

  private CompletableFuture<ApiResponse> verb(ApiRequest request, NodeName node, String verb) {
    if (!everywhere.isSelf(node)) {
      Verb options = options(request);
      return everywhere.pass(
          node, request, Duration.ofSeconds(options.deadlineSeconds().longValue() + 5));
    }
    return switch (verb) {
      case "block" -> mode(Mode.BLOCKED, null, null, "is blocked and accepts no new tasks");
      case "noblock", "undrain", "rejoin" ->
          setMode(Mode.OPEN, null, null)
              .thenCompose(now -> word.trust(request))
              .thenApply(deaf -> said("accepts new tasks" + notTold(deaf), List.of()));
      case "stay" ->
          mode(null, true, null, "keeps its tasks: automatic migration from this node is off");
      case "nostay" -> mode(null, false, null, "allows automatic migration of its tasks");
      case "lstay" ->
          mode(
              null,
              null,
              true,
              "keeps its own jobs: automatic migration from this node is off for them");
      case "nolstay" -> mode(null, null, false, "allows automatic migration of its own jobs");
      case "expel" -> evacuate("expel", id -> true, deadline(request));
      case "isolate" -> isolate();
      case "drain" -> drain(options(request), deadline(request));
      case "shutdown" -> {
        Duration drain = deadline(request);
        yield soon(
            () -> parts.daemon().shutDown().accept(drain),
            "is draining and will shut down",
            Map.of());
      }
      case "restart" -> restart(options(request).host());
      case "backup" -> backup(options(request).directory());
      case "setspeed" -> setSpeed(options(request).speed());
      case "adopt" -> adopt(options(request).directory());
      default ->
          throw ApiException.notFound(
              "unknown node action '" + verb + "'",
              "valid actions: stay nostay lstay nolstay block noblock isolate rejoin expel drain"
                  + " undrain shutdown restart forget backup setspeed adopt");
    };
  }

  /** Returns how long tasks may take to leave this node, or null if the request does not say. */
  private static Duration deadline(ApiRequest request) {
    boolean said = request.body().length > 0 && request.json(Verb.class).deadlineSeconds() != null;
    return said ? Duration.ofMillis((long) (options(request).deadlineSeconds() * 1000)) : null;
  }

  private static Verb options(ApiRequest request) {
    Verb options =
        request.body().length == 0 ? new Verb(null, null, null, null) : request.json(Verb.class);
    if (options.deadlineSeconds() == null) {
      return new Verb(60.0, options.speed(), options.directory(), options.host());
    }
    if (!(options.deadlineSeconds() >= 0 && options.deadlineSeconds() <= DEADLINE_MAX)) {
      throw ApiException.badRequest(
          "invalid deadline_seconds: expected a number from 0 to " + DEADLINE_MAX, null);
    }
    return options;
  }

  private CompletableFuture<ApiResponse> restart(String host) {
    if (host != null && !NetworkSettings.isOfThisMachine(host)) {
      throw ApiException.refused(
          "'" + host + "' is not an address of node " + parts.self(),
          "run 'ip address' on that node to list its addresses");
    }
    return CompletableFuture.supplyAsync(() -> parts.daemon().foresight().apply(host), blocking)
        .thenCompose(
            foreseen -> {
              List<ConfigProblems.Problem> refusals =
                  foreseen.map(ConfigProblems::refusals).orElse(List.of());
              if (!refusals.isEmpty()) {
                ConfigProblems.Problem first = refusals.getFirst();
                throw ApiException.refused(
                    "not restarting "
                        + parts.self()
                        + " because it would fail to start: "
                        + first.what(),
                    first.hint());
              }
              return soon(
                  () -> parts.daemon().restart().accept(host),
                  "is restarting; its running commands keep running",
                  Map.of("checked", foreseen.isPresent()));
            });
  }

  private CompletableFuture<ApiResponse> backup(String directory) {
    return with(
        directory,
        target -> {
          parts.daemon().backup().accept(target);
          return "was backed up to " + target;
        });
  }

  private CompletableFuture<ApiResponse> adopt(String directory) {
    return with(
        directory,
        source -> "adopted the job records of " + parts.daemon().adoption().adopt(source));
  }

  /** Runs a slow action on a directory in the blocking executor. */
  private CompletableFuture<ApiResponse> with(String directory, Function<Path, String> work) {
    Path path = absolute(directory);
    return CompletableFuture.supplyAsync(
        () -> {
          try {
            return said(work.apply(path), List.of());
          } catch (StoreException refused) {
            throw ApiException.refused(refused.getMessage(), refused.hint());
          }
        },
        blocking);
  }

  private Path absolute(String directory) {
    try {
      Path path = directory == null ? null : Path.of(directory).normalize();
      if (path != null && path.isAbsolute() && path.getNameCount() > 0) {
        return path;
      }
    } catch (InvalidPathException notOne) {
      // Reported below.
    }
    throw ApiException.badRequest(
        "invalid directory '" + directory + "': expected an absolute path on " + parts.self(),
        "send a JSON object such as {\"directory\": \"/backups/monday\"}");
  }

  private CompletableFuture<ApiResponse> setSpeed(Double speed) {
    if (speed == null || !(speed >= SPEED_MIN && speed <= SPEED_MAX)) {
      throw ApiException.badRequest(
          "invalid speed " + speed + ": expected a number from " + SPEED_MIN + " to " + SPEED_MAX,
          "send a JSON object such as {\"speed\": 1.5}");
    }
    return asking
        .<LoadMonitor.Command, Double>ask(
            asking.actors().loads(), replyTo -> new LoadMonitor.SetSpeed(speed, replyTo))
        .thenApply(set -> said("now has speed " + set, List.of()));
  }

  private CompletableFuture<ApiResponse> mode(
      Mode mode, Boolean stay, Boolean ownStay, String message) {
    return setMode(mode, stay, ownStay).thenApply(now -> said(message, List.of()));
  }

  private CompletableFuture<String> setMode(Mode mode, Boolean stay, Boolean ownStay) {
    return asking.ask(
        asking.actors().scheduler(),
        replyTo -> new Scheduler.SetMode(mode, stay, ownStay, replyTo));
  }

  /** Keeps this home's tasks on this node from now on, and expels all guests. */
  private CompletableFuture<ApiResponse> isolate() {
    return setMode(Mode.ISOLATED, null, null)
        .thenCompose(now -> evacuate("isolate", id -> !id.home().equals(parts.self()), null));
  }

  private ApiResponse said(String message, List<ProcessId> left) {
    return said(message, left, Map.of());
  }

  private ApiResponse said(String message, List<ProcessId> left, Map<String, ?> more) {
    Map<String, Object> all = new LinkedHashMap<>(more);
    all.putAll(Map.of("node", parts.self(), "message", parts.self() + " " + message, "left", left));
    return ApiResponse.ok(all);
  }

  private CompletableFuture<ApiResponse> evacuate(
      String reason, Predicate<ProcessId> whose, Duration patience) {
    return evacuateNow(reason, whose, patience)
        .thenApply(
            done -> {
              long moved = done.moves().stream().filter(m -> m.failed() == null).count();
              return said(
                  "migrated " + tasks(moved) + " to other nodes" + left(done),
                  List.copyOf(done.left().keySet()));
            });
  }

  private CompletableFuture<Scheduler.Evacuated> evacuateNow(
      String reason, Predicate<ProcessId> whose, Duration patience) {
    return asking
        .within(patience == null ? MOVE_PATIENCE : MOVE_PATIENCE.plus(patience))
        .ask(
            asking.actors().scheduler(),
            replyTo -> new Scheduler.Evacuate(reason, whose, patience, replyTo));
  }

  private CompletableFuture<ApiResponse> drain(Verb options, Duration patience) {
    long deadline = System.nanoTime() + (long) (options.deadlineSeconds() * 1e9);
    return setMode(Mode.DRAINING, null, null)
        .thenCompose(mode -> evacuateNow("drain", id -> true, patience))
        .thenCompose(
            done -> {
              long counted = System.nanoTime() + COUNTED_WITHIN.toNanos();
              return runsAtMost(done.left().size(), counted)
                  .thenCompose(_ -> runsAtMost(0, deadline))
                  .thenApply(count -> drained(count, done));
            });
  }

  private ApiResponse drained(int running, Scheduler.Evacuated done) {
    return running == 0
        ? said("is drained: no tasks are running", List.of())
        : said(
            "is still running " + tasks(running) + left(done), List.copyOf(done.left().keySet()));
  }

  private static String tasks(long count) {
    return count + (count == 1 ? " task" : " tasks");
  }

  /**
   * Describes the tasks left after an evacuation, e.g. {@code ; 1 cannot migrate, 2 found no
   * available node}.
   */
  static String left(Scheduler.Evacuated done) {
    long fixed = done.left().values().stream().filter(StayReason.CANNOT_MOVE::equals).count();
    long homeless = done.left().size() - fixed;
    List<String> parts = new ArrayList<>();
    if (fixed > 0) {
      parts.add(fixed + " cannot migrate");
    }
    if (homeless > 0) {
      parts.add(homeless + " found no available node");
    }
    return parts.isEmpty() ? "" : "; " + String.join(", ", parts);
  }

  /**
   * Waits until at most {@code most} tasks run on this node or the deadline passes. Returns the
   * number still running.
   */
  private CompletableFuture<Integer> runsAtMost(int most, long deadline) {
    return asking
        .loads(view -> view.reports().getFirst().running())
        .thenCompose(
            running -> {
              if (running <= most || System.nanoTime() >= deadline) {
                return CompletableFuture.completedFuture(running);
              }
              CompletableFuture<Void> pause = new CompletableFuture<>();
              asking
                  .system()
                  .scheduler()
                  .scheduleOnce(
                      Duration.ofMillis(200),
                      () -> pause.complete(null),
                      asking.system().executionContext());
              return pause.thenCompose(ignored -> runsAtMost(most, deadline));
            });
  }

  private static String notTold(List<String> deaf) {
    return deaf.isEmpty() ? "" : "; these nodes were not notified: " + String.join(", ", deaf);
  }

  /** Describes where a task would be placed now, for {@code --dry-run}. */
  CompletableFuture<Map<String, Object>> wouldGo(JobSpec spec) {
    record Places(
        List<BestNodes.Choice> best, List<Candidate> candidates, Optional<String> hopeless) {}
    return asking
        .scheduler(
            view ->
                new Places(
                    view.best(spec.resources(), 1, spec::mayRunOn),
                    view.candidates(null, spec, Map.of(), null),
                    view.hopeless(spec)))
        .thenApply(
            places -> {
              Map<String, Object> answer = new LinkedHashMap<>();
              places.best().stream().findFirst().ifPresent(best -> answer.put("node", best.node()));
              answer.put(
                  "message",
                  places.best().isEmpty()
                      ? "the job would wait: "
                          + places.hopeless().orElse("no node has free capacity")
                      : "the job would start on " + places.best().getFirst().node());
              DirectoryRules.confinement(spec).ifPresent(note -> answer.put("note", note));
              answer.put("nodes", places.candidates());
              return answer;
            });
  }

  /**
   * Returns the reason why none of the current nodes could ever run the job, or empty if one could,
   * now or later.
   */
  CompletableFuture<Optional<String>> hopeless(JobSpec spec) {
    return asking.scheduler(view -> view.hopeless(spec));
  }

  private CompletableFuture<ApiResponse> soon(Runnable end, String line, Map<String, ?> more) {
    asking
        .system()
        .scheduler()
        .scheduleOnce(Duration.ofMillis(100), end, asking.system().executionContext());
    return CompletableFuture.completedFuture(said(line, List.of(), more));
  }
}
