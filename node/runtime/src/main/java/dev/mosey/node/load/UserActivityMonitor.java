package dev.mosey.node.load;

import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.LongConsumer;
import java.util.function.LongSupplier;
import org.apache.pekko.actor.typed.Behavior;
import org.apache.pekko.actor.typed.javadsl.Behaviors;

/** The actor that polls this machine's user idle time twice per second and notifies a listener. */
public final class UserActivityMonitor {
  /** Short enough to suspend guests within two seconds of user activity. */
  private static final Duration POLL_INTERVAL = Duration.ofMillis(500);

  /** An internal message of the actor. */
  public sealed interface Command {}

  private record Poll() implements Command {}

  private record PollResult(long idleMillis, Throwable failure) implements Command {}

  private UserActivityMonitor() {}

  /**
   * Creates an actor that polls until it is stopped.
   *
   * @param idleMillis reads the idle time; may block and is never called concurrently
   * @param blockingExecutor the executor for that call
   * @param listener receives each idle time
   */
  public static Behavior<Command> create(
      LongSupplier idleMillis, Executor blockingExecutor, LongConsumer listener) {
    return Behaviors.setup(
        context ->
            Behaviors.withTimers(
                timers -> {
                  context.getSelf().tell(new Poll());
                  return Behaviors.receive(Command.class)
                      .onMessage(
                          Poll.class,
                          poll -> {
                            context.pipeToSelf(
                                CompletableFuture.supplyAsync(
                                    idleMillis::getAsLong, blockingExecutor),
                                (idle, failure) ->
                                    new PollResult(idle == null ? 0 : idle, failure));
                            return Behaviors.same();
                          })
                      .onMessage(
                          PollResult.class,
                          result -> {
                            if (result.failure() == null) {
                              listener.accept(result.idleMillis());
                            } else {
                              context.getLog().warn("event=keyboard-unread", result.failure());
                            }
                            timers.startSingleTimer(new Poll(), POLL_INTERVAL);
                            return Behaviors.same();
                          })
                      .build();
                }));
  }
}
