package dev.mosey.node.boot;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.node.keeper.Keeper;
import dev.mosey.node.keeper.WorkloadCgroups;
import dev.mosey.testkit.Await;
import java.lang.reflect.Proxy;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

class RestartingKeeperTest {
  private static final Duration TIMEOUT = Duration.ofSeconds(30);

  private final AtomicInteger heartbeats = new AtomicInteger();

  private Keeper countingKeeper() {
    return (Keeper)
        Proxy.newProxyInstance(
            Keeper.class.getClassLoader(),
            new Class<?>[] {Keeper.class},
            (proxy, method, arguments) -> {
              if (method.getName().equals("heartbeat")) {
                heartbeats.incrementAndGet();
              }
              return null;
            });
  }

  private static boolean isStartupThreadAlive() {
    return Thread.getAllStackTraces().keySet().stream()
        .anyMatch(thread -> thread.getName().equals("keeper-start"));
  }

  @Test
  void sendsHeartbeatsFromStartupUntilCallerTakesOver() {
    try (RestartingKeeper keeper =
        new RestartingKeeper(
            null, onExit -> countingKeeper(), reason -> {}, WorkloadCgroups.unavailable("none"))) {
      Await.until(TIMEOUT, "heartbeats", () -> heartbeats.get() >= 3);
      keeper.heartbeat();
      Await.until(TIMEOUT, "the startup heartbeat thread exits", () -> !isStartupThreadAlive());
      int before = heartbeats.get();
      keeper.heartbeat();
      assertThat(heartbeats).hasValue(before + 1);
    }
  }
}
