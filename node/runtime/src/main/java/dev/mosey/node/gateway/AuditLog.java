package dev.mosey.node.gateway;

import com.fasterxml.jackson.databind.JsonNode;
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
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Records the requests to this node that changed something, read another user's data or were
 * denied. Each entry is one JSON line in a rotated file that only the daemon's user can read.
 */
final class AuditLog {
  private static final Logger LOG = LoggerFactory.getLogger(AuditLog.class);

  /** The number of entries that fit into one response between nodes. */
  private static final int LINES_PER_CALL = 50;

  private static final int LINES_MOST = 1_000;
  private static final int TEXT_MOST = 200;

  /**
   * Log rotation limits.
   *
   * @param bytes the size at which a file is rotated
   * @param files the number of files to keep
   */
  record Room(long bytes, int files) {
    static final Room USUAL = new Room(4 << 20, 8);
  }

  private final NodeName self;
  private final Path directory;
  private final Room room;
  private final InstantSource clock;
  private final Executor blocking;

  /**
   * Creates the log. No file is created until the first entry is written.
   *
   * @param directory the directory for the log files, or null to disable logging
   * @param blocking runs blocking disk I/O
   */
  AuditLog(NodeName self, Path directory, Room room, InstantSource clock, Executor blocking) {
    this.self = self;
    this.directory = directory;
    this.room = room;
    this.clock = clock;
    this.blocking = blocking;
  }

  void register(Api api, ClusterQueries everywhere) {
    api.on("GET", "audit", (request, none) -> all(request, everywhere), "limit")
        .on(
            "GET",
            "local/audit",
            (request, none) -> newest(LINES_PER_CALL).thenApply(ApiResponse::ok));
  }

  private CompletableFuture<ApiResponse> all(ApiRequest request, ClusterQueries everywhere) {
    int limit = (int) request.number("limit", 100, 1, LINES_MOST);
    if (directory == null) {
      List<String> why = List.of("no audit log is kept because this is a single-user cluster");
      return CompletableFuture.completedFuture(
          ApiResponse.ok(new Page<>(List.of(), null, null, why)));
    }
    return everywhere
        .ofAll("/local/audit", request.user(), newest(limit), AuditView[].class)
        .thenApply(
            page ->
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

  /** Logs the request if it is not a GET or was denied, then completes with the response. */
  CompletableFuture<ApiResponse> written(Requester who, ApiRequest request, ApiResponse answer) {
    boolean changes = !request.method().equals("GET");
    return changes || answer.status() == 403
        ? write(who, request, answer).thenApply(done -> answer)
        : CompletableFuture.completedFuture(answer);
  }

  /** Appends an entry for the request and its outcome. */
  CompletableFuture<Void> write(Requester who, ApiRequest request, ApiResponse answer) {
    if (directory == null) {
      return CompletableFuture.completedFuture(null);
    }
    AuditView line =
        new AuditView(
            clock.instant(),
            self.value(),
            who.person().user(),
            who.person().holdsKey() ? true : null,
            who.address(),
            shortened(request.method() + " " + String.join("/", request.path())),
            job(request, answer),
            answer.status(),
            answer.status() < 400
                ? "done"
                : shortened(Json.parse(answer.body(), JsonNode.class).path("title").asText()));
    return CompletableFuture.runAsync(() -> append(line), blocking);
  }

  private static String job(ApiRequest request, ApiResponse answer) {
    boolean known = request.path().size() > 1;
    if (known) {
      boolean isJob = Set.of("jobs", "processes").contains(request.path().getFirst());
      return isJob ? shortened(request.path().get(1)) : null;
    }
    return answer.status() == 201
        ? Json.parse(answer.body(), JsonNode.class).path("id").asText()
        : null;
  }

  private static String shortened(String text) {
    return text.length() <= TEXT_MOST ? text : text.substring(0, TEXT_MOST) + "...";
  }

  private Path file(int age) {
    return directory.resolve(age == 0 ? "audit.log" : "audit." + age + ".log");
  }

  private synchronized void append(AuditView line) {
    try {
      Path file = file(0);
      if (Files.exists(file) && Files.size(file) >= room.bytes()) {
        for (int age = room.files() - 1; age > 0; age--) {
          if (Files.exists(file(age - 1))) {
            Files.move(file(age - 1), file(age), StandardCopyOption.REPLACE_EXISTING);
          }
        }
      }
      try (FileChannel to =
          FileChannel.open(
              file,
              Set.of(StandardOpenOption.CREATE, StandardOpenOption.APPEND),
              PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rw-------")))) {
        byte[] json = Json.bytes(line);
        ByteBuffer text = ByteBuffer.allocate(json.length + 1).put(json).put((byte) '\n').flip();
        while (text.hasRemaining()) {
          to.write(text);
        }
      }
    } catch (IOException unwritable) {
      LOG.error("event=audit-unwritten line={}", line, unwritable);
    }
  }

  /** Returns the most recent entries, newest first. */
  CompletableFuture<List<AuditView>> newest(int most) {
    return CompletableFuture.supplyAsync(() -> read(most), blocking);
  }

  private synchronized List<AuditView> read(int most) {
    List<AuditView> found = new ArrayList<>();
    try {
      for (int age = 0; directory != null && age < room.files() && found.size() < most; age++) {
        if (Files.exists(file(age))) {
          List<String> lines = Files.readAllLines(file(age));
          for (String line : lines.reversed()) {
            if (found.size() < most && line.endsWith("}")) {
              found.add(Json.parse(line.getBytes(StandardCharsets.UTF_8), AuditView.class));
            }
          }
        }
      }
    } catch (IOException unreadable) {
      throw new UncheckedIOException(unreadable);
    }
    return found;
  }
}
