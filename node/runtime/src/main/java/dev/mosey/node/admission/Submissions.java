package dev.mosey.node.admission;

import dev.mosey.node.cluster.MembershipView;
import dev.mosey.node.handover.Handover;
import dev.mosey.node.handover.service.Transfers;
import dev.mosey.node.query.ActorQueries;
import dev.mosey.node.query.ClusterQueries;
import dev.mosey.node.query.JobFinder;
import dev.mosey.node.query.JobNumbers;
import dev.mosey.node.query.NodeBlobs;
import dev.mosey.node.route.Api;
import dev.mosey.node.route.ApiException;
import dev.mosey.node.route.ApiRequest;
import dev.mosey.node.route.ApiResponse;
import dev.mosey.node.route.Route;
import dev.mosey.policy.files.CopyLayout;
import dev.mosey.policy.files.DirectoryRules;
import dev.mosey.policy.home.message.BooksCommand;
import dev.mosey.policy.home.message.BooksReply;
import dev.mosey.policy.place.HomeSelector;
import dev.mosey.policy.reason.ExitReasons;
import dev.mosey.protocol.api.JobView;
import dev.mosey.protocol.api.SubmitRequest;
import dev.mosey.protocol.id.JobNumber;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.Blob;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.Resources;
import dev.mosey.protocol.job.TaskNumber;
import dev.mosey.protocol.json.Json;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.Function;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Admits a new job and sends it to its home, which is this node unless the request names another. A
 * node that is not a home redirects the client to one. The home fetches the blobs before it writes
 * to its journal, so an acknowledged job is entirely on the home's disk.
 */
public final class Submissions {
  /** A job specification forwarded to its home. The node {@code from} has the job's blobs. */
  record ForwardedJob(NodeName from, JobSpec spec, boolean held) {}

  private static final Resources ONE_CORE = Resources.of(Map.of(Resources.CORES, 1.0));

  private final ActorQueries queries;
  private final NodeName self;
  private final boolean isHome;
  private final SpecBuilder specs;
  private final Admission admission;
  private final HandoverSubmissions handovers;
  private final NodeBlobs blobs;
  private final JobFinder jobs;
  private final JobNumbers numbers;
  private final ClusterQueries clusterQueries;

  private final NestedSubmissions nestedSubmissions;

  public Submissions(
      ActorQueries queries,
      boolean isHome,
      SpecBuilder specs,
      Admission admission,
      HandoverSubmissions handovers,
      NodeBlobs blobs,
      JobFinder jobs,
      JobNumbers numbers,
      ClusterQueries clusterQueries,
      Executor blockingExecutor) {
    this.queries = queries;

    this.self = clusterQueries.self();
    this.isHome = isHome;
    this.specs = specs;
    this.admission = admission;
    this.handovers = handovers;
    this.blobs = blobs;
    this.jobs = jobs;
    this.numbers = numbers;
    this.clusterQueries = clusterQueries;

    this.nestedSubmissions = new NestedSubmissions(clusterQueries, blobs, blockingExecutor);
  }

  /** Adds the routes that other nodes call. */
  public void register(Api api) {
    api.add(Route.localPost("local/jobs", (request, captures) -> onForwardedJob(request)));
    admission.register(api);
    nestedSubmissions.register(api, this::submit);
  }

  public CompletableFuture<ApiResponse> submit(ApiRequest request) {
    Optional<CompletableFuture<ApiResponse>> resumed =
        request.text(Transfers.PARAMETER).flatMap(_ -> handovers.resume(request));
    if (resumed.isPresent()) {
      return resumed.get();
    }
    SubmitRequest submission = request.parseBody(SubmitRequest.class);
    if (submission.filesHome() != null && !submission.filesHome().equals(self.value())) {
      return nestedSubmissions.forward(request, submission, SpecBuilder.storedTaskList(request));
    }
    return numbers
        .resolveDependencies(request, dependencies(submission))
        .map(resolvedRequest -> resolvedRequest.thenCompose(this::submit))
        .orElseGet(() -> submit(request, submission));
  }

  static List<String> dependencies(SubmitRequest submission) {
    return Stream.of(
            submission.after(),
            submission.afterAny(),
            submission.afterNotOk(),
            submission.afterStart(),
            submission.afterEach() == null ? null : List.of(submission.afterEach()))
        .flatMap(ids -> ids == null ? Stream.empty() : ids.stream())
        .filter(Objects::nonNull)
        .toList();
  }

  private CompletableFuture<ApiResponse> submit(ApiRequest request, SubmitRequest submission) {
    return admission
        .admit(tunes ->
            Draft.submitted(
                request.text("home").map(NodeName::of).orElse(self),
                submission,
                specs.build(submission, request, tunes),
                request.flag("dry_run")))
        .thenCompose(draft -> sendToHome(request, draft));
  }

  private CompletableFuture<ApiResponse> withWarnings(ApiResponse response, Draft draft) {
    return timeLimitNotice(draft.request(), response)
        .thenApply(notice -> {
          notice.ifPresent(draft::warn);
          return draft.withWarnings(response);
        });
  }

  /** Reports that the home has limited a job that explicitly requested no time limit. */
  private CompletableFuture<Optional<String>> timeLimitNotice(
      SubmitRequest submission, ApiResponse response) {
    if (response.status() != 201 || !Objects.equals(submission.timeLimitSeconds(), 0.0)) {
      return CompletableFuture.completedFuture(Optional.empty());
    }
    return jobs.find(ProcessId.parse(Json.parse(response.body(), SubmitResponse.class).id()))
        .exceptionally(_ -> Optional.empty()) // The job has been accepted regardless.
        .thenApply(job ->
            job.map(JobView::timeLimitSeconds)
                .map(seconds ->
                    "the time limit is "
                        + ExitReasons.formatLimit(Math.round(seconds * 1000))
                        + ", the most that you may request (mosd.books.each-user.time)"));
  }

  private CompletableFuture<ApiResponse> sendToHome(ApiRequest request, Draft draft) {
    JobSpec spec = draft.spec();
    if (request.flag("dry_run")) {
      return PlacementPreview.describe(queries, spec, clusterQueries)
          .thenApply(ApiResponse::ok)
          .thenApply(draft::withWarnings)
          .thenCompose(response ->
              draft.handover() == null
                  ? CompletableFuture.completedFuture(response)
                  : handovers.withPreview(response, spec, draft.handover()));
    }
    for (Blob blob : blobsOf(spec)) {
      if (!blobs.has(blob)) {
        throw ApiException.refused(
            "blob " + blob.sha256().substring(0, 12) + "... has not been uploaded to this node",
            "upload it to the same node with PUT /mosey/v1/blobs first");
      }
    }
    Handover handover = draft.handover();
    NodeName home = handover == null ? draft.home() : handover.home();
    boolean held = Boolean.TRUE.equals(draft.request().hold());
    Function<JobSpec, CompletableFuture<ApiResponse>> send =
        job -> sendTo(home, request, job, held).thenCompose(reply -> withWarnings(reply, draft));
    return handover == null ? send.apply(spec) : handovers.submit(request, spec, handover, send);
  }

  private CompletableFuture<ApiResponse> sendTo(
      NodeName home, ApiRequest request, JobSpec spec, boolean held) {
    if (home.equals(self)) {
      return submitLocally(request.idempotencyKey(), spec, held, /* isForwarded= */ false);
    }

    ApiRequest homeRequest =
        new ApiRequest(
            "POST",
            List.of("local", "jobs"),
            Map.of(),
            request.user(),
            request.idempotencyKey(),
            Json.bytes(new ForwardedJob(self, spec, held)));
    return clusterQueries.forward(home, homeRequest, Duration.ZERO);
  }

  private CompletableFuture<ApiResponse> onForwardedJob(ApiRequest request) {
    ForwardedJob forwardedJob = Json.parse(request.body(), ForwardedJob.class);
    List<CompletableFuture<?>> fetches = new ArrayList<>();
    for (Blob blob : blobsOf(forwardedJob.spec())) {
      if (!blobs.has(blob)) {
        fetches.add(blobs.fetcher().fetch(forwardedJob.from(), blob).toCompletableFuture());
      }
    }
    return CompletableFuture.allOf(fetches.toArray(CompletableFuture[]::new))
        .thenCompose(_ -> admission.admit(_ -> Draft.forwarded(self, forwardedJob.spec())))
        .thenCompose(draft ->
            submitLocally(
                    request.idempotencyKey(),
                    draft.spec(),
                    forwardedJob.held(),
                    /* isForwarded= */ true)
                .thenApply(draft::withWarnings));
  }

  private CompletableFuture<ApiResponse> submitLocally(
      String idempotencyKey, JobSpec spec, boolean held, boolean isForwarded) {
    if (!isHome) {
      return CompletableFuture.completedFuture(ApiResponse.redirectTo(chooseHome(idempotencyKey)));
    }
    return numbers
        .assign(spec)
        .thenCompose(
            numberedSpec -> submitNumbered(idempotencyKey, numberedSpec, held, isForwarded));
  }

  private CompletableFuture<ApiResponse> submitNumbered(
      String idempotencyKey, JobSpec spec, boolean held, boolean isForwarded) {
    return queries
        .askHome(new BooksCommand.Submit(idempotencyKey, spec, held))
        .thenCompose(reply -> {
          BooksReply.Accepted accepted = requireAccepted(reply);
          if (isForwarded && writesOutputFiles(spec) && CopyLayout.viewOf(spec) == null) {
            String note =
                "the job's home node is " + self + ", so its output files are written there";
            Optional<String> notes =
                joinNotes(Optional.of(note), DirectoryRules.singleNodeNotice(spec));
            return acceptedResponse(accepted, spec, notes.orElseThrow());
          }
          return handovers
              .onAcceptedHere(spec.user())
              .thenCompose(_ -> placementNote(spec))
              .thenCompose(note -> acceptedResponse(accepted, spec, note.orElse(null)));
        });
  }

  /**
   * Chooses a home when this node is not one. The client is redirected instead of the job being
   * forwarded, so the client knows the home before the job can exist there. Every retry then goes
   * to the same home, and no second home accepts the job if that home or this node fails in
   * between.
   */
  private NodeName chooseHome(String idempotencyKey) {
    List<NodeName> homes =
        clusterQueries.nodes().stream()
            .filter(node -> node.reachable() && node.isHome())
            .map(MembershipView.Node::name)
            .toList();
    return HomeSelector.select(
            homes, idempotencyKey == null ? UUID.randomUUID().toString() : idempotencyKey)
        .orElseThrow(() ->
            ApiException.refused(
                "node " + self + " does not store jobs, and no node that does is reachable",
                "run 'mosctl status' to see which nodes are up, or 'qmd start' to start a node"
                    + " that stores jobs"));
  }

  private static boolean writesOutputFiles(JobSpec spec) {
    boolean stagesOut = spec.staging() != null && !spec.staging().out().isEmpty();
    return spec.stdoutFile() != null || spec.stderrFile() != null || stagesOut;
  }

  /**
   * Returns a placement note for the submitter. The scheduler is queried only for jobs with node or
   * resource constraints.
   */
  private CompletableFuture<Optional<String>> placementNote(JobSpec spec) {
    boolean runsAnywhere =
        spec.on().isEmpty()
            && spec.excludedNodes().isEmpty()
            && spec.resources().equals(ONE_CORE)
            && !spec.options().hasClientOptions()
            && !spec.options().isMultiNode();
    return runsAnywhere
        ? CompletableFuture.completedFuture(Optional.empty())
        : PlacementPreview.unschedulableReason(queries, spec)
            .thenApply(reason ->
                reason.map(text ->
                    "no node can currently run this job: "
                        + text
                        + PlacementPreview.describeUnreachable(spec, clusterQueries)))
            .exceptionally(failure -> Optional.empty()) // The job has been accepted regardless.
            .thenApply(warning -> joinNotes(warning, DirectoryRules.singleNodeNotice(spec)));
  }

  private static Optional<String> joinNotes(Optional<String> first, Optional<String> second) {
    return Stream.concat(first.stream(), second.stream()).reduce((a, b) -> a + "; " + b);
  }

  private CompletableFuture<ApiResponse> acceptedResponse(
      BooksReply.Accepted accepted, JobSpec spec, @Nullable String note) {
    ProcessId id = accepted.id().process(ProcessId.SINGLE);
    // A repeated submission keeps the number of the first.
    CompletableFuture<Long> lookup =
        accepted.isDuplicate()
            ? jobs.find(id).thenApply(job -> job.map(JobView::number).orElse(JobNumber.of(id)))
            : CompletableFuture.completedFuture(TaskNumber.of(id, spec));
    return lookup.thenApply(number ->
        ApiResponse.created(
            new SubmitResponse(
                id.toString(),
                id.home().value(),
                accepted.isDuplicate() ? true : null,
                note,
                number)));
  }

  private static BooksReply.Accepted requireAccepted(BooksReply reply) {
    return switch (reply) {
      case BooksReply.Accepted accepted -> accepted;
      case BooksReply.Refused refusal -> throw ApiException.of(refusal);
      case BooksReply.Done done ->
          throw new IllegalStateException("unexpected reply to a submission: " + done);
      case BooksReply.Placed placed ->
          throw new IllegalStateException("unexpected reply to a submission: " + placed);
    };
  }

  /**
   * The response to a submit.
   *
   * @param repeated true if the job was already accepted with the same idempotency key
   * @param note a remark for the submitter, or null
   */
  private record SubmitResponse(
      String id, String home, @Nullable Boolean repeated, @Nullable String note, long number) {}

  private static List<Blob> blobsOf(JobSpec spec) {
    List<Blob> jobBlobs = new ArrayList<>(spec.blobs());
    if (spec.entries() != null) {
      jobBlobs.add(spec.entries());
    }
    return jobBlobs;
  }
}
