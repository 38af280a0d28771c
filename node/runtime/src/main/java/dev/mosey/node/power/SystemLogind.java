package dev.mosey.node.power;

import dev.mosey.linux.SystemBus;
import dev.mosey.policy.owner.PowerEvent;
import java.io.IOException;
import java.nio.file.AccessDeniedException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.EnumMap;
import java.util.Map;

/** Talks to this machine's logind, and reconnects after an error. */
final class SystemLogind implements Logind {
  private static final Path SOCKET = Path.of("/run/dbus/system_bus_socket");
  private static final String SERVICE = "org.freedesktop.login1";
  private static final SystemBus.Target MANAGER =
      new SystemBus.Target(SERVICE, "/org/freedesktop/login1", SERVICE + ".Manager");

  /** The hook in share/power/network-pre-down looks for this name. */
  private static final String LOCK_OWNER = "Mosey";

  /** Differs from {@link #LOCK_OWNER}, because the hook must not wait for this lock. */
  private static final String BLOCK_OWNER = "mosd";

  /** Applies if logind is configured to wait longer, or forever. */
  private static final long DELAY_MAX_MILLIS = 600_000;

  private final Map<PowerEvent, Runnable> locks = new EnumMap<>(PowerEvent.class);
  private SystemBus bus;

  /** True if the machine runs systemd. */
  static boolean isExpected() {
    return Files.isDirectory(Path.of("/run/systemd/system"));
  }

  /** Takes a lock that refuses requests to suspend, and returns the action that releases it. */
  static Runnable blockSleep(String reason) throws IOException {
    SystemBus connection = new SystemBus(SOCKET);
    try {
      Runnable release = inhibitSleep(connection, reason);
      return () -> {
        release.run();
        connection.close();
      };
    } catch (IOException e) {
      connection.close();
      throw e;
    }
  }

  /** Since systemd 257, "block" refuses even root, and "block-weak" has the earlier meaning. */
  private static Runnable inhibitSleep(SystemBus connection, String reason) throws IOException {
    try {
      return connection.call(MANAGER, "Inhibit", "sleep", BLOCK_OWNER, reason, "block-weak");
    } catch (AccessDeniedException e) {
      throw e;
    } catch (IOException unknownMode) {
      return connection.call(MANAGER, "Inhibit", "sleep", BLOCK_OWNER, reason, "block");
    }
  }

  static void suspend() throws IOException {
    try (SystemBus connection = new SystemBus(SOCKET)) {
      connection.call(MANAGER, "Suspend", /* interactive */ false).run();
    }
  }

  private SystemBus bus() throws IOException {
    if (bus == null) {
      if (!Files.exists(SOCKET)) {
        throw new NoSuchFileException(SOCKET.toString());
      }
      bus = new SystemBus(SOCKET);
      bus.subscribe("type='signal',sender='" + SERVICE + "',member='PrepareForSleep'");
      bus.subscribe("type='signal',sender='" + SERVICE + "',member='PrepareForShutdown'");
      bus.subscribe("type='signal',member='NameOwnerChanged',arg0='" + SERVICE + "'");
    }
    return bus;
  }

  @Override
  public PowerEvent pendingEvent() throws IOException {
    try {
      if (bus().property(MANAGER, "PreparingForShutdown", 'b') != 0) {
        return PowerEvent.SHUTDOWN;
      }
      return bus().property(MANAGER, "PreparingForSleep", 'b') != 0 ? PowerEvent.SLEEP : null;
    } catch (IOException e) {
      if (bus != null) {
        bus.close();
        bus = null;
      }
      throw e;
    }
  }

  @Override
  public Duration delayMax() throws IOException {
    long micros = bus().property(MANAGER, "InhibitDelayMaxUSec", 't');
    return Duration.ofMillis(Math.min(Long.divideUnsigned(micros, 1_000), DELAY_MAX_MILLIS));
  }

  @Override
  public void lock() throws IOException {
    // For a combined lock, older versions of logind require a more privileged polkit action.
    for (PowerEvent event : PowerEvent.values()) {
      if (!locks.containsKey(event)) {
        locks.put(
            event,
            bus()
                .call(
                    MANAGER, "Inhibit", event.word(), LOCK_OWNER, "Saving running tasks", "delay"));
      }
    }
  }

  @Override
  public void unlock() {
    locks.values().forEach(Runnable::run);
    locks.clear();
  }

  @Override
  public void awaitChange(Duration timeout) throws IOException {
    bus().awaitMessage(timeout);
  }
}
