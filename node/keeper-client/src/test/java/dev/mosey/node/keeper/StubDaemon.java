package dev.mosey.node.keeper;

import dev.mosey.node.config.KeeperSettings;
import java.time.Duration;
import java.util.concurrent.locks.LockSupport;

/**
 * A stub daemon that runs one workload of each kind until it is killed. The arguments are the
 * fence, the marker and the heartbeat timeout in milliseconds. Prints {@code ready PID} with the
 * keeper's pid.
 */
final class StubDaemon {
  private StubDaemon() {}

  /** Starts the workloads and sends heartbeats until killed. */
  public static void main(String[] arguments) {
    KeeperSettings settings =
        KeeperTestSupport.settings(Duration.ofMillis(Long.parseLong(arguments[2])));
    NativeKeeper keeper = KeeperTestSupport.startNativeKeeper(settings, arguments[0]);
    for (WorkloadKind kind : WorkloadKind.values()) {
      keeper.spawn(kind.spec(arguments[1]).build(), new KeeperTestSupport.Recorder());
    }
    System.out.println("ready " + keeper.pid());
    while (true) {
      keeper.heartbeat();
      LockSupport.parkNanos(Duration.ofMillis(50).toNanos());
    }
  }
}
