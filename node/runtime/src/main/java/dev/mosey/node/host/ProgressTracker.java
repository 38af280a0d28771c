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
 * How far a program is, by what it prints. Only the end of each stream is kept and looked at, now
 * and then, so that it costs the same however much a program writes. Safe for use by several
 * threads.
 */
final class ProgressTracker {
  private static final Logger LOG = LoggerFactory.getLogger(ProgressTracker.class);

  /** What ffmpeg says of its inputs before it begins is longer than one would think. */
  private static final int KEPT = 16 * 1024;

  private final ProgressPattern pattern;

  /**
   * Goes where the program goes; or null. A program that goes on does not say again what it had.
   */
  private final Path memory;

  private final WorkloadServices place;
  private final String user;
  private boolean recalls;
  private final byte[][] ends = {new byte[0], new byte[0]};

  /** What was written since the last look; what was read then may be older than the other's. */
  private final boolean[] isNew = new boolean[2];

  private String said;

  private ProgressTracker(
      ProgressPattern pattern, Path memory, WorkloadServices place, String user) {
    this.pattern = pattern;
    this.memory = memory;
    this.place = place;
    this.user = user;
  }

  /** Null when nobody wants to know, or not in a way that is understood. */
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

  /** Reads what came with the program, once it is there; whoever asks does not wait for it. */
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
      isNew[0] = isNew[1] = true; // it may mean something now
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

  /** It has written to stream 1 or 2. */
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

  /** How far it is, when that has changed since it was last asked for; else null. */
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
      return null; // whoever looks sees what was known last
    }
    if (now == null || now.equals(said)) {
      return null;
    }
    said = now;
    return now;
  }
}
