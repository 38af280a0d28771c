package dev.mosey.node.gateway;

import dev.mosey.node.stream.AttachedStreams;
import dev.mosey.node.stream.StreamException;
import dev.mosey.protocol.api.JobView;
import dev.mosey.protocol.attach.AttachFrame;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.Exit;
import dev.mosey.protocol.job.Reason;
import dev.mosey.protocol.json.Json;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CompletionStage;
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
final class AttachedApi {
  private static final Logger LOG = LoggerFactory.getLogger(AttachedApi.class);

  /** A stream with neither data nor heartbeats for this long is considered broken. */
  private static final Duration SILENCE = Duration.ofSeconds(60);

  /**
   * A home that does not reply within this time is treated as unreachable. The timeout is short
   * because attached programs without a client get a hangup after a few seconds.
   */
  private static final long HOME_MILLIS = 2_000;

  /** How long a host waits for a program whose start order may still be in flight. */
  private static final long AT_HOST_MILLIS = 500;

  private static final int PATH_SEGMENTS = 6;
  private static final String CONNECTIONS = "pekko.http.server.max-connections";

  private final ActorSystem<?> system;
  private final Api api;
  private final Function<ProcessId, CompletableFuture<Optional<JobView>>> jobs;
  private final AttachedStreams streams;
  private final Supplier<List<NodeName>> reachable;
  private final ProcessFollower changes;
  private final int streamsMost;
  private final AtomicInteger open = new AtomicInteger();

  /**
   * Creates the API without registering its routes.
   *
   * @param jobs looks up a task at its home
   * @param reachable supplies the currently reachable nodes, including this one
   */
  AttachedApi(
      ActorQueries asking,
      Api api,
      Function<ProcessId, CompletableFuture<Optional<JobView>>> jobs,
      AttachedStreams streams,
      Supplier<List<NodeName>> reachable) {
    this.jobs = jobs;
    this.reachable = reachable;
    this.system = asking.system();
    this.api = api;
    this.streams = streams;
    this.changes = new ProcessFollower(asking);
    this.streamsMost = system.settings().config().getInt(CONNECTIONS) / 4 * 3;
  }

  /** Registers placeholder routes. The streams themselves are served only directly over HTTP. */
  void register() {
    api.on("GET", "jobs/*/attached", (request, id) -> refuse(), "stdout", "stderr")
        .on("POST", "jobs/*/input", (request, id) -> refuse());
  }

  private static CompletableFuture<ApiResponse> refuse() {
    throw ApiException.badRequest(
        "this route is a stream and must be requested directly over HTTP", null);
  }

  /** Returns true if the request is for one of the two streams. */
  static boolean isFor(String method, String path) {
    return path.split("/").length == PATH_SEGMENTS
        && path.startsWith("/mosey/v1/jobs/")
        && (method.equals("GET") && path.endsWith("/attached")
            || method.equals("POST") && path.endsWith("/input"));
  }

  /** Serves a stream until the program exits or the client disconnects. */
  CompletionStage<HttpResponse> serve(HttpRequest request, ApiRequest parsed) {
    api.checkQuery(parsed);
    ProcessId id = ProcessId.parse(parsed.path().get(1));
    if (open.get() >= streamsMost) {
      throw ApiException.away(
          "this node has reached its limit of " + streamsMost + " streams for attached jobs",
          "use another node, or raise " + CONNECTIONS + " (the limit is 75% of that setting)");
    }
    if (parsed.method().equals("GET")) {
      request.discardEntityBytes(system);
      long stdout = parsed.number("stdout", 0, -1, Long.MAX_VALUE);
      long stderr = parsed.number("stderr", 0, -1, Long.MAX_VALUE);
      return job(id)
          .handle(
              (found, failed) -> {
                if (failed != null && !isAway(failed)) {
                  throw failed instanceof CompletionException known
                      ? known
                      : new CompletionException(failed);
                }
                // A client that attaches for the first time (negative offset) may name any job, in
                // any state.
                if (found != null && (stdout < 0 || runs(found))) {
                  checkAttached(found);
                }
                return output(id, stdout, stderr);
              });
    }
    return input(request, id);
  }

  private HttpResponse output(ProcessId id, long stdout, long stderr) {
    Source<ByteString, NotUsed> source =
        StreamConverters.asOutputStream(SILENCE)
            .mapMaterializedValue(
                to -> {
                  Thread.ofVirtual()
                      .name("attached-output")
                      .start(() -> follow(id, stdout, stderr, to));
                  return NotUsed.getInstance();
                });
    return HttpResponse.create()
        .withEntity(HttpEntities.create(ContentTypes.APPLICATION_OCTET_STREAM, source));
  }

  private void follow(ProcessId id, long stdout, long stderr, OutputStream to) {
    open.incrementAndGet();
    try (to) {
      Counting counting = new Counting(to);
      while (counting.count == 0) {
        JobView job =
            lookFor(id, counting, node -> streams.output(node, id, 0, stdout, stderr, counting));
        if (job == null) {
          continue;
        }
        boolean ended = isEnd(job);
        if (job.host() != null) {
          NodeName host = NodeName.of(job.host());
          long patience = ended ? 0 : AT_HOST_MILLIS;
          if (streams.output(host, id, patience, stdout, stderr, counting)) {
            continue;
          }
        }
        if (ended) {
          Exit exit =
              job.exit() == null
                  ? Exit.withoutStatus(Reason.of(job.cause(), job.reason()))
                  : job.exit();
          new AttachFrame(AttachFrame.EXIT, 0, Json.bytes(exit)).writeTo(counting);
        } else {
          // A disconnected client is detected only by writing to it.
          counting.sayAlive();
        }
      }
    } catch (IOException | RuntimeException broken) {
      // The client sees the stream end without an exit frame and reconnects.
      LOG.debug("event=attached-output-broken id={} reason=\"{}\"", id, broken.toString());
    } catch (InterruptedException ended) {
      Thread.currentThread().interrupt();
    } finally {
      open.decrementAndGet();
    }
  }

  private CompletionStage<HttpResponse> input(HttpRequest request, ProcessId id) {
    // Disable the request timeout: the program may take arbitrarily long to read its last input.
    HttpServer.unhurried(request);
    InputStream from =
        request
            .entity()
            .withoutSizeLimit()
            .getDataBytes()
            .runWith(StreamConverters.asInputStream(SILENCE), system);
    CompletableFuture<HttpResponse> answer = new CompletableFuture<>();
    Thread.ofVirtual()
        .name("attached-input")
        .start(
            () -> {
              open.incrementAndGet();
              try (from) {
                give(id, from);
                answer.complete(HttpResponse.create().withStatus(204));
              } catch (IOException | RuntimeException broken) {
                LOG.debug("event=attached-input-broken id={} reason=\"{}\"", id, broken.toString());
                answer.completeExceptionally(
                    broken.getCause() instanceof ApiException refused
                        ? refused
                        : ApiException.away(
                            "cannot send input to " + id + " on its host",
                            "see the node's log for details"));
              } catch (InterruptedException ended) {
                Thread.currentThread().interrupt();
              } finally {
                open.decrementAndGet();
              }
            });
    return answer;
  }

  private void give(ProcessId id, InputStream from) throws IOException, InterruptedException {
    while (true) {
      JobView job = lookFor(id, null, node -> streams.input(node, id, 0, from));
      if (job == null) {
        return;
      }
      boolean ended = isEnd(job);
      if (job.host() != null
          && streams.input(NodeName.of(job.host()), id, ended ? 0 : AT_HOST_MILLIS, from)) {
        return;
      }
      if (ended) {
        return;
      }
    }
  }

  /** Tries to serve the stream from a node. Returns true if that node has the program. */
  @FunctionalInterface
  private interface Attempt {
    boolean at(NodeName node) throws IOException, InterruptedException;
  }

  /**
   * Waits for the task to be placed and returns it. If the home is unreachable, tries the stream on
   * every node instead. The home is tried last, because a lost node still appears reachable for a
   * few seconds.
   *
   * @return null if the stream was already served without the home
   */
  private JobView lookFor(ProcessId id, OutputStream client, Attempt attempt)
      throws IOException, InterruptedException {
    try {
      return placed(id, client);
    } catch (CompletionException failed) {
      if (isAway(failed)) {
        List<NodeName> nodes = new ArrayList<>(reachable.get());
        nodes.sort(Comparator.comparing(id.home()::equals));
        for (NodeName node : nodes) {
          try {
            if (attempt.at(node)) {
              return null;
            }
          } catch (StreamException unreached) {
            LOG.debug("event=attached-not-sought id={} reason=\"{}\"", id, unreached.getMessage());
          }
        }
      }
      throw failed;
    }
  }

  private static boolean isAway(Throwable failed) {
    Throwable cause = failed instanceof CompletionException ? failed.getCause() : failed;
    return cause instanceof ApiException refused && refused.problem().status() == 503;
  }

  /** Waits until the task has a host or has finished, sending periodic heartbeats to the client. */
  private JobView placed(ProcessId id, OutputStream client) throws IOException {
    while (true) {
      long deadline = System.nanoTime() + Duration.ofSeconds(5).toNanos();
      JobView job =
          changes
              .until(id, () -> job(id), found -> found.host() != null || isEnd(found), deadline)
              .join();
      if (runs(job)) {
        checkAttached(job);
      }
      if (job.host() != null || isEnd(job)) {
        return job;
      }
      if (client instanceof Counting counting) {
        counting.sayAlive();
      }
    }
  }

  private static boolean runs(JobView job) {
    return job.host() != null && !isEnd(job);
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

  private static boolean isEnd(JobView job) {
    return JobView.State.of(job.state()).isEnd();
  }

  private CompletableFuture<JobView> job(ProcessId id) {
    return jobs.apply(id)
        .orTimeout(HOME_MILLIS, TimeUnit.MILLISECONDS)
        .handle(
            (found, failed) -> {
              if (failed != null) {
                throw ApiException.away(
                    "the home node of " + id + " is not responding", "try again later");
              }
              return found.orElseThrow(
                  () ->
                      ApiException.notFound(
                          "no such job: " + id, "run 'mosq listall' to see job IDs"));
            });
  }

  /** Counts the bytes of program frames sent to the client. */
  private static final class Counting extends OutputStream {
    private final OutputStream to;
    private long count;

    Counting(OutputStream to) {
      this.to = to;
    }

    /** Sends a heartbeat frame, which is not counted. */
    void sayAlive() throws IOException {
      AttachFrame.of(AttachFrame.ALIVE, 0).writeTo(to);
      to.flush();
    }

    @Override
    public void write(int b) throws IOException {
      write(new byte[] {(byte) b}, 0, 1);
    }

    @Override
    public void write(byte[] bytes, int from, int length) throws IOException {
      count += length;
      to.write(bytes, from, length);
    }

    @Override
    public void flush() throws IOException {
      to.flush();
    }
  }
}
