package dev.mosey.node.gateway.http;

import static dev.mosey.policy.right.Permission.SELF;

import dev.mosey.node.route.Api;
import dev.mosey.node.route.ApiException;
import dev.mosey.node.route.ApiRequest;
import dev.mosey.node.route.ApiResponse;
import dev.mosey.node.route.Route;
import dev.mosey.node.route.Schema;
import dev.mosey.node.route.Transfer;
import dev.mosey.node.stream.JobPorts;
import dev.mosey.protocol.api.JobView;
import dev.mosey.protocol.attach.Tunnel;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Function;
import org.apache.pekko.actor.typed.ActorSystem;
import org.apache.pekko.http.javadsl.model.ContentTypes;
import org.apache.pekko.http.javadsl.model.HttpEntities;
import org.apache.pekko.http.javadsl.model.HttpRequest;
import org.apache.pekko.http.javadsl.model.HttpResponse;
import org.apache.pekko.stream.javadsl.StreamConverters;

/**
 * Serves the forwarded ports of attached programs. A TCP connection is a {@link Tunnel} over two
 * requests with the same path: a GET, which opens it, and then a POST to the same node.
 */
final class PortsApi {
  private static final Duration IDLE_TIMEOUT = Duration.ofSeconds(60);
  private static final Executor THREADS = Thread::startVirtualThread;
  private static final String CONNECTION = "jobs/{id}/ports/{port}/{connection}";

  private static final Schema LIST_RESPONSE =
      new Schema(
          """
          {"type": "object", "required": ["items"],
           "properties": {"items": {"type": "array", "items": {"type": "object",
             "properties": {"port": {"type": "integer"}, "inode": {"type": "integer"}}}}}}
          """);

  private record Connection(Tunnel tunnel, CompletableFuture<Void> inputEnded) {}

  private interface HostCall<T> {
    T call(NodeName host) throws IOException, InterruptedException;
  }

  private final ActorSystem<?> system;
  private final JobPorts ports;
  private final Function<ProcessId, CompletableFuture<JobView>> jobLookup;
  private final AtomicInteger openStreams;
  private final Map<List<String>, Connection> awaitingInput = new ConcurrentHashMap<>();

  PortsApi(
      ActorSystem<?> system,
      JobPorts ports,
      Function<ProcessId, CompletableFuture<JobView>> jobLookup,
      AtomicInteger openStreams) {
    this.system = system;
    this.ports = ports;
    this.jobLookup = jobLookup;
    this.openStreams = openStreams;
  }

  void register(Api api, Route.Handler indirectStream) {
    api.add(
        Route.get(
                "jobs/{id}/ports",
                SELF,
                (_, captures) -> list(ProcessId.parse(captures.getFirst())))
            .response(LIST_RESPONSE));
    api.add(Route.get(CONNECTION, SELF, indirectStream).transfer(Transfer.ATTACHED_STREAM));
    api.add(Route.post(CONNECTION, SELF, indirectStream).transfer(Transfer.ATTACHED_STREAM));
  }

  private CompletableFuture<ApiResponse> list(ProcessId id) {
    return onHost(
        id,
        host -> {
          List<JobPorts.Listener> listeners = host == null ? List.of() : ports.list(host, id);
          if (listeners == null) {
            throw ApiException.refused(
                "the older Mosey on " + host + " cannot forward ports",
                "upgrade that node, or choose another with -r");
          }
          return ApiResponse.ok(Map.of("items", listeners));
        });
  }

  /** Passes null if the task is not on a host. */
  private <T> CompletableFuture<T> onHost(ProcessId id, HostCall<T> call) {
    return jobLookup
        .apply(id)
        .thenApplyAsync(
            job -> {
              try {
                return call.call(
                    job.host() == null || job.ended() != null ? null : NodeName.of(job.host()));
              } catch (IOException | InterruptedException e) {
                throw ApiException.unavailable(
                    "cannot reach " + id + " on " + job.host() + ": " + e.getMessage(),
                    "try again");
              }
            },
            THREADS);
  }

  CompletionStage<HttpResponse> serve(HttpRequest request, ApiRequest parsed, ProcessId id) {
    if (!parsed.method().equals("GET")) {
      return receive(request, awaitingInput.remove(parsed.path()));
    }
    request.discardEntityBytes(system);
    String port = parsed.path().get(3);
    if (!port.matches("\\d{1,5}")) {
      throw ApiException.badRequest("invalid port '" + port + "'");
    }
    return onHost(
        id,
        host -> {
          Tunnel tunnel = host == null ? null : ports.open(host, id, Integer.parseInt(port));
          if (tunnel == null) {
            throw ApiException.refused(
                id + " does not listen on port " + port + ", or is a batch job");
          }
          return send(parsed.path(), tunnel);
        });
  }

  private HttpResponse send(List<String> path, Tunnel tunnel) {
    Connection connection = new Connection(tunnel, new CompletableFuture<>());
    Optional.ofNullable(awaitingInput.put(path, connection)).ifPresent(PortsApi::abort);
    CompletableFuture.delayedExecutor(IDLE_TIMEOUT.toSeconds(), TimeUnit.SECONDS, THREADS)
        .execute(() -> {
          if (awaitingInput.remove(path, connection)) {
            abort(connection);
          }
        });
    return HttpResponse.create()
        .withEntity(
            HttpEntities.create(
                ContentTypes.APPLICATION_OCTET_STREAM,
                StreamConverters.asOutputStream(IDLE_TIMEOUT)
                    .mapMaterializedValue(
                        out -> Thread.startVirtualThread(() -> writeFrames(connection, out)))));
  }

  private void writeFrames(Connection connection, OutputStream out) {
    openStreams.addAndGet(2);
    try (out;
        Tunnel tunnel = connection.tunnel()) {
      tunnel.writeFrames(out);
      connection.inputEnded().join();
    } catch (IOException e) {
      // The client sees a stream without its last frame.
    } finally {
      openStreams.addAndGet(-2);
    }
  }

  private CompletionStage<HttpResponse> receive(HttpRequest request, Connection connection) {
    if (connection == null) {
      throw ApiException.notFound("no such connection", "open it with a GET request first");
    }
    HttpServer.disableTimeout(request);
    InputStream in =
        request
            .entity()
            .withoutSizeLimit()
            .getDataBytes()
            .runWith(StreamConverters.asInputStream(IDLE_TIMEOUT), system);
    return CompletableFuture.supplyAsync(
        () -> {
          try (in) {
            connection.tunnel().readFrames(in);
            connection.inputEnded().complete(null);
            in.transferTo(OutputStream.nullOutputStream());
            return HttpResponse.create().withStatus(204);
          } catch (IOException | RuntimeException e) {
            abort(connection);
            throw ApiException.unavailable(
                "the forwarded connection was interrupted", "connect again");
          }
        },
        THREADS);
  }

  private static void abort(Connection connection) {
    try {
      if (connection.inputEnded().complete(null)) {
        connection.tunnel().close();
      }
    } catch (IOException e) {
      // The connection is already broken.
    }
  }
}
