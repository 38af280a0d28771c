package dev.mosey.node.boot;

import java.util.Map;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import org.apache.pekko.actor.typed.ActorRef;
import org.apache.pekko.actor.typed.Behavior;
import org.apache.pekko.actor.typed.Terminated;
import org.apache.pekko.actor.typed.javadsl.Behaviors;

/**
 * Watches the node's essential actors and shuts the node down when one fails, so that systemd or an
 * operator notices and restarts it from its job records. Otherwise the node would accept work and
 * never process it.
 */
final class ActorWatchdog {
  private ActorWatchdog() {}

  /**
   * Creates the watchdog's behavior.
   *
   * @param actors the actors to watch, by their user-facing names
   * @param shuttingDown true while the node is shutting down, when actors are expected to stop
   * @param onFailure receives a one-line error message, at most once
   */
  static Behavior<Void> create(
      Map<String, ActorRef<?>> actors, BooleanSupplier shuttingDown, Consumer<String> onFailure) {
    return Behaviors.setup(context -> {
      actors.values().forEach(context::watch);
      return Behaviors.receive(Void.class)
          .onSignal(
              Terminated.class,
              terminated -> {
                if (shuttingDown.getAsBoolean()) {
                  return Behaviors.stopped();
                }
                onFailure.accept(
                    "the " + nameOf(terminated.getRef(), actors) + " failed: see the log");
                return Behaviors.stopped();
              })
          .build();
    });
  }

  private static String nameOf(ActorRef<?> actor, Map<String, ActorRef<?>> actors) {
    return actors.entrySet().stream()
        .filter(entry -> entry.getValue().equals(actor))
        .map(Map.Entry::getKey)
        .findFirst()
        .orElseThrow();
  }
}
