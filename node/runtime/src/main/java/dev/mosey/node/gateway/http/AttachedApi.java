package dev.mosey.node.gateway.http;

import static dev.mosey.policy.right.Permission.OWNER;
import static dev.mosey.policy.right.Permission.SELF;

import dev.mosey.node.query.ActorQueries;
import dev.mosey.node.query.ProcessFollower;
import dev.mosey.node.route.Api;
import dev.mosey.node.route.ApiException;
import dev.mosey.node.route.ApiRequest;
import dev.mosey.node.route.ApiResponse;
import dev.mosey.node.route.Route;
import dev.mosey.node.route.Transfer;
import dev.mosey.node.stream.AttachedStreams;
import dev.mosey.node.stream.StreamException;
import dev.mosey.protocol.api.JobView;
import dev.mosey.protocol.attach.AttachFrame;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.Exit;
import dev.mosey.protocol.job.Reason;
import dev.mosey.protocol.json.Json;
import dev.mosey.protocol.option.TimeFactor;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Function;
import java.util.function.Supplier;
import org.apache.pekko.NotUsed;
import org.apache.pekko.actor.typed.ActorSystem;
import org.apache.pekko.http.javadsl.model.ContentTypes;
import org.apache.pekko.http.javadsl.model.HttpEntities;
import org.apache.pekko.http.javadsl.model.HttpRequest;
import org.apache.pekko.http.javadsl.model.HttpResponse;
import org.apache.pekko.stream.javadsl.Source;
import org.apache.pekko.stream.javadsl.StreamConverters;
import org.apache.pekko.util.ByteString;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Serves the streams of attached programs. {@code GET jobs/ID/attached?stdout=OFFSET&stderr=OFFSET}
 * returns the program's output followed by its exit. {@code POST jobs/ID/input} carries the
 * client's input and signals. Both are streams of {@link AttachFrame}s that last as long as the
 * program runs. A broken stream can be reopened through any node.
 */
public final class AttachedApi {
  private static final Logger LOG = LoggerFactory.getLogger(AttachedApi.class);

  /** A stream with neither data nor heartbeats for this long is considered broken. */
  private static final Duration IDLE_TIMEOUT = TimeFactor.scale(Duration.ofSeconds(60));

  /**
   * A home that does not reply within this time is treated as unreachable. The timeout is short
   * because attached programs without a client get a hangup after a few seconds.
   */
  private static final long HOME_TIMEOUT_MILLIS = TimeFactor.scale(2_000);

  /** How long a host waits for a program whose start order may still be in flight. */
  private static final long HOST_WAIT_MILLIS = 500;

  private static final String MAX_CONNECTIONS_KEY = "pekko.http.server.max-connections";

  private final ActorSystem<?> system;
  private final Api api;
  private final Function<ProcessId, CompletableFuture<Optional<JobView>>> jobLookup;
  private final AttachedStreams streams;
  private final Supplier<List<NodeName>> reachableNodes;
  private final ProcessFollower follower;
  private final int streamsMax;
  private final PortsApi ports;
  private final AtomicInteger openStreams = new AtomicInteger();
  private final Map<ProcessId, CompletableFuture<JobView>> placements = new ConcurrentHashMap<>();

  /**
   * Creates the API without registering its routes.
   *
   * @param jobLookup looks up a task at its home
   * @param reachableNodes supplies the currently reachable nodes, including this one
   */
  public AttachedApi(
      ActorQueries queries,
      Api api,
      Function<ProcessId, CompletableFuture<Optional<JobView>>> jobLookup,
      AttachedStreams streams,
      Supplier<List<NodeName>> reachableNodes) {
    this.jobLookup = jobLookup;
    this.reachableNodes = reachableNodes;
    this.system = queries.system();
    this.api = api;
    this.streams = streams;
    this.ports =
        new PortsApi(
            system,
            streams.ports(),
            id -> jobLookup.apply(id).thenApply(task -> task.orElseThrow(() -> noSuchJob(id))),
            openStreams);
    this.follower = new ProcessFollower(queries);
    this.streamsMax = system.settings().config().getInt(MAX_CONNECTIONS_KEY) / 4 * 3;
  }

  /** Registers routes that reject forwarded requests, because streams need a direct connection. */
  public void register() {
    ports.register(api, (request, captures) -> rejectIndirectRequest());
    api.add(
        Route.get("jobs/{id}/attached", OWNER, (request, captures) -> rejectIndirectRequest())
            .query("stdout", "stderr")
            .transfer(Transfer.ATTACHED_STREAM));
    api.add(
        Route.post("jobs/{id}/input", SELF, (request, captures) -> rejectIndirectRequest())
            .transfer(Transfer.ATTACHED_STREAM));
  }

  private static CompletableFuture<ApiResponse> rejectIndirectRequest() {
    throw ApiException.badRequest(
        "this route is a stream and must be requested directly over HTTP");
  }

  private static ProcessId parseId(String text) {
    try {
      return ProcessId.parse(text);
    } catch (IllegalArgumentException e) {
      throw ApiException.badRequest(e.getMessage());
    }
  }

  /** Serves a stream until the program exits or the client disconnects. */
  CompletionStage<HttpResponse> serve(HttpRequest request, ApiRequest apiRequest) {
    api.checkQuery(apiRequest);
    ProcessId id = parseId(apiRequest.path().get(1));
    if (openStreams.get() >= streamsMax) {
      throw ApiException.unavailable(
          "this node has reached its limit of " + streamsMax + " streams for attached jobs",
          "use another node, or raise "
              + MAX_CONNECTIONS_KEY
              + " (the limit is 75% of that setting)");
    }
    if (apiRequest.path().get(2).equals("ports")) {
      return ports.serve(request, apiRequest, id);
    }
    if (apiRequest.method().equals("GET")) {
      request.discardEntityBytes(system);
      long stdoutOffset = apiRequest.number("stdout", 0, -1, Long.MAX_VALUE);
      long stderrOffset = apiRequest.number("stderr", 0, -1, Long.MAX_VALUE);
      return fetchJob(id)
          .handle((task, failure) -> {
            if (failure != null && !isUnavailable(failure)) {
              throw failure instanceof CompletionException wrapper
                  ? wrapper
                  : new CompletionException(failure);
            }
            // A client that attaches for the first time (negative offset) may name any job, in
            // any state.
            if (task != null && (stdoutOffset < 0 || isRunning(task))) {
              checkAttached(task);
            }
            return serveOutput(id, stdoutOffset, stderrOffset);
          });
    }
    return serveInput(request, id);
  }

  private HttpResponse serveOutput(ProcessId id, long stdoutOffset, long stderrOffset) {
    Source<ByteString, NotUsed> source =
        StreamConverters.asOutputStream(IDLE_TIMEOUT)
            .mapMaterializedValue(out -> {
              Thread.ofVirtual()
                  .name("attached-output")
                  .start(() -> relayOutput(id, stdoutOffset, stderrOffset, out));
              return NotUsed.getInstance();
            });
    return HttpResponse.create()
        .withEntity(HttpEntities.create(ContentTypes.APPLICATION_OCTET_STREAM, source));
  }

  private void relayOutput(ProcessId id, long stdoutOffset, long stderrOffset, OutputStream out) {
    openStreams.incrementAndGet();
    try (out) {
      CountingOutputStream countingStream = new CountingOutputStream(out);
      while (countingStream.count == 0) {
        JobView job =
            locateTask(
                id,
                countingStream,
                node ->
                    streams.streamOutput(node, id, 0, stdoutOffset, stderrOffset, countingStream));
        if (job == null) {
          continue;
        }
        boolean isFinished = isFinished(job);
        if (job.host() != null && !isLostWithHost(job)) {
          NodeName host = NodeName.of(job.host());
          long waitMillis = isFinished ? 0 : HOST_WAIT_MILLIS;
          if (streams.streamOutput(
              host, id, waitMillis, stdoutOffset, stderrOffset, countingStream)) {
            continue;
          }
        }
        if (isFinished) {
          Exit exit =
              job.exit() == null
                  ? Exit.withoutStatus(Reason.of(job.cause(), job.reason()))
                  : job.exit();
          new AttachFrame(AttachFrame.EXIT, 0, Json.bytes(exit)).writeTo(countingStream);
        } else {
          // A disconnected client is detected only by writing to it.
          countingStream.sendHeartbeat();
        }
      }
    } catch (IOException | RuntimeException e) {
      // The client sees the stream end without an exit frame and reconnects.
      LOG.debug("event=attached-output-broken id={} reason=\"{}\"", id, e.toString());
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    } finally {
      openStreams.decrementAndGet();
    }
  }

  private CompletionStage<HttpResponse> serveInput(HttpRequest request, ProcessId id) {
    // Disable the request timeout: the program may take arbitrarily long to read its last input.
    HttpServer.disableTimeout(request);
    InputStream in =
        request
            .entity()
            .withoutSizeLimit()
            .getDataBytes()
            .runWith(StreamConverters.asInputStream(IDLE_TIMEOUT), system);
    CompletableFuture<HttpResponse> response = new CompletableFuture<>();
    Thread.ofVirtual()
        .name("attached-input")
        .start(() -> {
          openStreams.incrementAndGet();
          try (in) {
            relayInput(id, in);
            response.complete(HttpResponse.create().withStatus(204));
          } catch (IOException | RuntimeException e) {
            LOG.debug("event=attached-input-broken id={} reason=\"{}\"", id, e.toString());
            response.completeExceptionally(
                e.getCause() instanceof ApiException apiError
                    ? apiError
                    : ApiException.unavailable(
                        "cannot send input to " + id + " on its host",
                        "see the node's log for details"));
          } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
          } finally {
            openStreams.decrementAndGet();
          }
        });
    return response;
  }

  private void relayInput(ProcessId id, InputStream in) throws IOException, InterruptedException {
    while (true) {
      JobView job = locateTask(id, null, node -> streams.streamInput(node, id, 0, in));
      if (job == null || isLostWithHost(job)) {
        return;
      }
      boolean isFinished = isFinished(job);
      if (job.host() != null
          && streams.streamInput(
              NodeName.of(job.host()), id, isFinished ? 0 : HOST_WAIT_MILLIS, in)) {
        return;
      }
      if (isFinished) {
        return;
      }
    }
  }

  /** Tries to serve the stream from a node. Returns true if that node has the program. */
  @FunctionalInterface
  private interface StreamAttempt {
    boolean tryNode(NodeName node) throws IOException, InterruptedException;
  }

  /**
   * Waits for the task to be placed and returns it. If the home is unreachable, tries the stream on
   * every node instead. The home is tried last, because a lost node still appears reachable for a
   * few seconds.
   *
   * @return null if the stream was already served without the home
   */
  private JobView locateTask(ProcessId id, OutputStream client, StreamAttempt attempt)
      throws IOException, InterruptedException {
    try {
      return awaitPlacement(id, client);
    } catch (CompletionException failure) {
      if (isUnavailable(failure)) {
        List<NodeName> nodes = new ArrayList<>(reachableNodes.get());
        nodes.sort(Comparator.comparing(id.home()::equals));
        for (NodeName node : nodes) {
          try {
            if (attempt.tryNode(node)) {
              return null;
            }
          } catch (StreamException e) {
            LOG.debug("event=attached-not-sought id={} reason=\"{}\"", id, e.getMessage());
          }
        }
      }
      throw failure;
    }
  }

  private static boolean isUnavailable(Throwable failure) {
    Throwable cause = failure instanceof CompletionException ? failure.getCause() : failure;
    return cause instanceof ApiException apiError && apiError.problem().status() == 503;
  }

  /** Waits until the task has a host or has finished, sending periodic heartbeats to the client. */
  private JobView awaitPlacement(ProcessId id, OutputStream client) throws IOException {
    while (true) {
      JobView job = followPlacement(id);
      if (isRunning(job)) {
        checkAttached(job);
      }
      if (job.host() != null || isFinished(job)) {
        return job;
      }
      if (client instanceof CountingOutputStream countingStream) {
        countingStream.sendHeartbeat();
      }
    }
  }

  /**
   * Waits for up to one heartbeat interval. A task's input and output streams share the lookups.
   */
  private JobView followPlacement(ProcessId id) {
    long deadline = System.nanoTime() + Duration.ofSeconds(5).toNanos();
    CompletableFuture<JobView> placement =
        placements.computeIfAbsent(
            id,
            _ ->
                follower.await(
                    id,
                    () -> fetchJob(id),
                    task -> task.host() != null || isFinished(task),
                    deadline));
    try {
      return placement.join();
    } finally {
      placements.remove(id, placement);
    }
  }

  /**
   * True if the job has ended without a status from its host, which is gone. After an exit that the
   * host has reported, the client keeps waiting for it, because it has the rest of the output.
   */
  private boolean isLostWithHost(JobView job) {
    return isFinished(job)
        && (job.exit() == null || (job.exit().code() == null && job.exit().signal() == null))
        && job.host() != null
        && !reachableNodes.get().contains(NodeName.of(job.host()));
  }

  private static boolean isRunning(JobView job) {
    return job.host() != null && !isFinished(job);
  }

  /** Rejects batch jobs, whose output is stored rather than streamed. */
  private static void checkAttached(JobView job) {
    if (!JobView.ATTACHED.equals(job.cantMove())) {
      throw new CompletionException(
          ApiException.refused(
              "cannot attach to " + job.id() + ": it is a batch job",
              "run 'mosq logs -f " + job.id() + "' to follow its output"));
    }
  }

  private static boolean isFinished(JobView job) {
    return JobView.State.of(job.state()).isEnd();
  }

  private CompletableFuture<JobView> fetchJob(ProcessId id) {
    return jobLookup
        .apply(id)
        .orTimeout(HOME_TIMEOUT_MILLIS, TimeUnit.MILLISECONDS)
        .handle((task, failure) -> {
          if (failure != null) {
            throw ApiException.unavailable(
                "the home node of " + id + " is not responding", "try again later");
          }
          return task.orElseThrow(() -> noSuchJob(id));
        });
  }

  private static ApiException noSuchJob(ProcessId id) {
    return ApiException.notFound("no such job: " + id, "run 'mosq listall' to see job IDs");
  }

  /** Counts the bytes of program frames sent to the client. */
  private static final class CountingOutputStream extends OutputStream {
    private final OutputStream out;
    private long count;

    CountingOutputStream(OutputStream out) {
      this.out = out;
    }

    /** Sends a heartbeat frame, which is not counted. */
    void sendHeartbeat() throws IOException {
      AttachFrame.of(AttachFrame.ALIVE, 0).writeTo(out);
      out.flush();
    }

    @Override
    public void write(int b) throws IOException {
      write(new byte[] {(byte) b}, 0, 1);
    }

    @Override
    public void write(byte[] bytes, int offset, int length) throws IOException {
      count += length;
      out.write(bytes, offset, length);
    }

    @Override
    public void flush() throws IOException {
      out.flush();
    }
  }
}
