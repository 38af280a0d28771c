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
  private static final Duration PAUSE = Duration.ofMillis(500);

  /** An internal message of the actor. */
  public sealed interface Command {}

  private record Look() implements Command {}

  private record Seen(long idleMillis, Throwable failure) implements Command {}

  private UserActivityMonitor() {}

  /**
   * Creates an actor that polls until it is stopped.
   *
   * @param idleMillis reads the idle time; may block and is never called concurrently
   * @param blocking the executor for that call
   * @param tell receives each idle time
   */
  public static Behavior<Command> create(
      LongSupplier idleMillis, Executor blocking, LongConsumer tell) {
    return Behaviors.setup(
        context ->
            Behaviors.withTimers(
                timers -> {
                  context.getSelf().tell(new Look());
                  return Behaviors.receive(Command.class)
                      .onMessage(
                          Look.class,
                          look -> {
                            context.pipeToSelf(
                                CompletableFuture.supplyAsync(idleMillis::getAsLong, blocking),
                                (idle, failure) -> new Seen(idle == null ? 0 : idle, failure));
                            return Behaviors.same();
                          })
                      .onMessage(
                          Seen.class,
                          seen -> {
                            if (seen.failure() == null) {
                              tell.accept(seen.idleMillis());
                            } else {
                              context.getLog().warn("event=keyboard-unread", seen.failure());
                            }
                            timers.startSingleTimer(new Look(), PAUSE);
                            return Behaviors.same();
                          })
                      .build();
                }));
  }
}
