package dev.mosey.node.home;

import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.core.JsonToken;
import dev.mosey.node.store.BlobStore;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.json.Json;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/**
 * Reads the per-task entries of a job from a blob. The blob is a JSON array with one element per
 * task: either a line of {@code --each-line} input or a command as an array of strings. Tasks start
 * in order, so a window of upcoming entries is cached for recently placed jobs.
 */
final class TaskEntries {
  private static final int JOBS_KEPT = 8;

  private final BlobStore blobs;
  private static final int CHARACTERS_KEPT = 4 << 20;

  /**
   * The entry of one task.
   *
   * @param line the input line, or null
   * @param command the command, or null
   */
  record Entry(String line, List<String> command) {
    private int length() {
      return line == null ? command.stream().mapToInt(String::length).sum() : line.length();
    }
  }

  private record Part(int first, List<Entry> lines) {
    boolean has(int position) {
      return position >= first && position - first < lines.size();
    }
  }

  private final Map<String, Part> kept =
      new LinkedHashMap<>(2 * JOBS_KEPT, 0.75f, true) {
        @Override
        protected boolean removeEldestEntry(Map.Entry<String, Part> eldest) {
          return size() > JOBS_KEPT;
        }
      };

  TaskEntries(BlobStore blobs) {
    this.blobs = blobs;
  }

  /**
   * Returns the entry of a task.
   *
   * @throws RuntimeException if the blob is unreadable or has too few entries
   */
  Entry of(JobSpec spec, ProcessId id) {
    int position = spec.array() == null ? 0 : spec.array().positionOf(id.task());
    String name = spec.entries().sha256();
    Part part = kept.get(name);
    if (part == null || !part.has(position)) {
      part = read(name, position);
      kept.put(name, part);
    }
    return part.lines().get(position - part.first());
  }

  private Part read(String blob, int first) {
    List<Entry> lines = new ArrayList<>();
    try (InputStream in = blobs.open(blob);
        JsonParser from = Json.MAPPER.createParser(in)) {
      int position = 0;
      long characters = 0;
      from.nextToken();
      while (from.nextToken() != JsonToken.END_ARRAY && characters < CHARACTERS_KEPT) {
        Entry entry = read(from);
        if (position++ >= first) {
          lines.add(entry);
          characters += entry.length();
        }
      }
      // The checksum is verified only at the end of the blob.
      in.transferTo(OutputStream.nullOutputStream());
      return new Part(first, lines);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private static Entry read(JsonParser from) throws IOException {
    if (from.currentToken() != JsonToken.START_ARRAY) {
      return new Entry(from.getText(), null);
    }
    List<String> words = new ArrayList<>();
    while (from.nextToken() != JsonToken.END_ARRAY) {
      words.add(from.getText());
    }
    return new Entry(null, List.copyOf(words));
  }
}
