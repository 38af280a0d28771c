package dev.mosey.node.host;

import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import org.apache.pekko.actor.typed.ActorRef;
import org.apache.pekko.actor.typed.javadsl.TimerScheduler;

/** Sends an actor one message for any number of equal requests, at the earliest requested time. */
final class CoalescingTimers<T> {
  private final ActorRef<T> self;
  private final TimerScheduler<T> timers;
  private final Map<T, Long> dueMillisByMessage = new HashMap<>();

  CoalescingTimers(ActorRef<T> self, TimerScheduler<T> timers) {
    this.self = self;
    this.timers = timers;
  }

  void request(T message, long delayMillis, long nowMillis) {
    long dueMillis = nowMillis + delayMillis;
    if (dueMillis >= dueMillisByMessage.getOrDefault(message, Long.MAX_VALUE)) {
      return;
    }
    dueMillisByMessage.put(message, dueMillis);
    if (delayMillis > 0) {
      timers.startSingleTimer(message, Duration.ofMillis(delayMillis));
    } else {
      timers.cancel(message);
      self.tell(message);
    }
  }

  /** Must be called for each received message, or it is never sent again. */
  void onReceived(T message) {
    dueMillisByMessage.remove(message);
  }
}
