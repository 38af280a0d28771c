package dev.mosey.node.schedule;

import com.fasterxml.jackson.core.JsonProcessingException;
import dev.mosey.node.store.disk.DiskThread;
import dev.mosey.node.store.disk.LineFiles;
import dev.mosey.protocol.api.MoveView;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.json.Json;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A node's migration log, {@code moves.jsonl} in the data directory. Each finished migration
 * attempt adds a JSON line ({@link MoveView}) with the values behind the decision and the outcome;
 * a later line adds the realised gain. A full file is rotated to {@code moves.1.jsonl}. The ledger
 * is purely informational, so lines are not synced, and a line that cannot be written stays only in
 * memory. Not thread-safe.
 */
public final class MoveLedger implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(MoveLedger.class);

  private final Path file;
  private final Path rotatedFile;
  private final long bytesMax;
  private final int linesMax;
  private final ArrayDeque<MoveView> tail = new ArrayDeque<>();
  private Consumer<MoveView> observer = move -> {};
  private final Executor writer = DiskThread.named("move-ledger");

  // Only the writer uses the remaining fields.
  private OutputStream out;
  private long fileBytes;
  private boolean lastWriteFailed;

  /**
   * Opens the ledger and loads its most recent entries.
   *
   * @param directory an existing directory
   * @param bytesMax the file size at which the ledger is rotated
   * @param linesMax the number of entries kept in memory
   */
  public MoveLedger(Path directory, long bytesMax, int linesMax) {
    this.file = directory.resolve("moves.jsonl");
    this.rotatedFile = directory.resolve("moves.1.jsonl");
    this.bytesMax = bytesMax;
    this.linesMax = linesMax;
    load(rotatedFile);
    load(file);
  }

  private void load(Path path) {
    // Unlike Files.lines, this reader tolerates a truncated UTF-8 sequence.
    try (BufferedReader reader =
        new BufferedReader(
            new InputStreamReader(Files.newInputStream(path), StandardCharsets.UTF_8))) {
      reader.lines().forEach(this::loadLine);
    } catch (NoSuchFileException e) {
      // The file has not been created yet.
    } catch (IOException | RuntimeException e) {
      LOG.warn("event=ledger-unreadable file={} reason={}", path, e.getMessage());
    }
  }

  /** Parses a line, ignoring one that a crash has truncated. */
  private void loadLine(String line) {
    try {
      addToTail(Json.MAPPER.readValue(line, MoveView.class));
    } catch (JsonProcessingException e) {
      LOG.debug("event=ledger-line-skipped");
    }
  }

  /** Caches an entry. An entry with a realised gain replaces the migration's original entry. */
  private void addToTail(MoveView move) {
    if (move.realisedGainSeconds() != null) {
      tail.removeIf(original ->
          Objects.equals(original.id(), move.id())
              && Objects.equals(original.at(), move.at())
              && Objects.equals(original.to(), move.to()));
    }
    tail.addLast(move);
    while (tail.size() > linesMax) {
      tail.removeFirst();
    }
  }

  /**
   * Sets the observer that is notified of every new entry. The observer runs on the appending
   * thread and must not block.
   */
  public MoveLedger observedBy(Consumer<MoveView> newObserver) {
    observer = newObserver;
    return this;
  }

  /** Appends an entry and notifies the observer. */
  public void append(MoveView move) {
    observer.accept(move);
    addToTail(move);
    writer.execute(() -> write(Json.bytes(move)));
  }

  private void write(byte[] line) {
    try {
      openOrRotate(line.length + 1);
      out.write(line);
      out.write('\n');
      out.flush();
      fileBytes += line.length + 1;
      lastWriteFailed = false;
    } catch (IOException e) {
      if (!lastWriteFailed) {
        LOG.warn("event=ledger-not-written file={} reason={}", file, e.getMessage());
      }
      lastWriteFailed = true;
      closeFile();
    }
  }

  private void openOrRotate(int bytesToWrite) throws IOException {
    if (out == null) {
      LineFiles.terminateLastLine(file);
      fileBytes = Files.exists(file) ? Files.size(file) : 0;
    }
    if (fileBytes > 0 && fileBytes + bytesToWrite > bytesMax) {
      closeFile();
      Files.move(file, rotatedFile, StandardCopyOption.REPLACE_EXISTING);
      fileBytes = 0;
    }
    if (out == null) {
      out = Files.newOutputStream(file, StandardOpenOption.CREATE, StandardOpenOption.APPEND);
    }
  }

  /** Returns a task's most recent entries, newest first. A null {@code id} selects all tasks. */
  public List<MoveView> tail(ProcessId id, int limit) {
    List<MoveView> entries = new ArrayList<>();
    Iterator<MoveView> newestFirst = tail.descendingIterator();
    while (newestFirst.hasNext() && entries.size() < limit) {
      MoveView move = newestFirst.next();
      if (id == null || id.toString().equals(move.id())) {
        entries.add(move);
      }
    }
    return entries;
  }

  /** Blocks until all entries are written. */
  @Override
  public void close() {
    CompletableFuture.runAsync(this::closeFile, writer).join();
  }

  private void closeFile() {
    if (out != null) {
      try {
        out.close();
      } catch (IOException e) {
        LOG.debug("event=ledger-not-closed", e);
      }
      out = null;
    }
  }
}
