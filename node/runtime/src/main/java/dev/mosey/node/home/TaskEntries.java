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
 * What each task of a job has of its own: a blob with a JSON array, in which there is a line of
 * {@code --each-line} for each, or a command, which is an array of words again. Of the jobs placed
 * last some lines are kept in memory, from the one asked for on: tasks begin in their order.
 */
final class TaskEntries {
  private static final int JOBS_KEPT = 8;

  private final BlobStore blobs;
  private static final int CHARACTERS_KEPT = 4 << 20;

  /**
   * What one task has.
   *
   * @param line its line, or null
   * @param command its command, or null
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
   * What this task has.
   *
   * @throws RuntimeException when the lines can't be read or are too few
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
      in.transferTo(OutputStream.nullOutputStream()); // only its end says whether it is sound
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
