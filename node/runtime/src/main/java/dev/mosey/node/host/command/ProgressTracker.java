package dev.mosey.node.host.command;

import dev.mosey.node.host.workload.ErrorMessages;
import dev.mosey.node.host.workload.WorkloadRequest;
import dev.mosey.node.host.workload.WorkloadServices;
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
  private static final int TAIL_BYTES = 16 * 1024;

  private final ProgressPattern pattern;

  /**
   * The private directory, or null. The total is saved there, because a restored program does not
   * print it again.
   */
  private final Path stateDirectory;

  private final WorkloadServices services;
  private final String user;
  private boolean isLoadingTotal;
  private final byte[][] tails = {new byte[0], new byte[0]};

  /**
   * Marks the streams written since the last scan. Rescanning an unchanged one could yield stale
   * progress.
   */
  private final boolean[] hasNewOutput = new boolean[2];

  private String reportedProgress;

  private ProgressTracker(
      ProgressPattern pattern, Path stateDirectory, WorkloadServices services, String user) {
    this.pattern = pattern;
    this.stateDirectory = stateDirectory;
    this.services = services;
    this.user = user;
  }

  /** Returns null if the job has no progress pattern, or an invalid one. */
  static ProgressTracker of(WorkloadRequest request, WorkloadServices services) {
    String text = request.environment().get(ProgressPattern.VARIABLE);
    if (text == null || text.isEmpty()) {
      return null;
    }
    try {
      Path stateDirectory = request.spec().movesAsItIs() ? request.privateDirectory() : null;
      return new ProgressTracker(
          ProgressPattern.of(text), stateDirectory, services, request.spec().user());
    } catch (IllegalArgumentException e) {
      return null;
    }
  }

  /** Loads the saved total in the background if the total is still unknown. */
  private void loadTotalAsync() {
    if (stateDirectory == null || isLoadingTotal || !Double.isNaN(pattern.total())) {
      return;
    }
    isLoadingTotal = true;
    services.blockingExecutor().execute(() -> onTotalLoaded(readTotal()));
  }

  private double readTotal() {
    try {
      return Double.parseDouble(
          services.files().users().callAs(user, () -> Files.readString(totalFile())));
    } catch (IOException | NumberFormatException e) {
      return Double.NaN;
    }
  }

  private synchronized void onTotalLoaded(double total) {
    isLoadingTotal = false;
    if (Double.isNaN(pattern.total()) && !Double.isNaN(total)) {
      pattern.total(total);
      hasNewOutput[0] = hasNewOutput[1] = true; // Rescan with the total.
    }
  }

  private void saveTotal(double total) {
    try {
      services
          .files()
          .users()
          .callAs(user, () -> Files.writeString(totalFile(), Double.toString(total)));
    } catch (IOException e) {
      LOG.debug("event=progress-not-kept path={} why=\"{}\"", totalFile(), ErrorMessages.of(e));
    }
  }

  private Path totalFile() {
    return stateDirectory.resolve("progress");
  }

  /** Appends output to the tail of stream 1 (stdout) or 2 (stderr). */
  synchronized void onOutput(int stream, byte[] bytes) {
    byte[] oldTail = tails[stream - 1];
    int retainedBytes = Math.max(0, Math.min(oldTail.length, TAIL_BYTES - bytes.length));
    byte[] tail =
        Arrays.copyOfRange(
            oldTail,
            oldTail.length - retainedBytes,
            oldTail.length + Math.min(bytes.length, TAIL_BYTES));
    int addedBytes = tail.length - retainedBytes;
    System.arraycopy(bytes, bytes.length - addedBytes, tail, retainedBytes, addedBytes);
    tails[stream - 1] = tail;
    hasNewOutput[stream - 1] = true;
  }

  /** Returns the progress if it has changed since the last call, otherwise null. */
  synchronized String poll() {
    String progress = null;
    try {
      loadTotalAsync();
      double total = pattern.total();
      for (int i = 0; i < tails.length; i++) {
        if (hasNewOutput[i]) {
          hasNewOutput[i] = false;
          progress = pattern.read(new String(tails[i], StandardCharsets.ISO_8859_1));
        }
      }
      if (stateDirectory != null && pattern.total() != total && !Double.isNaN(pattern.total())) {
        double newTotal = pattern.total();
        services.blockingExecutor().execute(() -> saveTotal(newTotal));
      }
    } catch (IllegalStateException | NumberFormatException e) {
      return null; // The last reported progress stays visible.
    }
    if (progress == null || progress.equals(reportedProgress)) {
      return null;
    }
    reportedProgress = progress;
    return progress;
  }
}
