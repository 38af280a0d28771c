package dev.mosey.node.load;

import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.LongConsumer;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import org.apache.pekko.actor.typed.Behavior;
import org.apache.pekko.actor.typed.javadsl.ActorContext;
import org.apache.pekko.actor.typed.javadsl.Behaviors;

/**
 * The actor that polls this machine's user idle time twice per second and notifies a listener. The
 * notifications also drive the rules for hours and load, so they continue while the probe hangs or
 * fails, with the idle time counted from the last known activity.
 */
public final class UserActivityMonitor {
  /** Short enough to suspend guests within two seconds of user activity. */
  private static final Duration POLL_INTERVAL = Duration.ofMillis(500);

  private static final int POLLS_BEFORE_WARNING = 10;

  /** An internal message of the actor. */
  public sealed interface Command {}

  private record Poll() implements Command {}

  private record PollResult(long idleMillis, Throwable failure) implements Command {}

  private final ActorContext<Command> context;
  private final Supplier<CompletableFuture<Long>> probe;
  private final LongConsumer listener;
  private boolean isProbing;
  private long lastIdleMillis;
  private long missedPolls;

  private UserActivityMonitor(
      ActorContext<Command> context,
      Supplier<CompletableFuture<Long>> probe,
      LongConsumer listener) {
    this.context = context;
    this.probe = probe;
    this.listener = listener;
  }

  /**
   * Creates an actor that polls until it is stopped.
   *
   * @param idleMillis reads the idle time; may block and is never called concurrently
   * @param blockingExecutor the executor for that call
   * @param listener receives each idle time
   */
  public static Behavior<Command> create(
      LongSupplier idleMillis, Executor blockingExecutor, LongConsumer listener) {
    return Behaviors.setup(context ->
        Behaviors.withTimers(timers -> {
          context.getSelf().tell(new Poll());
          timers.startTimerWithFixedDelay(new Poll(), POLL_INTERVAL);
          UserActivityMonitor monitor =
              new UserActivityMonitor(
                  context,
                  () -> CompletableFuture.supplyAsync(idleMillis::getAsLong, blockingExecutor),
                  listener);
          return Behaviors.receiveMessage(monitor::handle);
        }));
  }

  private Behavior<Command> handle(Command command) {
    switch (command) {
      case Poll _ when isProbing -> onMissedPoll("the probe is not responding");
      case Poll _ -> {
        isProbing = true;
        context.pipeToSelf(
            probe.get(), (idle, failure) -> new PollResult(idle == null ? 0 : idle, failure));
      }
      case PollResult result -> {
        isProbing = false;
        if (result.failure() == null) {
          missedPolls = 0;
          lastIdleMillis = result.idleMillis();
          listener.accept(lastIdleMillis);
        } else {
          onMissedPoll(result.failure().toString());
        }
      }
    }
    return Behaviors.same();
  }

  private void onMissedPoll(String reason) {
    if (++missedPolls == POLLS_BEFORE_WARNING) {
      context.getLog().warn("event=keyboard-unread reason=\"{}\"", reason);
    }
    if (lastIdleMillis != Long.MAX_VALUE) {
      lastIdleMillis += POLL_INTERVAL.toMillis();
    }
    listener.accept(lastIdleMillis);
  }
}
