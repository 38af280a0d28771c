package dev.mosey.node.config;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;

class BootClockTest {
  @Test
  void matchesKernelUptime() throws IOException {
    long before = uptimeMillis();
    long millis = BootClock.system().millis();

    // The kernel reports hundredths of a second.
    assertThat(millis).isBetween(before - 20, uptimeMillis() + 20);
  }

  private static long uptimeMillis() throws IOException {
    String uptime = Files.readString(Path.of("/proc/uptime"));
    return (long) (Double.parseDouble(uptime.substring(0, uptime.indexOf(' '))) * 1000);
  }

  @Test
  void isMonotonic() {
    BootClock clock = BootClock.system();
    long last = clock.millis();
    for (int i = 0; i < 100_000; i++) {
      long now = clock.millis();
      assertThat(now).isGreaterThanOrEqualTo(last);
      last = now;
    }
  }
}
