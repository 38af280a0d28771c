package dev.mosey.node.gateway;

import com.fasterxml.jackson.databind.node.ObjectNode;
import dev.mosey.node.cluster.MembershipView;
import dev.mosey.policy.files.DirectoryRules;
import dev.mosey.policy.home.BooksCommand;
import dev.mosey.policy.home.BooksReply;
import dev.mosey.policy.place.HomeSelector;
import dev.mosey.policy.tune.Tunes;
import dev.mosey.protocol.api.SubmitRequest;
import dev.mosey.protocol.id.JobId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.image.DirectoryImage;
import dev.mosey.protocol.job.Blob;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.Resources;
import dev.mosey.protocol.json.Json;
import java.io.BufferedInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.TreeMap;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.Supplier;
import java.util.stream.Stream;

/**
 * Handles job submission. Large parts go into this node's blob store, and the specification then
 * goes to the home, which is this node unless the request names another. A node that is not a home
 * redirects the client to one. The home fetches the blobs before it writes to its journal, so an
 * acknowledged job is entirely on the home's disk.
 */
final class SubmitApi {
  /** A job specification forwarded to its home. The node {@code from} has the job's blobs. */
  record Forwarded(NodeName from, JobSpec spec, boolean held) {}

  /** An internal parameter that clients cannot set. See {@link #withLines}. */
  private static final String LINES = "lines";

  /**
   * A specification is embedded in job records, messages and lists. This limit applies after its
   * large parts have become blobs.
   */
  private static final int SPEC_BYTES_MOST = 256 * 1024;

  private static final Resources ONE_CORE = Resources.of(Map.of(Resources.CORES, 1.0));

  private final NodeName self;
  private final boolean keepsBooks;
  private final SubmitRules rules;
  private final Supplier<CompletableFuture<Tunes>> tunes;
  private final Gateway.Blobs blobs;
  private final JobsApi jobs;
  private final JobNumbers numbers;
  private final ClusterQueries everywhere;
  private final NodesApi nodes;
  private final SubmitDirectoryCheck directories;
  private final InstantSource clock;
  private final Executor blocking;

  SubmitApi(
      NodeName self,
      boolean keepsBooks,
      SubmitRules rules,
      Supplier<CompletableFuture<Tunes>> tunes,
      Gateway.Blobs blobs,
      JobsApi jobs,
      JobNumbers numbers,
      ClusterQueries everywhere,
      NodesApi nodes,
      SubmitDirectoryCheck directories,
      InstantSource clock,
      Executor blocking) {
    this.self = self;
    this.keepsBooks = keepsBooks;
    this.rules = rules;
    this.tunes = tunes;
    this.blobs = blobs;
    this.jobs = jobs;
    this.numbers = numbers;
    this.everywhere = everywhere;
    this.nodes = nodes;
    this.directories = directories;
    this.clock = clock;
    this.blocking = blocking;
  }

  void register(Api api) {
    api.on("POST", "jobs", (request, none) -> submit(request), "home", "dry_run")
        .on("POST", "local/jobs", (request, none) -> forwarded(request));
  }

  private CompletableFuture<ApiResponse> submit(ApiRequest request) {
    SubmitRequest wanted = request.json(SubmitRequest.class);
    return numbers
        .dependencies(request, dependencies(wanted))
        .map(named -> named.thenCompose(this::submit))
        .orElseGet(() -> submit(request, wanted));
  }

  private static List<String> dependencies(SubmitRequest wanted) {
    return Stream.of(
            wanted.after(),
            wanted.afterAny(),
            wanted.afterEach() == null ? null : List.of(wanted.afterEach()))
        .flatMap(ids -> ids == null ? Stream.empty() : ids.stream())
        .filter(Objects::nonNull)
        .toList();
  }

  private CompletableFuture<ApiResponse> submit(ApiRequest request, SubmitRequest wanted) {
    return tunes
        .get()
        .thenApplyAsync(
            now ->
                directories.apply(
                    wanted, specify(wanted, request, rules.with(now)), now.partners()),
            blocking)
        .thenCompose(
            checked ->
                send(request, wanted, checked.spec())
                    .thenApply(answer -> withWarning(answer, checked.warning())));
  }

  private static ApiResponse withWarning(ApiResponse answer, String warning) {
    if (warning == null || answer.status() >= 300) {
      return answer;
    }
    ObjectNode body = Json.parse(answer.body(), ObjectNode.class).put("warning", warning);
    return new ApiResponse(answer.status(), Json.bytes(body));
  }

  private JobSpec specify(SubmitRequest wanted, ApiRequest request, SubmitRules now) {
    boolean dry = request.flag("dry_run");
    CommandArguments.check(wanted);
    JobSpec checked = now.specify(wanted, null, null, request.user(), clock.instant());
    checked.after().forEach(after -> checkHome(after.job()));
    checkFiles(wanted.in());
    Blob env =
        dry || wanted.env() == null ? null : blobs.here().put(Json.bytes(checked(wanted.env())));
    Blob entries =
        dry || wanted.listed() < 0
            ? request.text(LINES).map(SubmitApi::kept).orElse(null)
            : blobs
                .here()
                .put(Json.bytes(wanted.commands() == null ? wanted.entries() : wanted.commands()));
    SubmitRequest kept = dry ? wanted : shortened(wanted);
    JobSpec spec = now.specify(kept, env, entries, request.user(), clock.instant());
    if (request.body().length > SPEC_BYTES_MOST && Json.bytes(spec).length > SPEC_BYTES_MOST) {
      throw ApiException.refused(
          "the job specification exceeds the limit of " + SPEC_BYTES_MOST + " bytes",
          "list fewer nodes and patterns, and put long values in a file");
    }
    return spec;
  }

  /** Replaces a long command with a wrapper script that is stored as a blob. */
  private SubmitRequest shortened(SubmitRequest wanted) {
    Optional<String> script = CommandArguments.script(wanted);
    if (script.isEmpty()) {
      return wanted;
    }
    Blob kept = blobs.here().put(script.get().getBytes(StandardCharsets.UTF_8));
    ObjectNode same = Json.MAPPER.valueToTree(wanted);
    same.set("command", Json.MAPPER.valueToTree(CommandArguments.besideScript(wanted.command())));
    same.set("script", Json.MAPPER.valueToTree(kept));
    return Json.parse(Json.bytes(same), SubmitRequest.class);
  }

  /** Returns a copy of the request that references a task list already in the blob store. */
  static ApiRequest withLines(ApiRequest request, Blob lines) {
    return request.with(LINES, lines.sha256() + " " + lines.bytes());
  }

  private static Blob kept(String lines) {
    String[] words = lines.split(" ");
    return new Blob(words[0], Long.parseLong(words[1]));
  }

  /** Rejects input files that no host could unpack, because the job would stay pending forever. */
  private void checkFiles(Blob in) {
    if (in == null || !blobs.has(in)) {
      return;
    }
    Path file = blobs.here().path(in.sha256());
    try (InputStream bytes = new BufferedInputStream(Files.newInputStream(file))) {
      DirectoryImage.check(bytes, blobs.files());
    } catch (IOException refused) {
      throw ApiException.refused(
          "cannot accept the job's input files: " + refused.getMessage(),
          "the limits are files-max and bytes-max in mosd.processes.checkpoint");
    }
  }

  /**
   * Rejects a dependency on an unknown home, which could never be satisfied. An unreachable home is
   * accepted, because it may return.
   */
  private void checkHome(JobId job) {
    if (everywhere.nodes().stream().noneMatch(node -> node.name().equals(job.home()))) {
      throw ApiException.refused(
          "invalid dependency " + job + ": no such node: " + job.home(),
          "run 'mosctl status' to list the nodes");
    }
  }

  private static Map<String, String> checked(Map<String, String> env) {
    env.forEach(
        (name, value) -> {
          if (name.isEmpty()
              || name.indexOf('=') >= 0
              || name.indexOf('\0') >= 0
              || value == null
              || value.indexOf('\0') >= 0) {
            throw ApiException.refused(
                "invalid name or value for environment variable '" + name + "'", null);
          }
        });
    return new TreeMap<>(env);
  }

  private CompletableFuture<ApiResponse> send(
      ApiRequest request, SubmitRequest wanted, JobSpec spec) {
    if (request.flag("dry_run")) {
      return nodes.wouldGo(spec).thenApply(ApiResponse::ok);
    }
    for (Blob blob : blobsOf(spec)) {
      if (!blobs.has(blob)) {
        throw ApiException.refused(
            "blob " + blob.sha256().substring(0, 12) + "... has not been uploaded to this node",
            "upload it to the same node with PUT /mosey/v1/blobs first");
      }
    }
    NodeName home = request.text("home").map(NodeName::of).orElse(self);
    boolean held = Boolean.TRUE.equals(wanted.hold());
    if (home.equals(self)) {
      return take(request.key(), spec, held, false);
    }
    ApiRequest onward =
        new ApiRequest(
            "POST",
            List.of("local", "jobs"),
            Map.of(),
            request.user(),
            request.key(),
            Json.bytes(new Forwarded(self, spec, held)));
    return everywhere.pass(home, onward, Duration.ZERO);
  }

  private CompletableFuture<ApiResponse> forwarded(ApiRequest request) {
    Forwarded forwarded = Json.parse(request.body(), Forwarded.class);
    List<CompletableFuture<?>> fetches = new ArrayList<>();
    for (Blob blob : blobsOf(forwarded.spec())) {
      if (!blobs.has(blob)) {
        fetches.add(blobs.fetcher().fetch(forwarded.from(), blob).toCompletableFuture());
      }
    }
    return CompletableFuture.allOf(fetches.toArray(CompletableFuture[]::new))
        .thenCompose(all -> take(request.key(), forwarded.spec(), forwarded.held(), true));
  }

  private CompletableFuture<ApiResponse> take(
      String key, JobSpec spec, boolean held, boolean forAnother) {
    if (!keepsBooks) {
      return CompletableFuture.completedFuture(ApiResponse.elsewhere(home(key)));
    }
    return jobs.askHome(new BooksCommand.Submit(key, spec, held))
        .thenCompose(
            reply -> {
              BooksReply.Accepted accepted = accepted(reply);
              if (forAnother && leavesFiles(spec)) {
                String note =
                    "the job's home node is " + self + ", so its output files are written there";
                Optional<String> notes =
                    joined(Optional.of(note), DirectoryRules.confinement(spec));
                return CompletableFuture.completedFuture(answer(accepted, notes.orElseThrow()));
              }
              return note(spec).thenApply(note -> answer(accepted, note.orElse(null)));
            });
  }

  /**
   * Chooses a home when this node is not one. The client is redirected instead of the job being
   * forwarded, so the client knows the home before the job can exist there. Every retry then goes
   * to the same home, and no second home accepts the job if that home or this node fails in
   * between.
   */
  private NodeName home(String key) {
    List<NodeName> homes =
        everywhere.nodes().stream()
            .filter(node -> node.reachable() && node.keepsBooks())
            .map(MembershipView.Node::name)
            .toList();
    return HomeSelector.of(homes, key == null ? UUID.randomUUID().toString() : key)
        .orElseThrow(
            () ->
                ApiException.refused(
                    "node " + self + " does not store jobs, and no node that does is reachable",
                    "run 'mosctl status' to see which nodes are up, or 'qmd start' to start a node"
                        + " that stores jobs"));
  }

  private static boolean leavesFiles(JobSpec spec) {
    boolean brings = spec.staging() != null && !spec.staging().out().isEmpty();
    return spec.stdoutFile() != null || spec.stderrFile() != null || brings;
  }

  /**
   * Returns a placement note for the submitter. The scheduler is queried only for jobs with node or
   * resource constraints.
   */
  private CompletableFuture<Optional<String>> note(JobSpec spec) {
    boolean runsAnywhere =
        spec.on().isEmpty() && spec.excludedNodes().isEmpty() && spec.resources().equals(ONE_CORE);
    return runsAnywhere
        ? CompletableFuture.completedFuture(Optional.empty())
        : nodes
            .hopeless(spec)
            .thenApply(why -> why.map(text -> "no node can currently run this job: " + text))
            .exceptionally(busy -> Optional.empty()) // The job has been accepted regardless.
            .thenApply(hopeless -> joined(hopeless, DirectoryRules.confinement(spec)));
  }

  private static Optional<String> joined(Optional<String> first, Optional<String> second) {
    return Stream.concat(first.stream(), second.stream()).reduce((a, b) -> a + "; " + b);
  }

  private static ApiResponse answer(BooksReply.Accepted accepted, String note) {
    return ApiResponse.created(
        new Accepted(
            accepted.id().toString(),
            accepted.id().home().value(),
            accepted.repeated() ? true : null,
            note));
  }

  private static BooksReply.Accepted accepted(BooksReply reply) {
    return switch (reply) {
      case BooksReply.Accepted accepted -> accepted;
      case BooksReply.Refused refused -> throw JobsApi.refusal(refused);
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
  private record Accepted(String id, String home, Boolean repeated, String note) {}

  private static List<Blob> blobsOf(JobSpec spec) {
    List<Blob> named = new ArrayList<>(spec.blobs());
    if (spec.entries() != null) {
      named.add(spec.entries());
    }
    return named;
  }
}
