package dev.mosey.node.gateway.jobs;

import static dev.mosey.policy.right.Permission.AUTHENTICATED;
import static dev.mosey.policy.right.Permission.OWNER;

import com.fasterxml.jackson.annotation.JsonInclude;
import dev.mosey.node.home.output.FinishedResults;
import dev.mosey.node.host.GuestDirectories;
import dev.mosey.node.query.ActorQueries;
import dev.mosey.node.query.ClusterQueries;
import dev.mosey.node.query.JobReader;
import dev.mosey.node.query.NodeBlobs;
import dev.mosey.node.query.TaskSelection;
import dev.mosey.node.query.TaskUsageHistories;
import dev.mosey.node.route.Api;
import dev.mosey.node.route.ApiException;
import dev.mosey.node.route.ApiRequest;
import dev.mosey.node.route.ApiResponse;
import dev.mosey.node.route.Route;
import dev.mosey.node.route.Schema;
import dev.mosey.node.route.Transfer;
import dev.mosey.node.user.Users;
import dev.mosey.policy.host.GuestView;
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
public final class ProcessApi {
  /** The number of file entries that fit into one response between nodes. */
  private static final int FILES_MAX = 200;

  private static final int CHUNK_BYTES_MAX = 32 * 1024;
  private static final Set<State> ON_HOST_STATES =
      EnumSet.of(State.RUNNING, State.FROZEN, State.MOVING);
  private static final String[] CHUNK_PARAMETERS = {"name", "offset", "limit"};

  /**
   * The parameter with the hash of the last delivered results image. Only files that finished since
   * then are returned.
   */
  private static final String AFTER_PARAMETER = "after";

  /** The number of images for which the cumulative set of delivered files is remembered. */
  private static final int DELIVERED_IMAGES_MAX = 1_000;

  private static final Schema FILES_RESPONSE =
      new Schema(
          """
          {"description": "The job's output files (out), newest first, at most 200. Lists the \
          files on the host while the job runs, and afterwards those copied to the home node.",
           "type": "object",
           "properties": {
             "items": {
               "type": "array",
               "items": {
                 "type": "object",
                 "properties": {
                   "name": {"type": "string"},
                   "bytes": {"type": "integer"},
                   "modified": {"type": "string", "format": "date-time"}},
                 "required": ["name", "bytes", "modified"]}},
             "notes": {"type": "array", "items": {"type": "string"}}},
           "required": ["items"]}
          """);

  private static final Schema FINISHED_RESPONSE =
      new Schema(
          """
          {"description": "The output files that a running job has completed so far.",
           "type": "object",
           "properties": {
             "host": {"description": "Node that stores the files", "type": "string"},
             "files": {
               "description": "Archive of the files, to download with GET \
          /mosey/v1/blobs/SHA256?home=HOST&bytes=N; absent if no file is complete",
               "type": "object",
               "properties": {"sha256": {"type": "string"}, "bytes": {"type": "integer"}}}}}
          """);

  private static final Schema USAGE_RESPONSE =
      new Schema(
          """
          {"description": "The resource usage of a task over time and across migrations, oldest \
          sample first. The sampling interval grows as the task runs longer.",
           "type": "object",
           "properties": {
             "at": {
               "description": "Unix time in seconds",
               "type": "array",
               "items": {"type": "integer"}},
             "cpu_seconds": {
               "description": "Cumulative CPU time",
               "type": "array",
               "items": {"type": "number"}},
             "rss_bytes": {
               "description": "Resident memory",
               "type": "array",
               "items": {"type": "integer"}}},
           "required": ["at", "cpu_seconds", "rss_bytes"]}
          """);

  private static final Schema PROSPECTS_RESPONSE =
      new Schema(
          """
          {"description": "The balancer's estimate of the gain and cost of migrating a running \
          task to each other node. Nodes that are not open, or for which too little is known, are \
          omitted.",
           "type": "object",
           "properties": {
             "items": {
               "type": "array",
               "items": {
                 "type": "object",
                 "properties": {
                   "node": {"type": "string"},
                   "gain_seconds": {
                     "description": "Remaining run time saved; 0 or less if the task would not \
          finish sooner on that node",
                     "type": "number"},
                   "cost_seconds": {
                     "description": "Expected downtime of the task, plus the delay to other tasks",
                     "type": "number"}},
                 "required": ["node", "gain_seconds", "cost_seconds"]}}},
           "required": ["items"]}
          """);

  private final ActorQueries queries;
  private final JobReader reader;
  private final ClusterQueries clusterQueries;
  private final TaskUsageHistories usage;
  private final Path guestsDirectory;
  private final Users users;
  private final NodeBlobs blobs;
  private final Executor blockingExecutor;
  private final Map<String, Set<MatchingFiles.FileEntry>> deliveredByImage =
      Collections.synchronizedMap(
          new LinkedHashMap<>() {
            private static final long serialVersionUID = 1L;

            @Override
            protected boolean removeEldestEntry(
                Map.Entry<String, Set<MatchingFiles.FileEntry>> eldest) {
              return size() > DELIVERED_IMAGES_MAX;
            }
          });

  /**
   * Creates the API without registering its routes.
   *
   * @param guestsDirectory the parent of the directories of this node's guests
   * @param users reads files with a user's permissions
   */
  public ProcessApi(
      ActorQueries queries,
      JobReader reader,
      ClusterQueries clusterQueries,
      TaskUsageHistories usage,
      Path guestsDirectory,
      Users users,
      NodeBlobs blobs,
      Executor blockingExecutor) {
    this.queries = queries;
    this.reader = reader;
    this.clusterQueries = clusterQueries;
    this.usage = usage;
    this.guestsDirectory = guestsDirectory;
    this.users = users;
    this.blobs = blobs;
    this.blockingExecutor = blockingExecutor;
  }

  public void register(Api api) {
    api.add(
        Route.get(
                "jobs/{id}/files",
                OWNER,
                (request, captures) -> serveFiles(api, request, captures.getFirst()))
            .response(FILES_RESPONSE));
    api.add(
        Route.get(
                "jobs/{id}/file",
                OWNER,
                (request, captures) -> serveFiles(api, request, captures.getFirst()))
            .query(CHUNK_PARAMETERS)
            .transfer(Transfer.RAW_OUTPUT));
    api.add(
        Route.get(
                "jobs/{id}/finished",
                OWNER,
                (request, captures) -> serveFinishedResults(api, request, captures.getFirst()))
            .query(AFTER_PARAMETER)
            .response(FINISHED_RESPONSE));
    api.add(
        Route.localGet(
                "local/{id}/finished",
                (request, captures) ->
                    serveLocalResults(
                        ProcessId.parse(captures.getFirst()),
                        request.text(AFTER_PARAMETER).orElse("")))
            .query(AFTER_PARAMETER));
    api.add(
        Route.get(
                "jobs/{id}/usage",
                AUTHENTICATED,
                (request, captures) -> routeToHome(request, captures.getFirst(), this::serveUsage))
            .response(USAGE_RESPONSE));
    api.add(
        Route.get(
                "processes/{id}/prospects",
                AUTHENTICATED,
                (request, captures) ->
                    routeToHome(
                        request,
                        captures.getFirst(),
                        task ->
                            task.host() == null
                                ? CompletableFuture.completedFuture(
                                    ApiResponse.ok(Page.of(List.of())))
                                : forwardToHost(api, request, task)))
            .response(PROSPECTS_RESPONSE));
    api.add(Route.localGet("local/{id}/files", this::serveGuestFiles));
    api.add(Route.localGet("local/{id}/file", this::serveGuestFiles));
    api.add(
        Route.localGet(
            "local/{id}/prospects",
            (request, captures) ->
                queries
                    .queryScheduler(
                        view -> view.estimateMoves(ProcessId.parse(captures.getFirst())))
                    .thenApply(estimates -> ApiResponse.ok(Page.of(estimates)))));
  }

  private CompletableFuture<ApiResponse> serveUsage(JobView job) {
    return CompletableFuture.completedFuture(ApiResponse.ok(usage.historyOf(job)));
  }

  private CompletableFuture<ApiResponse> serveFiles(Api api, ApiRequest request, String id) {
    return routeToHome(
        request,
        id,
        job ->
            job.host() != null && ON_HOST_STATES.contains(State.of(job.state()))
                ? forwardToHost(api, request, job)
                : CompletableFuture.supplyAsync(
                    () -> serveFromSubmitDirectory(request, job), blockingExecutor));
  }

  /**
   * The finished result files of a running program.
   *
   * @param host the node that has the image; absent if the program is not running
   * @param files the image; absent if no file is finished
   */
  @JsonInclude(JsonInclude.Include.NON_EMPTY)
  public record FinishedImage(String host, Blob files) {
    private static final FinishedImage NONE = new FinishedImage(null, null);

    public Optional<FinishedResults.ResultImage> toResults() {
      return files == null
          ? Optional.empty()
          : Optional.of(new FinishedResults.ResultImage(NodeName.of(host), files));
    }
  }

  private CompletableFuture<ApiResponse> serveFinishedResults(
      Api api, ApiRequest request, String id) {
    return routeToHome(
        request,
        id,
        job ->
            job.host() != null && ON_HOST_STATES.contains(State.of(job.state()))
                ? forwardToHost(api, request, job)
                : CompletableFuture.completedFuture(ApiResponse.ok(FinishedImage.NONE)));
  }

  private CompletableFuture<ApiResponse> serveLocalResults(ProcessId id, String previousImage) {
    return queries
        .queryScheduler(view -> view.guest(id).map(this::resultFilesOf))
        .thenApplyAsync(
            resultFiles ->
                ApiResponse.ok(
                    new FinishedImage(
                        clusterQueries.self().value(),
                        resultFiles
                            .map(files -> archiveFinishedFiles(files, previousImage))
                            .orElse(null))),
            blockingExecutor);
  }

  private Blob archiveFinishedFiles(MatchingFiles files, String previousImage) {
    String user = files.user();
    try {
      Set<MatchingFiles.FileEntry> deliveredFiles =
          deliveredByImage.getOrDefault(previousImage, Set.of());
      Set<MatchingFiles.FileEntry> finishedFiles =
          FinishedFiles.find(files, deliveredFiles, Instant.now());
      if (finishedFiles.isEmpty()) {
        return null;
      }
      Map<String, Path> pathsByName = new TreeMap<>();
      finishedFiles.forEach(
          entry -> pathsByName.put(entry.name(), files.directory().resolve(entry.name())));
      InputStream archive =
          users.callAs(user, () -> DirectoryImage.pack(pathsByName, blobs.directoryLimits()));
      try (InputStream image = users.wrapInput(user, archive)) {
        Blob blob = blobs.store().put(image);
        Set<MatchingFiles.FileEntry> allDeliveredFiles = new HashSet<>(deliveredFiles);
        allDeliveredFiles.addAll(finishedFiles);
        deliveredByImage.put(blob.sha256(), allDeliveredFiles);
        return blob;
      }
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /** Runs the handler if this node is the job's home, and forwards the request otherwise. */
  private CompletableFuture<ApiResponse> routeToHome(
      ApiRequest request,
      String idText,
      Function<JobView, CompletableFuture<ApiResponse>> handler) {
    TaskSelection id = TaskSelection.parse(idText);
    if (!clusterQueries.isSelf(id.job().home())) {
      return clusterQueries.forward(id.job().home(), request, Duration.ZERO);
    }
    return reader
        .find(id.job(), id.first())
        .thenCompose(job ->
            handler.apply(
                job.orElseThrow(() ->
                    ApiException.notFound(
                        "no such job: " + idText, "run 'mosq listall' to see job IDs"))));
  }

  /** Forwards the request to the task's current or last host. */
  private CompletableFuture<ApiResponse> forwardToHost(Api api, ApiRequest request, JobView job) {
    if (job.host() == null) {
      throw ApiException.refused(
          job.id() + " is not on any node (state: " + job.state() + ")",
          "try again when the job is running");
    }
    ApiRequest hostRequest =
        new ApiRequest(
            "GET",
            List.of("local", job.id(), request.path().getLast()),
            request.query(),
            request.user(),
            null,
            new byte[0]);
    NodeName host = NodeName.of(job.host());
    return clusterQueries.isSelf(host)
        ? api.handle(hostRequest)
        : clusterQueries.forward(host, hostRequest, Duration.ZERO);
  }

  /** Serves result files from the submit directory. Listings omit files that predate the job. */
  private ApiResponse serveFromSubmitDirectory(ApiRequest request, JobView job) {
    List<String> patterns = job.out() == null ? List.of() : job.out();
    return filesResponse(
        request,
        new MatchingFiles(users, job.user(), Path.of(job.cwd()), patterns),
        job.submitted());
  }

  private CompletableFuture<ApiResponse> serveGuestFiles(
      ApiRequest request, List<String> captures) {
    return queries
        .queryScheduler(
            view -> view.guest(ProcessId.parse(captures.getFirst())).map(this::resultFilesOf))
        .thenApplyAsync(
            resultFiles -> filesResponse(request, resultFiles, Instant.EPOCH), blockingExecutor);
  }

  private MatchingFiles resultFilesOf(GuestView guest) {
    boolean isStaged = guest.spec().staging() != null;
    return new MatchingFiles(
        users,
        guest.spec().user(),
        GuestDirectories.stagedFiles(guestsDirectory, guest),
        isStaged ? guest.spec().staging().out() : List.of());
  }

  /** Treats a guest that has just left as having no files. */
  private static ApiResponse filesResponse(
      ApiRequest request, Optional<MatchingFiles> files, Instant since) {
    MatchingFiles noFiles = new MatchingFiles(Users.SINGLE_USER, null, Path.of("/"), List.of());
    return filesResponse(request, files.orElse(noFiles), since);
  }

  private static ApiResponse filesResponse(ApiRequest request, MatchingFiles files, Instant since) {
    if (request.path().getLast().equals("file")) {
      String name = request.text("name").orElse("");
      long offset = request.number("offset", 0, 0, Long.MAX_VALUE);
      int maxBytes = (int) request.number("limit", CHUNK_BYTES_MAX, 1, CHUNK_BYTES_MAX);
      return ApiResponse.ok(
          files
              .readChunk(name, offset, maxBytes)
              .orElseThrow(() ->
                  ApiException.notFound(
                      "the job has no output file '" + name + "'",
                      "only files that match the job's --out patterns are available")));
    }
    List<MatchingFiles.FileEntry> entries = files.modifiedSince(since);
    int omittedCount = entries.size() - FILES_MAX;
    return ApiResponse.ok(
        new Page<>(
            entries.stream().limit(FILES_MAX).toList(),
            null,
            null,
            omittedCount > 0
                ? List.of(
                    omittedCount
                        + (omittedCount == 1
                            ? " older file is not shown"
                            : " older files are not shown"))
                : null));
  }
}
