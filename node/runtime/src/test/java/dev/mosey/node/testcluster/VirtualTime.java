package dev.mosey.node.testcluster;

import java.time.Duration;
import org.apache.pekko.actor.testkit.typed.javadsl.ManualTime;
import org.apache.pekko.actor.typed.ActorSystem;
import org.apache.pekko.testkit.ExplicitlyTriggeredScheduler;
import scala.concurrent.duration.FiniteDuration;

/**
 * Advances the clock of an actor system configured with {@link ManualTime#config()}. Unlike {@link
 * ManualTime#timePasses}, it does not sleep 100 ms to let actors settle. The test must synchronize
 * by querying its actor before and after.
 */
public final class VirtualTime {
  private final ActorSystem<?> system;
  private final ExplicitlyTriggeredScheduler timers;

  public VirtualTime(ActorSystem<?> system) {
    this.system = system;
    this.timers = (ExplicitlyTriggeredScheduler) system.classicSystem().scheduler();
  }

  /** Advances the clock and runs all timers that become due, on the calling thread. */
  public void advance(Duration amount) {
    // The clock advances only to the last timer, so schedule one at the target time.
    timers.scheduleOnce(
        FiniteDuration.fromNanos(amount.toNanos()), () -> {}, system.executionContext());
    timers.executeTasks(timers.currentTimeMs() + amount.toMillis());
  }
}
