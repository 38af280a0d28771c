package dev.mosey.node.boot;

import dev.mosey.node.cluster.ClusterLifecycle;
import dev.mosey.node.config.NodeSettings;
import dev.mosey.node.load.UserActivityProbe;
import dev.mosey.node.power.PowerState;
import dev.mosey.node.power.SleepBlocker;
import dev.mosey.node.power.SleepInhibitor;
import dev.mosey.node.power.WakeOnLan;
import dev.mosey.node.schedule.Scheduler;
import dev.mosey.policy.owner.InhibitorStatus;
import dev.mosey.policy.owner.PowerEvent;
import dev.mosey.protocol.wire.WakeTarget;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import org.apache.pekko.actor.typed.ActorRef;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Forwards logind's announcements to the scheduler, and tells the cluster how to wake the machine.
 *
 * @param isLeaving true once the daemon is stopping or restarting, after which the node must not
 *     reopen
 */
record PowerEvents(
    ActorRef<Scheduler.Command> scheduler,
    BooleanSupplier isLeaving,
    PowerState state,
    NodeSettings settings,
    ClusterLifecycle cluster,
    Supplier<String> host)
    implements SleepInhibitor.Listener {
  private static final Logger LOG = LoggerFactory.getLogger(PowerEvents.class);

  /** Lets the announcement leave the machine, even if there are no tasks to save. */
  private static final long ANNOUNCEMENT_MILLIS = 500;

  void start() {
    publishWakeTarget();
    SleepInhibitor.start(this);
    SleepBlocker.start(
        settings.power(),
        state,
        new UserActivityProbe(
            Path.of(settings.effectiveConfig().getString(NodeGuardian.DEVICES_SETTING))));
  }

  /** Call this also after a change of address. Blocks. */
  void publishWakeTarget() {
    if (!settings.power().wakesOnLan()) {
      return;
    }
    try {
      long memoryMb = (long) NodeCapacity.from(settings).resources().memoryMb();
      WakeTarget target = WakeOnLan.findTarget(host.get(), memoryMb).orElse(null);
      if (target == null) {
        LOG.warn("event=wake-unavailable: {} is not on an Ethernet card with IPv4", host.get());
      }
      cluster.setWakeTarget(target);
    } catch (IOException e) {
      LOG.warn("event=wake-unavailable: {}", e.getMessage());
    }
  }

  @Override
  public CompletableFuture<Void> prepare(PowerEvent event, Duration timeout) {
    CompletableFuture<Void> done = new CompletableFuture<>();
    scheduler.tell(new Scheduler.PreparePowerDown(event, timeout, done));
    if (event != PowerEvent.SLEEP || !settings.power().wakesOnLan()) {
      return done;
    }
    cluster.setAsleep(true);
    return CompletableFuture.allOf(
        done,
        new CompletableFuture<Void>()
            .completeOnTimeout(null, ANNOUNCEMENT_MILLIS, TimeUnit.MILLISECONDS));
  }

  @Override
  public void resume() {
    state.onResumed();
    cluster.setAsleep(false);
    if (!isLeaving.getAsBoolean()) {
      scheduler.tell(new Scheduler.PowerResumed());
    }
  }

  @Override
  public void onStatus(InhibitorStatus status) {
    scheduler.tell(new Scheduler.InhibitorChanged(status));
  }
}
