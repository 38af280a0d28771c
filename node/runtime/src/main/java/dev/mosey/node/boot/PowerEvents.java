package dev.mosey.node.boot;

import dev.mosey.node.power.SleepInhibitor;
import dev.mosey.node.schedule.Scheduler;
import dev.mosey.policy.owner.InhibitorStatus;
import dev.mosey.policy.owner.PowerEvent;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.function.BooleanSupplier;
import org.apache.pekko.actor.typed.ActorRef;

/**
 * Forwards logind's announcements to the scheduler.
 *
 * @param isLeaving true once the daemon is stopping or restarting, after which the node must not
 *     reopen
 */
record PowerEvents(ActorRef<Scheduler.Command> scheduler, BooleanSupplier isLeaving)
    implements SleepInhibitor.Listener {
  void start() {
    SleepInhibitor.start(this);
  }

  @Override
  public CompletableFuture<Void> prepare(PowerEvent event, Duration timeout) {
    CompletableFuture<Void> done = new CompletableFuture<>();
    scheduler.tell(new Scheduler.PreparePowerDown(event, timeout, done));
    return done;
  }

  @Override
  public void resume() {
    if (!isLeaving.getAsBoolean()) {
      scheduler.tell(new Scheduler.PowerResumed());
    }
  }

  @Override
  public void onStatus(InhibitorStatus status) {
    scheduler.tell(new Scheduler.InhibitorChanged(status));
  }
}
