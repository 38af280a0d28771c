package dev.mosey.node.handover;

import dev.mosey.node.files.copy.CopyEvent;
import dev.mosey.node.files.copy.CopyException;
import dev.mosey.node.files.copy.CopyRequest;
import dev.mosey.node.files.copy.Wire;
import dev.mosey.node.files.daemon.CopyChannel;
import dev.mosey.node.files.daemon.CopyHelpers;
import dev.mosey.node.store.disk.JsonFile;
import dev.mosey.node.user.Users;
import dev.mosey.policy.files.CopyLayout;
import dev.mosey.protocol.api.JobView;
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
import java.util.List;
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

  private static final Logger LOG = LoggerFactory.getLogger(StoredCopies.class);

  /** A settled copy only makes the next upload faster. */
  private static final Duration UNUSED_LIFETIME = Duration.ofDays(7);

  private static final String DELETED_SUFFIX = ".deleted";

  /**
   * The results that have not returned.
   *
   * @param sinceMillis the start of the last complete return, or 0 if no job has run since
   * @param hasNews true if a job or task has finished since the last return
   * @param arrays the unfinished jobs with such tasks
   */
  public record Backlog(long sinceMillis, boolean hasNews, Set<Long> arrays) {}

  private final Path stateDirectory;
  private final CopyHelpers helpers;
  private final Users users;
  private final CopyCluster cluster;
  private final Executor blockingExecutor;
  private final Map<String, StoredCopy> copies = new ConcurrentHashMap<>();

  /** Reads the states of the existing copies. */
  public StoredCopies(
      Path stateDirectory,
      CopyHelpers helpers,
      Users users,
      CopyCluster cluster,
      Executor blockingExecutor) {
    this.stateDirectory = stateDirectory;
    this.helpers = helpers;
    this.users = users;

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

  /** Adds the state of its copy to a job of this home. */
  public JobView withState(JobView job) {
    StoredCopy copy = find(CopyNotes.copyOf(job));
    return copy == null ? job : CopyNotes.apply(job, copy);
  }

  /** Blocks. */
  public Backlog backlogOf(String id) {
    StoredCopy copy = find(id);
    if (copy == null || copy.state().settled()) {
      return new Backlog(0, /* hasNews= */ false, Set.of());
    }
    Map<Long, Integer> progress = progressOf(id);
    return new Backlog(
        copy.state().lastFullReturn().atMillis(),
        copy.mayHaveNewResults(progress),
        copy.arraysWithNews(progress));
  }

  /** True if the job has gone without a path in the copy that has this view. */
  public boolean hasOmission(String view, long job) {
    StoredCopy copy = find(CopyLayout.idOf(view));
    return copy != null && !copy.state().omittedPaths(job).isEmpty();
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
        refuse(channel, refusal);
        return;
      }
      copy.files().lock();
      try {
        switch (call.kind()) {
          case UPLOAD, SYNC -> store(call.copy(), copy, call.kind() == CopyCall.Kind.SYNC, channel);
          case SUPPLY -> extend(call.copy(), copy, channel);
          case COLLECT -> offer(call.copy(), copy, channel);
          case FETCH ->
              helpers.run(
                  copy.state().user(),
                  request(
                      call.copy(),
                      copy,
                      new CopyRequest.Offer(Long.MAX_VALUE, /* hasJobs= */ false, List.of())),
                  channel,
                  _ -> {},
                  () -> {});
        }
      } finally {
        copy.files().unlock();
      }
    }
  }

  private static void refuse(CopyChannel channel, CopyException refusal) throws IOException {
    ByteArrayOutputStream message = new ByteArrayOutputStream();
    Wire.writeFailure(new DataOutputStream(message), refusal);
    channel.send(message.toByteArray());
    channel.finish();
  }

  private StoredCopy admit(CopyCall call) throws IOException {
    String refusal = users.refusalReason(call.user());
    if (refusal != null) {
      throw new CopyException(
          cluster.self() + " cannot store your files: " + refusal, "choose another --home");
    }
    if (call.kind() == CopyCall.Kind.UPLOAD || call.kind() == CopyCall.Kind.SYNC) {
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

  private void store(String id, StoredCopy copy, boolean canFetch, CopyChannel channel)
      throws IOException {
    Map<Long, Integer> progress = progressOf(id);
    boolean isIdle = copy.state().settled() && progress.isEmpty();
    CopyRequest.Store task =
        new CopyRequest.Store(
            helpers.space(), canFetch, isIdle, progress.keySet(), copy.mayHaveNewResults(progress));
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

  private void extend(String id, StoredCopy copy, CopyChannel channel) throws IOException {
    PendingMisses.Batch batch = copy.misses().begin(StoredCopy.now()).orElse(null);
    if (batch == null) {
      refuse(channel, new CopyException("no task waits for a file", "nothing needs to be done"));
      return;
    }
    AtomicBoolean isDone = new AtomicBoolean();
    AtomicReference<String> problem = new AtomicReference<>();
    try {
      helpers.run(
          copy.state().user(),
          request(
              id,
              copy,
              new CopyRequest.Extend(
                  helpers.space(), batch.view(), batch.needs(), batch.prefetches())),
          channel,
          event -> {
            isDone.set(event.kind() == CopyEvent.Kind.DONE);
            if (event.kind() == CopyEvent.Kind.NOTE) {
              addNote(copy, event);
            } else if (event.kind() == CopyEvent.Kind.FAILED) {
              problem.set(event.text(0));
            }
          },
          () -> {});
    } finally {
      copy.misses().end(batch, isDone.get(), problem.get(), StoredCopy.now());
      requestMissingFiles(id, copy);
    }
  }

  /** Asks the origin for a transfer if tasks wait, and that is due. */
  void requestMissingFiles(String id, StoredCopy copy) {
    NodeName origin = copy.state().origin();
    if (cluster.isReachable(origin) && copy.misses().pollNotice(StoredCopy.now())) {
      cluster
          .send(origin, CopyCluster.Notice.FILES_NEEDED, id)
          .thenAccept(refusal ->
              refusal.ifPresent(text -> copy.misses().onRefusal(text, StoredCopy.now())));
    }
  }

  private static void addNote(StoredCopy copy, CopyEvent note) {
    copy.update(state -> state.withNote(note.text(0), note.views(), System.currentTimeMillis()));
  }

  private void offer(String id, StoredCopy copy, CopyChannel channel) throws IOException {
    long startMillis = System.currentTimeMillis();
    Map<Long, Integer> progress = progressOf(id);
    ReturnSchedule.Pass pass = copy.beginReturn(progress);
    CopyRequest.Offer task =
        new CopyRequest.Offer(
            copy.state().returned().atMillis(), !progress.isEmpty(), copy.state().doubtfulViews());
    Map<String, String> heldByView = new ConcurrentHashMap<>();
    AtomicBoolean isDone = new AtomicBoolean();
    AtomicReference<String> problem = new AtomicReference<>();
    Map<String, String> problemByView = new ConcurrentHashMap<>();
    helpers.run(
        copy.state().user(),
        request(id, copy, task),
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
            case HELD -> event.views().forEach(view -> heldByView.put(view, event.text(0)));
            case PROGRESS, STORED, CHANGED, ACCEPTED, SUPPLIED, ITEM -> {}
          }
        },
        () ->
            copy.endReturn(
                pass,
                startMillis,
                isDone.get(),
                problem.get(),
                Map.copyOf(problemByView),
                heldByView));
  }

  /** Maps the unfinished jobs of a copy to their numbers of finished tasks; blocks. */
  private Map<Long, Integer> progressOf(String id) {
    return cluster.progressByCopy().join().getOrDefault(id, Map.of());
  }

  /** Runs every few seconds. */
  public void upkeep() {
    if (!copies.isEmpty()) {
      cluster
          .progressByCopy()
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
    if (cluster.isReachable(copy.state().origin())) {
      cluster
          .send(copy.state().origin(), CopyCluster.Notice.RESULTS_READY, id)
          .thenAcceptAsync(
              refusal -> refusal.ifPresent(text -> copy.update(state -> state.withProblem(text))),
              blockingExecutor);
    }
  }

  /** Deletes a copy together with the results that have not returned; blocks. */
  public void discard(String id) throws IOException {
    StoredCopy copy = copies.get(id);
    if (copy == null) {
      return;
    }
    copy.files().lock();
    try {
      Set<Long> jobs = progressOf(id).keySet();
      if (!jobs.isEmpty()) {
        throw new CopyException(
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
