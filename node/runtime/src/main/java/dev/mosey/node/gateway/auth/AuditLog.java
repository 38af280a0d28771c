package dev.mosey.node.gateway.auth;

import static dev.mosey.policy.right.Permission.ADMINISTRATOR;

import dev.mosey.node.query.ClusterQueries;
import dev.mosey.node.query.NodeLists;
import dev.mosey.node.route.Api;
import dev.mosey.node.route.ApiRequest;
import dev.mosey.node.route.ApiResponse;
import dev.mosey.node.route.Requester;
import dev.mosey.node.route.Route;
import dev.mosey.node.route.Schema;
import dev.mosey.node.store.disk.LineFiles;
import dev.mosey.protocol.api.AuditView;
import dev.mosey.protocol.api.Page;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.json.Json;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Records the requests to this node that changed something, read another user's data or were
 * denied. Each entry is one JSON line in a rotated file that only the daemon's user can read.
 */
public final class AuditLog {
  private static final Logger LOG = LoggerFactory.getLogger(AuditLog.class);

  /** The number of entries that fit into one response between nodes. */
  private static final int LINES_PER_CALL = 50;

  private static final int LINES_MAX = 1_000;
  private static final int TEXT_LENGTH_MAX = 200;

  /** The web page and {@code mon} poll, so a repeated read is logged only once in this interval. */
  private static final Duration READ_INTERVAL = Duration.ofMinutes(10);

  private static final int RECENT_READS_MAX = 10_000;

  private record Read(Requester requester, List<String> path, String ids) {
    Read(Requester requester, ApiRequest request) {
      this(requester, request.path(), request.query().get("ids"));
    }
  }

  /**
   * Log rotation limits.
   *
   * @param bytes the size at which a file is rotated
   * @param files the number of files to keep
   */
  public record Retention(long bytes, int files) {
    public static final Retention DEFAULT = new Retention(4 << 20, 8);
  }

  private final NodeName self;
  private final Path directory;
  private final Retention retention;
  private final InstantSource clock;
  private final Executor blockingExecutor;
  private final Map<Read, Instant> recentReads = new ConcurrentHashMap<>();

  /**
   * Creates the log. No file is created until the first entry is written.
   *
   * @param directory the directory for the log files, or null to disable logging
   * @param blockingExecutor runs blocking disk I/O
   */
  public AuditLog(
      NodeName self,
      Path directory,
      Retention retention,
      InstantSource clock,
      Executor blockingExecutor) {
    this.self = self;
    this.directory = directory;
    this.retention = retention;
    this.clock = clock;
    this.blockingExecutor = blockingExecutor;
  }

  public void register(Api api, ClusterQueries clusterQueries) {
    api.add(
        Route.get(
                "audit",
                ADMINISTRATOR,
                (request, captures) -> listClusterEntries(request, clusterQueries))
            .query("limit")
            .response(Schema.published("audit-list")));
    api.add(
        Route.localGet(
            "local/audit",
            (request, captures) -> NodeLists.servePage(request, LINES_PER_CALL, this::readNewest)));
  }

  private CompletableFuture<ApiResponse> listClusterEntries(
      ApiRequest request, ClusterQueries clusterQueries) {
    int limit = (int) request.number("limit", 100, 1, LINES_MAX);
    if (directory == null) {
      List<String> notes = List.of("no audit log is kept because this is a single-user cluster");
      return CompletableFuture.completedFuture(
          ApiResponse.ok(new Page<>(List.of(), null, null, notes)));
    }
    return new NodeLists<>(
            clusterQueries, ApiRequest.get("/local/audit"), AuditView[].class, LINES_PER_CALL)
        .gather(limit, readNewest(limit))
        .thenApply(page ->
            ApiResponse.ok(
                new Page<>(
                    page.items().stream()
                        .sorted(Comparator.comparing(AuditView::at).reversed())
                        .limit(limit)
                        .toList(),
                    null,
                    page.incomplete(),
                    page.notes())));
  }

  boolean isEnabled() {
    return directory != null;
  }

  /** Returns true if the log has a recent entry for the same read. */
  boolean hasLoggedRead(Requester requester, ApiRequest request) {
    Instant loggedAt = recentReads.get(new Read(requester, request));
    return loggedAt != null
        && Duration.between(loggedAt, clock.instant()).abs().compareTo(READ_INTERVAL) < 0;
  }

  /** Appends an entry for a successful read of another user's data. */
  CompletableFuture<Void> writeRead(Requester requester, ApiRequest request) {
    if (recentReads.size() >= RECENT_READS_MAX) {
      recentReads.clear();
    }
    recentReads.put(new Read(requester, request), clock.instant());
    return write(requester, request, ApiResponse.ok(Map.of()));
  }

  /** Appends an entry for the request and its outcome. */
  CompletableFuture<Void> write(Requester requester, ApiRequest request, ApiResponse response) {
    AuditSubject subject = AuditSubject.of(request, response);
    AuditView line =
        new AuditView(
            clock.instant(),
            self.value(),
            requester.principal().user(),
            requester.principal().hasClusterKey() ? true : null,
            requester.address(),
            truncate(request.method() + " " + String.join("/", request.path())),
            truncate(subject.job()),
            response.status(),
            truncate(outcomeOf(response)),
            truncate(subject.action()));
    return CompletableFuture.runAsync(() -> append(line), blockingExecutor);
  }

  private static String outcomeOf(ApiResponse response) {
    if (response.status() == ApiResponse.TEMPORARY_REDIRECT) {
      return "redirected to " + AuditSubject.field(response.body(), "/home");
    }
    if (response.status() >= 400) {
      return Objects.requireNonNullElse(AuditSubject.field(response.body(), "/title"), "failed");
    }
    return "false".equals(AuditSubject.field(response.body(), "/moved")) ? "not migrated" : "done";
  }

  private static String truncate(String text) {
    return text == null || text.length() <= TEXT_LENGTH_MAX
        ? text
        : text.substring(0, TEXT_LENGTH_MAX) + "...";
  }

  private Path file(int generation) {
    return directory.resolve(generation == 0 ? "audit.log" : "audit." + generation + ".log");
  }

  private synchronized void append(AuditView line) {
    try {
      Path file = file(0);
      if (Files.exists(file) && Files.size(file) >= retention.bytes()) {
        for (int generation = retention.files() - 1; generation > 0; generation--) {
          if (Files.exists(file(generation - 1))) {
            Files.move(file(generation - 1), file(generation), StandardCopyOption.REPLACE_EXISTING);
          }
        }
      }
      LineFiles.terminateLastLine(file);
      try (FileChannel channel =
          FileChannel.open(
              file,
              Set.of(StandardOpenOption.CREATE, StandardOpenOption.APPEND),
              PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rw-------")))) {
        byte[] json = Json.bytes(line);
        ByteBuffer buffer = ByteBuffer.allocate(json.length + 1).put(json).put((byte) '\n').flip();
        while (buffer.hasRemaining()) {
          channel.write(buffer);
        }
      }
    } catch (IOException e) {
      LOG.error("event=audit-unwritten line={}", line, e);
    }
  }

  /** Returns the most recent entries, newest first. */
  CompletableFuture<List<AuditView>> readNewest(int limit) {
    return CompletableFuture.supplyAsync(() -> read(limit), blockingExecutor);
  }

  private synchronized List<AuditView> read(int limit) {
    List<AuditView> entries = new ArrayList<>();
    try {
      for (int generation = 0;
          directory != null && generation < retention.files() && entries.size() < limit;
          generation++) {
        if (Files.exists(file(generation))) {
          // Unlike Files.readAllLines, this tolerates a truncated UTF-8 sequence.
          List<String> lines =
              new String(Files.readAllBytes(file(generation)), StandardCharsets.UTF_8)
                  .lines()
                  .toList();
          for (String line : lines.reversed()) {
            if (entries.size() < limit && line.endsWith("}")) {
              entries.add(Json.parse(line.getBytes(StandardCharsets.UTF_8), AuditView.class));
            }
          }
        }
      }
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
    return entries;
  }
}
