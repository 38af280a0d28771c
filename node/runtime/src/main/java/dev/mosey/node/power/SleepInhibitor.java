package dev.mosey.node.power;

import dev.mosey.policy.owner.InhibitorStatus;
import dev.mosey.policy.owner.InhibitorStatus.State;
import dev.mosey.policy.owner.PowerEvent;
import java.io.IOException;
import java.nio.file.AccessDeniedException;
import java.nio.file.NoSuchFileException;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Holds logind's delay locks, and releases them once the node has saved its tasks. Signals only
 * trigger a new look at logind's state, so a restart of logind or of the daemon needs no special
 * handling. The kernel releases the locks when the daemon exits or execs its successor.
 */
public final class SleepInhibitor {
  private static final Logger LOG = LoggerFactory.getLogger(SleepInhibitor.class);

  /** Picks up a changed time limit or permission, for which logind sends no signal. */
  private static final Duration REFRESH_INTERVAL = Duration.ofMinutes(1);

  /** Leaves time to log the unsaved tasks before logind stops waiting. */
  private static final Duration MARGIN = Duration.ofMillis(300);

  /** logind stops early in a shutdown, so the node reopens only after about two minutes. */
  static final int FAILURES_BEFORE_RESUME = 8;

  /** Receives the events on the inhibitor's thread. */
  public interface Listener {
    /** Closes the node and saves its tasks. The machine waits until the future completes. */
    CompletableFuture<Void> prepare(PowerEvent event, Duration timeout);

    /** Reopens the node after waking, or after a cancelled sleep or shutdown. */
    void resume();

    /** Reports whether the locks are held. */
    void onStatus(InhibitorStatus status);
  }

  private final Logind logind;
  private final Listener listener;
  private InhibitorStatus status = InhibitorStatus.NO_LOGIND;
  private PowerEvent preparedEvent;
  private int failures;

  SleepInhibitor(Logind logind, Listener listener) {
    this.logind = logind;
    this.listener = listener;
  }

  /** Watches logind until the process exits. Does nothing on a machine without systemd. */
  public static void start(Listener listener) {
    if (SystemLogind.isExpected()) {
      // A virtual thread would occupy its carrier while it waits in native code.
      Thread.ofPlatform()
          .daemon()
          .name("sleep-inhibitor")
          .start(new SleepInhibitor(new SystemLogind(), listener)::run);
    }
  }

  private void run() {
    try {
      while (true) {
        // sleeps because nothing announces that a failed system bus is back
        Thread.sleep(step());
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    } finally {
      logind.unlock();
    }
  }

  /** Acts on logind's state and waits for a change. Returns the backoff before the next step. */
  Duration step() {
    try {
      PowerEvent event = logind.pendingEvent();
      if (event == null) {
        lock();
        resume();
      } else if (event != preparedEvent) {
        prepare(event);
      }
      logind.awaitChange(REFRESH_INTERVAL);
      failures = 0;
      return Duration.ZERO;
    } catch (IOException e) {
      setStatus(
          e instanceof NoSuchFileException
              ? InhibitorStatus.NO_LOGIND
              : new InhibitorStatus(State.FAILED, 0, e.getMessage()));
      failures = Math.min(failures + 1, FAILURES_BEFORE_RESUME);
      if (failures == FAILURES_BEFORE_RESUME) {
        resume();
      }
      return Duration.ofSeconds(Math.min(1L << (failures - 1), REFRESH_INTERVAL.toSeconds()));
    }
  }

  /** Without the locks, the node still closes and saves what it can. */
  private void lock() {
    try {
      logind.lock();
      setStatus(new InhibitorStatus(State.HELD, logind.delayMax().toMillis(), /* error= */ null));
    } catch (IOException e) {
      setStatus(
          new InhibitorStatus(
              e instanceof AccessDeniedException ? State.DENIED : State.FAILED, 0, e.getMessage()));
    }
  }

  private void prepare(PowerEvent event) throws IOException {
    Duration delay = logind.delayMax();
    LOG.info("event=power-down before={} limit={}ms", event.word(), delay.toMillis());
    preparedEvent = event;
    listener
        .prepare(event, delay.minus(MARGIN))
        .completeOnTimeout(null, delay.toMillis(), TimeUnit.MILLISECONDS)
        .join();
    logind.unlock();
  }

  private void resume() {
    if (preparedEvent != null) {
      LOG.info("event=power-resumed after={}", preparedEvent.word());
      preparedEvent = null;
      listener.resume();
    }
  }

  private void setStatus(InhibitorStatus newStatus) {
    if (!newStatus.equals(status)) {
      LOG.info("event=sleep-inhibitor status=\"{}\"", newStatus.describe());
      status = newStatus;
      listener.onStatus(newStatus);
    }
  }
}
