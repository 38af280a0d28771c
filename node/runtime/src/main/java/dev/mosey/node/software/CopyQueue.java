package dev.mosey.node.software;

import dev.mosey.node.software.store.SnapshotStore;
import dev.mosey.policy.software.CopyStatus;
import java.io.EOFException;
import java.io.IOException;
import java.nio.file.AccessDeniedException;
import java.nio.file.NoSuchFileException;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.function.Consumer;
import java.util.function.IntConsumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Builds each requested copy once in the background, and reports the states of all copies.
 * Thread-safe.
 */
public final class CopyQueue {
  private static final Logger LOG = LoggerFactory.getLogger(CopyQueue.class);
  private static final Duration RETRY_DELAY_MAX = Duration.ofMinutes(1);
  private static final Duration FAILURE_LIFETIME = Duration.ofHours(1);

  interface Work {
    void run(IntConsumer onPercent) throws IOException;
  }

  private static final class Attempt {
    final String home;
    final Duration retryDelay;
    final CompletableFuture<Optional<String>> failure = new CompletableFuture<>();
    volatile int percent;
    volatile long endedNanos;

    Attempt(String home, Duration retryDelay) {
      this.home = home;
      this.retryDelay = retryDelay;
    }

    boolean hasEndedBefore(Duration age) {
      return failure.isDone() && System.nanoTime() - endedNanos >= age.toNanos();
    }
  }

  private final SnapshotStore store;
  private final Map<String, Attempt> attempts = new ConcurrentHashMap<>();
  private Consumer<List<CopyStatus>> listener = _ -> {};
  private List<CopyStatus> reported = List.of();

  CopyQueue(SnapshotStore store) {
    this.store = store;
  }

  /** Sets the receiver of the states, which must not block. */
  public synchronized void onChange(Consumer<List<CopyStatus>> newListener) {
    listener = newListener;
    report();
  }

  /**
   * Starts the work unless the copy exists, is under way or has just failed. Completes with the
   * reason of a failure.
   */
  synchronized CompletableFuture<Optional<String>> request(
      String id, String home, Executor thread, Work work) {
    if (store.find(id) != null) {
      return CompletableFuture.completedFuture(Optional.empty());
    }
    Attempt last = attempts.get(id);
    if (last != null && !last.hasEndedBefore(last.retryDelay)) {
      return last.failure;
    }
    Attempt attempt =
        new Attempt(
            home,
            last == null
                ? Duration.ofSeconds(1)
                : Collections.min(List.of(RETRY_DELAY_MAX, last.retryDelay.multipliedBy(2))));
    attempts.put(id, attempt);
    report();
    thread.execute(() -> run(id, attempt, work));
    return attempt.failure;
  }

  private void run(String id, Attempt attempt, Work work) {
    String failure = null;
    try {
      try {
        work.run(percent -> {
          if (percent > attempt.percent) {
            attempt.percent = percent;
            report();
          }
        });
      } catch (SnapshotStore.FullException e) {
        store.deleteUnusedContent();
        throw e;
      }
      attempts.remove(id, attempt);
    } catch (IOException | RuntimeException | LinkageError e) {
      failure = describe(e);
      LOG.warn(
          "event=snapshot-not-copied home={} snapshot={} reason=\"{}\"", attempt.home, id, failure);
    }
    attempt.endedNanos = System.nanoTime();
    attempt.failure.complete(Optional.ofNullable(failure));
    report();
  }

  /** Returns one line about a failed scan or copy. */
  public static String describe(Throwable failure) {
    return switch (failure) {
      case AccessDeniedException denied -> denied.getFile() + ": permission denied";
      case NoSuchFileException missing -> missing.getFile() + ": no such file or directory";
      case EOFException _ -> "the transfer was interrupted";
      case Throwable other -> Objects.requireNonNullElse(other.getMessage(), other.toString());
    };
  }

  /** Returns why the last attempt to build a copy has failed, or null. */
  public @Nullable String failureOf(String id) {
    Attempt attempt = attempts.get(id);
    return attempt == null ? null : attempt.failure.getNow(Optional.empty()).orElse(null);
  }

  public boolean isUnderWay(String id) {
    Attempt attempt = attempts.get(id);
    return attempt != null && !attempt.failure.isDone();
  }

  void forgetFailures() {
    attempts.values().removeIf(attempt -> attempt.failure.isDone());
  }

  /** Returns the current states, and passes them to the listener if they have changed. */
  public synchronized List<CopyStatus> report() {
    attempts.values().removeIf(attempt -> attempt.hasEndedBefore(FAILURE_LIFETIME));
    Map<String, CopyStatus> states = new TreeMap<>();
    attempts.forEach((id, attempt) ->
        states.put(
            id,
            new CopyStatus(
                attempt.home,
                id,
                attempt.failure.isDone() ? CopyStatus.State.FAILED : CopyStatus.State.COPYING,
                attempt.percent)));
    store
        .snapshots()
        .forEach(copy ->
            states.put(
                copy.id(), new CopyStatus(copy.home(), copy.id(), CopyStatus.State.READY, 100)));
    List<CopyStatus> current = List.copyOf(states.values());
    if (!current.equals(reported)) {
      reported = current;
      listener.accept(current);
    }
    return current;
  }
}
