package dev.mosey.node.cluster;

import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import org.apache.pekko.Done;
import org.apache.pekko.actor.CoordinatedShutdown;
import org.apache.pekko.actor.PoisonPill;
import org.apache.pekko.actor.typed.ActorSystem;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Limits the time that an actor system takes to terminate. Pekko 1.7 waits indefinitely for its
 * remoting streams, so a stalled stream holds the cluster port forever. This can happen when the
 * node is removed while its process is stopped. Pekko 2 has its own timeout.
 */
final class BoundedTermination {
  private static final Logger LOG = LoggerFactory.getLogger(BoundedTermination.class);

  /** The actor path of the supervisors of all running streams. */
  private static final String STREAM_SUPERVISORS_PATH = "/system/Materializers/*";

  private static final String PHASE_TIMEOUT_SETTING =
      "pekko.coordinated-shutdown.phases.actor-system-terminate.timeout";

  private BoundedTermination() {}

  /**
   * Adds a shutdown task that aborts the system's streams after half of Pekko's timeout for the
   * last shutdown phase.
   *
   * @param onStuck runs on the common pool if the system has not terminated after twice that
   *     timeout
   */
  static void install(ActorSystem<?> system, Runnable onStuck) {
    Duration phaseTimeout = system.settings().config().getDuration(PHASE_TIMEOUT_SETTING);
    CoordinatedShutdown.get(system)
        .addTask(
            CoordinatedShutdown.PhaseBeforeActorSystemTerminate(),
            "bound-the-end",
            () -> {
              runUnlessTerminated(system, phaseTimeout.dividedBy(2), () -> abortStreams(system));
              runUnlessTerminated(system, phaseTimeout.multipliedBy(2), onStuck);
              return CompletableFuture.completedFuture(Done.getInstance());
            });
  }

  /** Aborts all of the system's streams immediately. */
  static void abortStreams(ActorSystem<?> system) {
    LOG.warn("event=streams-cut: the network streams of {} did not close in time", system.name());
    system
        .classicSystem()
        .actorSelection(STREAM_SUPERVISORS_PATH)
        .tell(PoisonPill.getInstance(), null);
  }

  private static void runUnlessTerminated(ActorSystem<?> system, Duration delay, Runnable action) {
    Executor delayedExecutor =
        CompletableFuture.delayedExecutor(delay.toMillis(), TimeUnit.MILLISECONDS);
    CompletionStage<Done> termination = system.getWhenTerminated();
    delayedExecutor.execute(() -> {
      if (!termination.toCompletableFuture().isDone()) {
        action.run();
      }
    });
  }
}
