package dev.mosey.node.gateway.copy;

import dev.mosey.node.files.copy.CopyEvent;
import dev.mosey.node.files.copy.CopyException;
import dev.mosey.node.files.copy.CopyRequest;
import dev.mosey.node.files.copy.Wire;
import dev.mosey.node.files.daemon.CopyChannel;
import dev.mosey.node.files.daemon.CopyHelpers;
import dev.mosey.node.gateway.query.ActorQueries;
import dev.mosey.node.gateway.query.ClusterQueries;
import dev.mosey.node.gateway.route.ApiException;
import dev.mosey.node.gateway.route.ApiRequest;
import dev.mosey.node.home.HomeView;
import dev.mosey.node.store.disk.JsonFile;
import dev.mosey.node.user.Users;
import dev.mosey.policy.files.CopyLayout;
import dev.mosey.protocol.api.Problem;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.json.Json;
import java.io.ByteArrayOutputStream;
import java.io.Closeable;
import java.io.DataOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Holds the copies on which this home's jobs work, and offers their results to the origins. */
public final class StoredCopies {
  static final String RESULTS_READY = "local/copies/results-ready";

  private static final Logger LOG = LoggerFactory.getLogger(StoredCopies.class);

  /** A settled copy only makes the next upload faster. */
  private static final Duration UNUSED_LIFETIME = Duration.ofDays(7);

  private static final String DELETED_SUFFIX = ".deleted";

  /** Asks an origin to collect. */
  record ResultsReady(NodeName home, String copy) {}

  private final Path stateDirectory;
  private final CopyHelpers helpers;
  private final Users users;
  private final ActorQueries queries;
  private final ClusterQueries cluster;
  private final Executor blockingExecutor;
  private final Map<String, StoredCopy> copies = new ConcurrentHashMap<>();

  /** Reads the states of the existing copies. */
  StoredCopies(
      Path stateDirectory,
      CopyHelpers helpers,
      Users users,
      ActorQueries queries,
      ClusterQueries cluster,
      Executor blockingExecutor) {
    this.stateDirectory = stateDirectory;
    this.helpers = helpers;
    this.users = users;
    this.queries = queries;
    this.cluster = cluster;
    this.blockingExecutor = blockingExecutor;
    for (String id : Objects.requireNonNullElse(stateDirectory.toFile().list(), new String[0])) {
      if (id.matches("[0-9a-f]+")) {
        fileOf(id).read().ifPresent(state -> copies.put(id, new StoredCopy(fileOf(id), state)));
      }
    }
  }

  private JsonFile<CopyState> fileOf(String id) {
    return new JsonFile<>(stateDirectory.resolve(id), CopyState.class);
  }

  @Nullable StoredCopy find(@Nullable String id) {
    return id == null ? null : copies.get(id);
  }

  /**
   * Records that a job will work on the view of a copy; blocks.
   *
   * @param retriedJobs the job's number if it has one already
   * @return false if the view's files are gone
   */
  public boolean use(String view, String user, Set<Long> retriedJobs) {
    StoredCopy copy = find(CopyLayout.idOf(view));
    if (copy == null || !isOwner(user, copy) || Files.notExists(Path.of(view))) {
      return false;
    }
    copy.admit(retriedJobs);
    return true;
  }

  /** The path of a view comes from a helper, which its user can tamper with. */
  private boolean isOwner(String user, StoredCopy copy) {
    return users == Users.SINGLE_USER || copy.state().user().equals(user);
  }

  /** Serves one transfer, for a node that has opened a connection. */
  public void serve(InputStream in, OutputStream out, Closeable connection) throws IOException {
    out.write("OK\n".getBytes(StandardCharsets.US_ASCII));
    out.flush();
    try (CopyChannel channel = new CopyChannel(in, out, connection, () -> false)) {
      CopyCall call = Json.parse(channel.receive(), CopyCall.class);
      StoredCopy copy;
      try {
        copy = admit(call);
      } catch (CopyException refusal) {
        ByteArrayOutputStream message = new ByteArrayOutputStream();
        Wire.writeFailure(new DataOutputStream(message), refusal);
        channel.send(message.toByteArray());
        channel.finish();
        return;
      }
      copy.files().lock();
      try {
        switch (call.kind()) {
          case UPLOAD -> store(call.copy(), copy, channel);
          case COLLECT -> offer(call.copy(), copy, channel);
          case FETCH ->
              helpers.run(
                  copy.state().user(),
                  request(call.copy(), copy, new CopyRequest.Offer(Long.MAX_VALUE)),
                  channel,
                  _ -> {},
                  () -> {});
        }
      } finally {
        copy.files().unlock();
      }
    }
  }

  private StoredCopy admit(CopyCall call) throws IOException {
    String refusal = users.refusalReason(call.user());
    if (refusal != null) {
      throw new CopyException(
          cluster.self() + " cannot store your files: " + refusal, "choose another --home");
    }
    if (call.kind() == CopyCall.Kind.UPLOAD) {
      Files.createDirectories(stateDirectory);
      return copies.computeIfAbsent(
          call.copy(),
          id -> {
            CopyState state = CopyState.empty(call.from(), call.user(), System.currentTimeMillis());
            fileOf(id).write(state);
            return new StoredCopy(fileOf(id), state);
          });
    }
    StoredCopy copy = copies.get(call.copy());
    if (copy != null && !isOwner(call.user(), copy)) {
      throw new CopyException("the copy belongs to another user", "ask that user for the results");
    }
    if (copy == null || Files.notExists(helpers.pathOf(CopyLayout.DIRECTORY, call.copy()))) {
      String reason = cluster.self() + " no longer has the copy of your files";
      if (copy != null) {
        copy.update(state -> state.withProblem(reason));
      }
      throw new CopyException(reason, "submit the job again");
    }
    return copy;
  }

  private CopyRequest request(String id, StoredCopy copy, CopyRequest.Task task)
      throws IOException {
    return new CopyRequest(
        cluster.self().value(),
        helpers.provideDirectory(CopyLayout.DIRECTORY, id, copy.state().user()),
        task);
  }

  private void store(String id, StoredCopy copy, CopyChannel channel) throws IOException {
    Map<Long, Integer> progress = progressOf(id);
    boolean hasJobs = !progress.isEmpty();
    boolean isIdle = copy.state().settled() && !hasJobs;
    CopyRequest.Store task =
        new CopyRequest.Store(
            helpers.quotaBytes(),
            helpers.reserveBytes(),
            isIdle,
            hasJobs,
            copy.mayHaveNewResults(progress));
    AtomicBoolean isDone = new AtomicBoolean();
    copy.update(state -> state.withUse(System.currentTimeMillis()));
    helpers.run(
        copy.state().user(),
        request(id, copy, task),
        channel,
        event -> {
          isDone.set(event.kind() == CopyEvent.Kind.DONE);
          if (event.kind() == CopyEvent.Kind.NOTE) {
            addNote(copy, event);
          }
        },
        () -> {
          if (isDone.get()) {
            copy.use(Set.of());
            LOG.info(
                "event=copy-stored user={} from={}", copy.state().user(), copy.state().origin());
          }
        });
  }

  private static void addNote(StoredCopy copy, CopyEvent note) {
    copy.update(state -> state.withNote(note.text(0), note.views(), System.currentTimeMillis()));
  }

  private void offer(String id, StoredCopy copy, CopyChannel channel) throws IOException {
    long startMillis = System.currentTimeMillis();
    ReturnSchedule.Pass pass = copy.beginReturn(progressOf(id));
    AtomicBoolean isDone = new AtomicBoolean();
    AtomicReference<String> problem = new AtomicReference<>();
    Map<String, String> problemByView = new ConcurrentHashMap<>();
    helpers.run(
        copy.state().user(),
        request(id, copy, new CopyRequest.Offer(copy.state().returned().atMillis())),
        channel,
        event -> {
          switch (event.kind()) {
            case NOTE -> addNote(copy, event);
            case PROBLEM -> {
              event.views().forEach(view -> problemByView.put(view, event.text(0)));
              if (event.views().isEmpty()) {
                problem.set(event.text(0));
              }
            }
            case FAILED -> problem.set(event.text(0));
            case DONE -> isDone.set(true);
            case PROGRESS, STORED, CHANGED -> {}
          }
        },
        () ->
            copy.endReturn(
                pass, startMillis, isDone.get(), problem.get(), Map.copyOf(problemByView)));
  }

  /** Maps the unfinished jobs of a copy to their numbers of finished tasks; blocks. */
  private Map<Long, Integer> progressOf(String id) {
    return queries.queryHome(HomeView::progressByCopy).join().getOrDefault(id, Map.of());
  }

  /** Runs every few seconds. */
  void upkeep() {
    if (!copies.isEmpty()) {
      queries
          .queryHome(HomeView::progressByCopy)
          .thenAcceptAsync(
              progress ->
                  copies.forEach(
                      (id, copy) -> upkeep(id, copy, progress.getOrDefault(id, Map.of()))),
              blockingExecutor);
    }
  }

  private void upkeep(String id, StoredCopy copy, Map<Long, Integer> progress) {
    if (!copy.files().tryLock()) {
      return;
    }
    try {
      CopyState state = copy.state();
      if (copy.isReturnDue(progress)) {
        announceResults(id, copy);
      } else if (copy.state().settled()
          && System.currentTimeMillis() - state.usedMillis() > UNUSED_LIFETIME.toMillis()) {
        deleteFiles(id);
      }
    } catch (IOException e) {
      LOG.warn("event=copy-not-deleted copy={} reason=\"{}\"", id, e.getMessage());
    } finally {
      copy.files().unlock();
    }
  }

  private void announceResults(String id, StoredCopy copy) {
    if (cluster.nodes().stream()
        .anyMatch(node -> node.name().equals(copy.state().origin()) && node.reachable())) {
      ApiRequest request =
          ApiRequest.post("/" + RESULTS_READY)
              .withBody(Json.bytes(new ResultsReady(cluster.self(), id)));
      cluster
          .forward(copy.state().origin(), request, Duration.ZERO)
          .thenAcceptAsync(
              response -> {
                if (response.status() == 422) {
                  String reason = Json.parse(response.body(), Problem.class).title();
                  copy.update(state -> state.withProblem(reason));
                }
              },
              blockingExecutor);
    }
  }

  /** Deletes a copy together with the results that have not returned; blocks. */
  void discard(String id) throws IOException {
    StoredCopy copy = copies.get(id);
    if (copy == null) {
      return;
    }
    copy.files().lock();
    try {
      Set<Long> jobs = progressOf(id).keySet();
      if (!jobs.isEmpty()) {
        throw ApiException.refused(
            cluster.self() + "." + jobs.iterator().next() + " still works on the copy",
            "wait for it, or cancel it");
      }
      deleteFiles(id);
      copy.update(state -> state.afterDiscard(System.currentTimeMillis()));
    } finally {
      copy.files().unlock();
    }
  }

  /** Renames the copy first, because files that are missing from it would count as results. */
  private void deleteFiles(String id) throws IOException {
    Path directory = helpers.pathOf(CopyLayout.DIRECTORY, id);
    Path deleted = helpers.pathOf(CopyLayout.DIRECTORY, id + DELETED_SUFFIX);
    users.deleteDirectory(deleted);
    if (Files.exists(directory)) {
      Files.move(directory, deleted);
      users.deleteDirectory(deleted);
      LOG.info("event=copy-deleted copy={}", id);
    }
  }
}
