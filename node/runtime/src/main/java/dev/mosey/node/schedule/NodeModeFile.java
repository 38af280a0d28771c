package dev.mosey.node.schedule;

import dev.mosey.node.store.disk.AtomicFile;
import dev.mosey.node.store.disk.BackgroundWriter;
import dev.mosey.node.store.disk.StoreException;
import dev.mosey.policy.host.HostInput.Mode;
import java.net.URLDecoder;
import java.net.URLEncoder;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Persists a node's mode and migration switches in the file {@code mode} in the data directory. */
public final class NodeModeFile {
  private static final Logger LOG = LoggerFactory.getLogger(NodeModeFile.class);

  private static final String STAY = "stay";
  private static final String LOCAL_STAY = "lstay";

  /** Precedes the URL-encoded reason, which older versions skip as one unknown word. */
  private static final String REASON = "reason=";

  private final AtomicFile file;
  private final BackgroundWriter writer;

  /** Uses the given data directory, which must exist. */
  public NodeModeFile(Path dataDirectory) {
    this.file = new AtomicFile(dataDirectory.resolve("mode"));
    this.writer = new BackgroundWriter(file);
  }

  /**
   * The node settings that an operator can switch at run time.
   *
   * @param mode determines which tasks the node accepts
   * @param migrationDisabled true if no task may migrate away automatically
   * @param localMigrationDisabled true if the local home's tasks may not migrate away automatically
   * @param reason the administrator's reason for the mode, on one line; may be empty
   */
  record Switches(
      Mode mode, boolean migrationDisabled, boolean localMigrationDisabled, String reason) {
    static final Switches DEFAULT = new Switches(Mode.OPEN, false, false, "");

    /** True if the node offers capacity to any home. */
    boolean offersCapacity() {
      return mode == Mode.OPEN || isIsolated();
    }

    boolean isIsolated() {
      return mode == Mode.ISOLATED;
    }

    /** Returns a copy with the request's non-null values applied. */
    Switches with(Scheduler.SetMode request) {
      String earlierReason = request.mode() == Mode.OPEN ? "" : reason;
      return new Switches(
          request.mode() == null ? mode : request.mode(),
          request.migrationDisabled() == null ? migrationDisabled : request.migrationDisabled(),
          request.localMigrationDisabled() == null
              ? localMigrationDisabled
              : request.localMigrationDisabled(),
          request.reason() == null ? earlierReason : request.reason());
    }

    @Override
    public String toString() {
      return mode.externalName()
          + (migrationDisabled
              ? "; tasks will not migrate away"
              : localMigrationDisabled ? "; its own tasks will not migrate away" : "");
    }
  }

  Switches read() {
    try {
      List<String> tokens = List.of(file.readText().orElse("").strip().split(" "));
      return Arrays.stream(Mode.values())
          .filter(mode -> mode.externalName().equals(tokens.getFirst()))
          .map(mode ->
              new Switches(
                  mode, tokens.contains(STAY), tokens.contains(LOCAL_STAY), reasonIn(tokens)))
          .findFirst()
          .orElse(Switches.DEFAULT);
    } catch (StoreException | IllegalArgumentException e) {
      LOG.warn("event=file-unreadable file={} reason={}", file.path(), e.getMessage());
      return Switches.DEFAULT;
    }
  }

  private static String reasonIn(List<String> tokens) {
    return tokens.getLast().startsWith(REASON)
        ? URLDecoder.decode(tokens.getLast().substring(REASON.length()), StandardCharsets.UTF_8)
        : "";
  }

  /** Completes once the switches are durable. */
  CompletableFuture<Void> write(Switches switches) {
    String staySuffix = switches.migrationDisabled() ? " " + STAY : "";
    return writer.write(
        switches.mode().externalName()
            + staySuffix
            + (switches.localMigrationDisabled() ? " " + LOCAL_STAY : "")
            + (switches.reason().isEmpty()
                ? ""
                : " " + REASON + URLEncoder.encode(switches.reason(), StandardCharsets.UTF_8))
            + "\n");
  }

  /** Blocks until the write in progress has finished. */
  void awaitWrite() {
    writer.awaitWrite();
  }
}
