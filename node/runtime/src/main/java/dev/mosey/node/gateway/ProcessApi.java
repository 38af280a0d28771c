package dev.mosey.node.gateway;

import com.fasterxml.jackson.annotation.JsonInclude;
import dev.mosey.node.home.FinishedResults;
import dev.mosey.node.host.ProcessHost.GuestView;
import dev.mosey.node.user.Users;
import dev.mosey.protocol.api.JobView;
import dev.mosey.protocol.api.JobView.State;
import dev.mosey.protocol.api.Page;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.image.DirectoryImage;
import dev.mosey.protocol.job.Blob;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.Collections;
import java.util.EnumSet;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.Function;

/**
 * Serves task data that is not in the job records: usage history, migration estimates and result
 * files ({@code --out}). Requests go to the task's home, which forwards them to the host for data
 * that only the host has.
 */
final class ProcessApi {
  /** The number of file entries that fit into one response between nodes. */
  private static final int FILES_MOST = 200;

  private static final int PART_MOST = 32 * 1024;
  private static final Set<State> RUNS = EnumSet.of(State.RUNNING, State.FROZEN, State.MOVING);
  private static final String[] PART = {"name", "offset", "limit"};

  /**
   * The parameter with the hash of the last delivered results image. Only files that finished since
   * then are returned.
   */
  private static final String AFTER = "after";

  /** The number of images for which the cumulative set of delivered files is remembered. */
  private static final int GIVEN_MOST = 1_000;

  private final ActorQueries asking;
  private final JobReader reader;
  private final ClusterQueries everywhere;
  private final TaskUsageHistories usage;
  private final Path guests;
  private final Users users;
  private final Gateway.Blobs blobs;
  private final Executor blocking;
  private final Map<String, Set<MatchingFiles.Named>> given =
      Collections.synchronizedMap(
          new LinkedHashMap<>() {
            private static final long serialVersionUID = 1L;

            @Override
            protected boolean removeEldestEntry(
                Map.Entry<String, Set<MatchingFiles.Named>> eldest) {
              return size() > GIVEN_MOST;
            }
          });

  /**
   * Creates the API without registering its routes.
   *
   * @param guests the parent of the directories of this node's guests
   * @param users reads files with a user's permissions
   */
  ProcessApi(
      ActorQueries asking,
      JobReader reader,
      ClusterQueries everywhere,
      TaskUsageHistories usage,
      Path guests,
      Users users,
      Gateway.Blobs blobs,
      Executor blocking) {
    this.asking = asking;
    this.reader = reader;
    this.everywhere = everywhere;
    this.usage = usage;
    this.guests = guests;
    this.users = users;
    this.blobs = blobs;
    this.blocking = blocking;
  }

  void register(Api api) {
    api.on("GET", "jobs/*/files", (request, id) -> files(api, request, id.getFirst()))
        .on("GET", "jobs/*/file", (request, id) -> files(api, request, id.getFirst()), PART)
        .on("GET", "jobs/*/finished", (request, id) -> finished(api, request, id.getFirst()), AFTER)
        .on(
            "GET",
            "local/*/finished",
            (request, id) -> packed(ProcessId.parse(id.getFirst()), request.text(AFTER).orElse("")),
            AFTER)
        .on("GET", "jobs/*/usage", (request, id) -> atHome(request, id.getFirst(), this::usage))
        .on(
            "GET",
            "processes/*/prospects",
            (request, id) ->
                atHome(
                    request,
                    id.getFirst(),
                    process ->
                        process.host() == null
                            ? CompletableFuture.completedFuture(ApiResponse.ok(Page.of(List.of())))
                            : ofHost(api, request, process)))
        .on("GET", "local/*/files", this::guestFiles)
        .on("GET", "local/*/file", this::guestFiles)
        .on(
            "GET",
            "local/*/prospects",
            (request, id) ->
                asking
                    .scheduler(view -> view.prospects(ProcessId.parse(id.getFirst())))
                    .thenApply(all -> ApiResponse.ok(Page.of(all))));
  }

  private CompletableFuture<ApiResponse> usage(JobView job) {
    return CompletableFuture.completedFuture(ApiResponse.ok(usage.of(job)));
  }

  private CompletableFuture<ApiResponse> files(Api api, ApiRequest request, String id) {
    return atHome(
        request,
        id,
        job ->
            job.host() != null && RUNS.contains(State.of(job.state()))
                ? ofHost(api, request, job)
                : CompletableFuture.supplyAsync(() -> broughtHome(request, job), blocking));
  }

  /**
   * The finished result files of a running program.
   *
   * @param host the node that has the image; absent if the program is not running
   * @param files the image; absent if no file is finished
   */
  @JsonInclude(JsonInclude.Include.NON_EMPTY)
  record Finished(String host, Blob files) {
    Optional<FinishedResults.Found> found() {
      return files == null
          ? Optional.empty()
          : Optional.of(new FinishedResults.Found(NodeName.of(host), files));
    }
  }

  private CompletableFuture<ApiResponse> finished(Api api, ApiRequest request, String id) {
    return atHome(
        request,
        id,
        job ->
            job.host() != null && RUNS.contains(State.of(job.state()))
                ? ofHost(api, request, job)
                : CompletableFuture.completedFuture(ApiResponse.ok(new Finished(null, null))));
  }

  private CompletableFuture<ApiResponse> packed(ProcessId id, String after) {
    return asking
        .scheduler(view -> view.guest(id).map(this::files))
        .thenApplyAsync(
            found ->
                ApiResponse.ok(
                    new Finished(
                        everywhere.self().value(),
                        found.map(files -> pack(files, after)).orElse(null))),
            blocking);
  }

  private Blob pack(MatchingFiles files, String after) {
    String user = files.user();
    try {
      Set<MatchingFiles.Named> known = given.getOrDefault(after, Set.of());
      Set<MatchingFiles.Named> finished = FinishedFiles.of(files, known, Instant.now());
      if (finished.isEmpty()) {
        return null;
      }
      Map<String, Path> named = new TreeMap<>();
      finished.forEach(each -> named.put(each.name(), files.directory().resolve(each.name())));
      InputStream packing = users.as(user, () -> DirectoryImage.pack(named, blobs.files()));
      try (InputStream image = users.reading(user, packing)) {
        Blob packed = blobs.here().put(image);
        Set<MatchingFiles.Named> all = new HashSet<>(known);
        all.addAll(finished);
        given.put(packed.sha256(), all);
        return packed;
      }
    } catch (IOException unreadable) {
      throw new UncheckedIOException(unreadable);
    }
  }

  /** Runs the handler if this node is the job's home, and forwards the request otherwise. */
  private CompletableFuture<ApiResponse> atHome(
      ApiRequest request, String text, Function<JobView, CompletableFuture<ApiResponse>> answer) {
    TaskSelection id = TaskSelection.parse(text);
    if (!everywhere.isSelf(id.job().home())) {
      return everywhere.pass(id.job().home(), request, Duration.ZERO);
    }
    return reader
        .find(id.job(), id.first())
        .thenCompose(
            found ->
                answer.apply(
                    found.orElseThrow(
                        () ->
                            ApiException.notFound(
                                "no such job: " + text, "run 'mosq listall' to see job IDs"))));
  }

  /** Forwards the request to the task's current or last host. */
  private CompletableFuture<ApiResponse> ofHost(Api api, ApiRequest request, JobView job) {
    if (job.host() == null) {
      throw ApiException.refused(
          job.id() + " is not on any node (state: " + job.state() + ")",
          "try again when the job is running");
    }
    ApiRequest there =
        new ApiRequest(
            "GET",
            List.of("local", job.id(), request.path().getLast()),
            request.query(),
            request.user(),
            null,
            new byte[0]);
    NodeName host = NodeName.of(job.host());
    return everywhere.isSelf(host)
        ? api.handle(there)
        : everywhere.pass(host, there, Duration.ZERO);
  }

  /** Serves result files from the submit directory. Listings omit files that predate the job. */
  private ApiResponse broughtHome(ApiRequest request, JobView job) {
    List<String> patterns = job.out() == null ? List.of() : job.out();
    return answer(
        request,
        new MatchingFiles(users, job.user(), Path.of(job.cwd()), patterns),
        job.submitted());
  }

  private CompletableFuture<ApiResponse> guestFiles(ApiRequest request, List<String> id) {
    return asking
        .scheduler(view -> view.guest(ProcessId.parse(id.getFirst())).map(this::files))
        .thenApplyAsync(found -> answer(request, found, Instant.EPOCH), blocking);
  }

  private MatchingFiles files(GuestView guest) {
    boolean alone = guest.spec().staging() != null;
    return new MatchingFiles(
        users,
        guest.spec().user(),
        guest.workDirectory(guests),
        alone ? guest.spec().staging().out() : List.of());
  }

  /** Treats a guest that has just left as having no files. */
  private static ApiResponse answer(
      ApiRequest request, Optional<MatchingFiles> files, Instant since) {
    MatchingFiles none = new MatchingFiles(Users.ONE, null, Path.of("/"), List.of());
    return answer(request, files.orElse(none), since);
  }

  private static ApiResponse answer(ApiRequest request, MatchingFiles files, Instant since) {
    if (request.path().getLast().equals("file")) {
      String name = request.text("name").orElse("");
      long offset = request.number("offset", 0, 0, Long.MAX_VALUE);
      int most = (int) request.number("limit", PART_MOST, 1, PART_MOST);
      return ApiResponse.ok(
          files
              .part(name, offset, most)
              .orElseThrow(
                  () ->
                      ApiException.notFound(
                          "the job has no output file '" + name + "'",
                          "only files that match the job's --out patterns are available")));
    }
    List<MatchingFiles.Named> found = files.since(since);
    int older = found.size() - FILES_MOST;
    return ApiResponse.ok(
        new Page<>(
            found.stream().limit(FILES_MOST).toList(),
            null,
            null,
            older > 0
                ? List.of(
                    older
                        + (older == 1 ? " older file is not shown" : " older files are not shown"))
                : null));
  }
}
