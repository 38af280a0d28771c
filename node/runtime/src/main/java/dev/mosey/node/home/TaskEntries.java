package dev.mosey.node.home;

import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.core.JsonToken;
import dev.mosey.node.home.output.OutputCopies;
import dev.mosey.node.store.blob.BlobStore;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.json.Json;
import dev.mosey.protocol.text.TaskPlaceholders;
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
 * in order, so a window of upcoming entries is cached for recently placed jobs. Thread-safe.
 */
final class TaskEntries {
  private static final int CACHED_JOBS_MAX = 8;

  private final BlobStore blobs;
  private static final int WINDOW_CHARS_MAX = 4 << 20;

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

  private record Window(int firstPosition, List<Entry> entries) {
    boolean contains(int position) {
      return position >= firstPosition && position - firstPosition < entries.size();
    }
  }

  private final Map<String, Window> cache =
      new LinkedHashMap<>(2 * CACHED_JOBS_MAX, 0.75f, true) {
        @Override
        protected boolean removeEldestEntry(Map.Entry<String, Window> eldest) {
          return size() > CACHED_JOBS_MAX;
        }
      };

  /**
   * The values with which a host starts one task.
   *
   * @param entry the replacement for the command's placeholder, or null
   * @param spec the task's own specification, or null to use the job's
   */
  record Launch(String entry, JobSpec spec) {}

  TaskEntries(BlobStore blobs) {
    this.blobs = blobs;
  }

  static boolean differsPerTask(JobSpec spec) {
    return spec.entries() != null || spec.placeholders() != null;
  }

  /** Returns the launch values of a task for whose job {@link #differsPerTask} is true. */
  Launch launchOf(JobSpec spec, ProcessId id) {
    if (spec.placeholders() != null) {
      TaskPlaceholders placeholders = placeholdersOf(spec, id);
      return new Launch(placeholders.entry(), placeholders.taskSpec());
    }
    Entry entry = entryOf(spec, id);
    return new Launch(entry.line(), entry.command() == null ? null : spec.ofTask(entry.command()));
  }

  /** Returns the name of a task's output file, or null if there is no pattern. */
  String outputFile(JobSpec spec, ProcessId id, String pattern) {
    return TaskPlaceholders.areInFile(spec, pattern)
        ? placeholdersOf(spec, id).file(OutputCopies.expandIds(pattern, id))
        : OutputCopies.expandFileName(pattern, id);
  }

  private TaskPlaceholders placeholdersOf(JobSpec spec, ProcessId id) {
    return new TaskPlaceholders(
        spec, id.task(), spec.entries() == null ? null : entryOf(spec, id).line());
  }

  /**
   * Returns the entry of a task.
   *
   * @throws RuntimeException if the blob is unreadable or has too few entries
   */
  synchronized Entry entryOf(JobSpec spec, ProcessId id) {
    int position = spec.array() == null ? 0 : spec.array().positionOf(id.task());
    String sha256 = spec.entries().sha256();
    Window window = cache.get(sha256);
    if (window == null || !window.contains(position)) {
      window = readWindow(sha256, position);
      cache.put(sha256, window);
    }
    return window.entries().get(position - window.firstPosition());
  }

  /** Windows have fixed bounds, because tasks finish and are listed in any order. */
  private Window readWindow(String blob, int wantedPosition) {
    List<Entry> entries = new ArrayList<>();
    try (InputStream in = blobs.open(blob);
        JsonParser parser = Json.MAPPER.createParser(in)) {
      int firstPosition = 0;
      long characters = 0;
      parser.nextToken();
      while (parser.nextToken() != JsonToken.END_ARRAY) {
        if (characters >= WINDOW_CHARS_MAX) {
          if (firstPosition + entries.size() > wantedPosition) {
            break;
          }
          firstPosition += entries.size();
          entries.clear();
          characters = 0;
        }
        entries.add(readEntry(parser));
        characters += entries.getLast().length();
      }
      // The checksum is verified only at the end of the blob.
      in.transferTo(OutputStream.nullOutputStream());
      return new Window(firstPosition, entries);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private static Entry readEntry(JsonParser parser) throws IOException {
    if (parser.currentToken() != JsonToken.START_ARRAY) {
      return new Entry(parser.getText(), /* command= */ null);
    }
    List<String> arguments = new ArrayList<>();
    while (parser.nextToken() != JsonToken.END_ARRAY) {
      arguments.add(parser.getText());
    }
    return new Entry(/* line= */ null, List.copyOf(arguments));
  }
}
