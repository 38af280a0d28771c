package dev.mosey.node.boot;

import dev.mosey.linux.SystemCalls;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Implements the sd_notify protocol. */
final class SystemdNotifier {
  private static final Logger LOG = LoggerFactory.getLogger(SystemdNotifier.class);

  private final String socketName;

  /**
   * Creates a notifier.
   *
   * @param socketName the value of {@code NOTIFY_SOCKET}, or null to send nothing
   */
  SystemdNotifier(String socketName) {
    this.socketName = socketName;
  }

  /** Lets {@code systemctl start} return after the delay. Repeated notifications are harmless. */
  void readyAfter(Duration delay) {
    if (socketName != null) {
      CompletableFuture.delayedExecutor(delay.toMillis(), TimeUnit.MILLISECONDS)
          .execute(() -> send("READY=1"));
    }
  }

  /** Sets the line that {@code systemctl status} shows. */
  void setStatus(String status) {
    if (socketName != null) {
      send("STATUS=" + status.replace('\n', ' '));
    }
  }

  private void send(String message) {
    if (!SystemCalls.sendDatagram(socketName, message)) {
      LOG.warn("event=notify-failed socket={}", socketName);
    }
  }
}
