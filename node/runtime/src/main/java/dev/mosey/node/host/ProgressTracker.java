package dev.mosey.node.host;

import dev.mosey.protocol.text.ProgressPattern;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Extracts a program's progress from its output. Only the tail of each stream is retained and
 * scanned periodically, so the cost does not depend on the output volume. Thread-safe.
 */
final class ProgressTracker {
  private static final Logger LOG = LoggerFactory.getLogger(ProgressTracker.class);

  /** Large enough for the long description of its inputs that ffmpeg prints at startup. */
  private static final int KEPT = 16 * 1024;

  private final ProgressPattern pattern;

  /**
   * The private directory, or null. The total is saved there, because a restored program does not
   * print it again.
   */
  private final Path memory;

  private final WorkloadServices place;
  private final String user;
  private boolean recalls;
  private final byte[][] ends = {new byte[0], new byte[0]};

  /**
   * Marks the streams written since the last scan. Rescanning an unchanged one could yield stale
   * progress.
   */
  private final boolean[] isNew = new boolean[2];

  private String said;

  private ProgressTracker(
      ProgressPattern pattern, Path memory, WorkloadServices place, String user) {
    this.pattern = pattern;
    this.memory = memory;
    this.place = place;
    this.user = user;
  }

  /** Returns null if the job has no progress pattern, or an invalid one. */
  static ProgressTracker of(WorkloadRequest order, WorkloadServices place) {
    String text = order.environment().get(ProgressPattern.VARIABLE);
    if (text == null || text.isEmpty()) {
      return null;
    }
    try {
      Path memory = order.spec().movesAsItIs() ? CriuCheckpointer.travels(order) : null;
      return new ProgressTracker(ProgressPattern.of(text), memory, place, order.spec().user());
    } catch (IllegalArgumentException malformed) {
      return null;
    }
  }

  /** Loads the saved total in the background if the total is still unknown. */
  private void recall() {
    if (memory == null || recalls || !Double.isNaN(pattern.total())) {
      return;
    }
    recalls = true;
    place.blocking().execute(() -> recalled(read()));
  }

  private double read() {
    try {
      return Double.parseDouble(place.files().users().as(user, () -> Files.readString(file())));
    } catch (IOException | NumberFormatException unknown) {
      return Double.NaN;
    }
  }

  private synchronized void recalled(double total) {
    recalls = false;
    if (Double.isNaN(pattern.total()) && !Double.isNaN(total)) {
      pattern.total(total);
      isNew[0] = isNew[1] = true; // Rescan with the total.
    }
  }

  private void keep(double total) {
    try {
      place.files().users().as(user, () -> Files.writeString(file(), Double.toString(total)));
    } catch (IOException notKept) {
      LOG.debug("event=progress-not-kept path={} why=\"{}\"", file(), ErrorMessages.of(notKept));
    }
  }

  private Path file() {
    return memory.resolve("progress");
  }

  /** Appends output to the tail of stream 1 (stdout) or 2 (stderr). */
  synchronized void wrote(int stream, byte[] bytes) {
    byte[] before = ends[stream - 1];
    int kept = Math.max(0, Math.min(before.length, KEPT - bytes.length));
    byte[] end =
        Arrays.copyOfRange(
            before, before.length - kept, before.length + Math.min(bytes.length, KEPT));
    int added = end.length - kept;
    System.arraycopy(bytes, bytes.length - added, end, kept, added);
    ends[stream - 1] = end;
    isNew[stream - 1] = true;
  }

  /** Returns the progress if it has changed since the last call, otherwise null. */
  synchronized String news() {
    String now = null;
    try {
      recall();
      double total = pattern.total();
      for (int i = 0; i < ends.length; i++) {
        if (isNew[i]) {
          isNew[i] = false;
          now = pattern.read(new String(ends[i], StandardCharsets.ISO_8859_1));
        }
      }
      if (memory != null && pattern.total() != total && !Double.isNaN(pattern.total())) {
        double all = pattern.total();
        place.blocking().execute(() -> keep(all));
      }
    } catch (IllegalStateException | NumberFormatException unknown) {
      return null; // The last reported progress stays visible.
    }
    if (now == null || now.equals(said)) {
      return null;
    }
    said = now;
    return now;
  }
}
