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
   * @param vital the actors to watch, by their user-facing names
   * @param ending true while the node is shutting down, when actors are expected to stop
   * @param broken receives a one-line error message, at most once
   */
  static Behavior<Void> create(
      Map<String, ActorRef<?>> vital, BooleanSupplier ending, Consumer<String> broken) {
    return Behaviors.setup(
        context -> {
          vital.values().forEach(context::watch);
          return Behaviors.receive(Void.class)
              .onSignal(
                  Terminated.class,
                  gone -> {
                    if (ending.getAsBoolean()) {
                      return Behaviors.stopped();
                    }
                    broken.accept("the " + wordOf(gone.getRef(), vital) + " failed: see the log");
                    return Behaviors.stopped();
                  })
              .build();
        });
  }

  private static String wordOf(ActorRef<?> gone, Map<String, ActorRef<?>> vital) {
    return vital.entrySet().stream()
        .filter(each -> each.getValue().equals(gone))
        .map(Map.Entry::getKey)
        .findFirst()
        .orElseThrow();
  }
}
