package dev.mosey.node.boot;

import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Implements the sd_notify protocol. The JDK has no Unix datagram sockets. */
final class SystemdNotifier {
  private static final Logger LOG = LoggerFactory.getLogger(SystemdNotifier.class);
  private static final int AF_UNIX = 1;
  private static final int SOCK_DGRAM = 2;
  private static final int SOCK_CLOEXEC = 0x80000;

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
    // A leading @ stands for the abstract namespace.
    byte[] path = socketName.replaceFirst("^@", "\0").getBytes(StandardCharsets.UTF_8);
    long length = message.getBytes(StandardCharsets.UTF_8).length;
    int socket = Libc.call("socket", AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    try (Arena arena = Arena.ofConfined()) {
      int addressBytes = Short.BYTES + path.length;
      MemorySegment address = arena.allocate(addressBytes, Short.BYTES);
      address.set(ValueLayout.JAVA_SHORT, 0, (short) AF_UNIX);
      address.asSlice(Short.BYTES).copyFrom(MemorySegment.ofArray(path));
      if (Libc.call("sendto", socket, message, length, 0, address, addressBytes) < 0) {
        LOG.warn("event=notify-failed socket={}", socketName);
      }
    } finally {
      Libc.call("close", socket);
    }
  }
}
