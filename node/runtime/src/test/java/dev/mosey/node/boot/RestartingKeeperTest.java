package dev.mosey.node.boot;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.node.keeper.Keeper;
import dev.mosey.node.keeper.WorkloadCgroups;
import dev.mosey.node.testcluster.Await;
import java.lang.reflect.Proxy;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

class RestartingKeeperTest {
  private static final Duration PATIENCE = Duration.ofSeconds(30);

  private final AtomicInteger heartbeats = new AtomicInteger();

  private Keeper counting() {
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

  private static boolean beatsByItself() {
    return Thread.getAllStackTraces().keySet().stream()
        .anyMatch(thread -> thread.getName().equals("keeper-start"));
  }

  @Test
  void heartbeatsGoOutFromTheBeginningUntilSomebodyElseGivesThem() {
    try (RestartingKeeper keeper =
        new RestartingKeeper(null, onEnd -> counting(), why -> {}, WorkloadCgroups.none("none"))) {
      Await.until(PATIENCE, "heartbeats", () -> heartbeats.get() >= 3);
      keeper.heartbeat();
      Await.until(PATIENCE, "the startup heartbeat thread exits", () -> !beatsByItself());
      int before = heartbeats.get();
      keeper.heartbeat();
      assertThat(heartbeats).hasValue(before + 1);
    }
  }
}
