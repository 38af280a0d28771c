package dev.mosey.node.load;

import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.LongConsumer;
import java.util.function.LongSupplier;
import org.apache.pekko.actor.typed.Behavior;
import org.apache.pekko.actor.typed.javadsl.Behaviors;

/** Looks twice a second since when nobody has touched this machine, and tells it. */
public final class UserActivityMonitor {
  /** Guests are to stand still within two seconds. */
  private static final Duration PAUSE = Duration.ofMillis(500);

  /** What it tells itself. */
  public sealed interface Command {}

  private record Look() implements Command {}

  private record Seen(long idleMillis, Throwable failure) implements Command {}

  private UserActivityMonitor() {}

  /**
   * Looks until it is stopped.
   *
   * @param idleMillis may take its time; never called twice at once
   * @param blocking where it is called
   * @param tell gets what it says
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
