package dev.mosey.node.power;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIOException;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.mosey.linux.SystemBus;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Runs libsystemd against a private bus. */
class SystemBusTest {
  private static final SystemBus.Target DRIVER =
      new SystemBus.Target("org.freedesktop.DBus", "/org/freedesktop/DBus", "org.freedesktop.DBus");
  private static final Path DAEMON = Path.of("/usr/bin/dbus-daemon");

  @Test
  void callsMethodsConsumesSignalsAndNoticesLostBus(@TempDir Path directory) throws Exception {
    assumeTrue(Files.isExecutable(DAEMON), "needs dbus-daemon");
    Path socket = directory.resolve("bus");
    Process daemon =
        new ProcessBuilder(
                DAEMON.toString(),
                "--session",
                "--nofork",
                "--print-address",
                "--address=unix:path=" + socket)
            .start();
    try {
      assertThat(daemon.inputReader().readLine()).startsWith("unix:");
      try (SystemBus bus = new SystemBus(socket)) {
        bus.subscribe("type='signal',member='NameOwnerChanged'");
        assertThat(bus.awaitMessage(Duration.ZERO)).as("NameAcquired is queued").isTrue();
        assertThat(bus.awaitMessage(Duration.ZERO)).isFalse();
        try (SystemBus other = new SystemBus(socket)) {
          other.call(DRIVER, "GetNameOwner", DRIVER.service()).run();
        }
        assertThat(bus.awaitMessage(Duration.ofMinutes(1))).isTrue();
        assertThatIOException().isThrownBy(() -> bus.call(DRIVER, "GetNameOwner", "no.such"));
        daemon.destroyForcibly().waitFor();
        assertThatIOException().isThrownBy(() -> bus.awaitMessage(Duration.ofMinutes(1)));
      }
    } finally {
      daemon.destroyForcibly();
    }
  }
}
