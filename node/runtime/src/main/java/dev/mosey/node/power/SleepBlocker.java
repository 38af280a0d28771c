package dev.mosey.node.power;

import com.sun.security.auth.module.UnixSystem;
import dev.mosey.linux.SystemBus;
import dev.mosey.node.config.BootClock;
import dev.mosey.node.config.PowerSettings;
import dev.mosey.node.kernel.PowerSupplies;
import dev.mosey.node.load.UserActivityProbe;
import dev.mosey.policy.owner.AwakePolicy;
import java.io.IOException;
import java.nio.file.AccessDeniedException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.NullMarked;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Applies {@link AwakePolicy} through logind and GNOME, on a thread of its own. Both release the
 * locks when the daemon exits.
 */
@NullMarked
public final class SleepBlocker {
  private static final Logger LOG = LoggerFactory.getLogger(SleepBlocker.class);
  private static final Duration INTERVAL = Duration.ofSeconds(2);

  /** Picks up a new polkit rule, or a desktop session that has started since. */
  private static final long RETRY_MILLIS = 60_000;

  private static final String REASON = "Running tasks";
  private static final int GNOME_INHIBIT_SUSPEND = 4;
  private static final SystemBus.Target GNOME_SESSION =
      new SystemBus.Target(
          "org.gnome.SessionManager", "/org/gnome/SessionManager", "org.gnome.SessionManager");

  private final PowerSettings settings;
  private final PowerState state;
  private final UserActivityProbe activity;
  private final AwakePolicy policy;
  private final PowerSupplies supplies = new PowerSupplies(Path.of("/"));

  /** GNOME keeps the inhibitor for as long as this connection is open. */
  private @Nullable SystemBus desktopBus;

  private @Nullable Runnable logindLock;
  private long logindRetryMillis = Long.MIN_VALUE;
  private long desktopRetryMillis = Long.MIN_VALUE;
  private boolean hasAskedLogind;

  private SleepBlocker(PowerSettings settings, PowerState state, UserActivityProbe activity) {
    this.settings = settings;
    this.state = state;
    this.activity = activity;
    this.policy = new AwakePolicy(settings.suspendAfter().toMillis());
  }

  /** Runs until the process exits. Does nothing on a machine without systemd. */
  public static void start(PowerSettings settings, PowerState state, UserActivityProbe activity) {
    if (SystemLogind.isExpected()) {
      Executors.newSingleThreadScheduledExecutor(
              Thread.ofPlatform().daemon().name("sleep-blocker").factory())
          .scheduleWithFixedDelay(
              new SleepBlocker(settings, state, activity)::step,
              0,
              INTERVAL.toMillis(),
              TimeUnit.MILLISECONDS);
    }
  }

  private void step() {
    long now = BootClock.system().millis();
    if (state.takeResumed()) {
      policy.onResumed(now);
    }
    boolean isBusy = state.hasTasks() || policy.isBusy(now);
    AwakePolicy.Locks locks =
        policy.update(
            new AwakePolicy.Sample(
                state.hasTasks(),
                state.hasQueue(),
                isBusy && supplies.isOnBattery(),
                isBusy && activity.isDesktopInUse()),
            now);
    if (settings.keepsAwake()) {
      updateDesktopLock(locks != AwakePolicy.Locks.NONE, now);
      updateLogindLock(locks == AwakePolicy.Locks.ALL, now);
    }
    if (policy.takeSuspension(activity::idleMillis, now)) {
      suspend();
    }
  }

  private void updateLogindLock(boolean isNeeded, long now) {
    // Trying the lock once lets the doctor warn before a task depends on it.
    boolean isTrial = !hasAskedLogind || state.isBlockDenied();
    if (logindLock == null && (isNeeded || isTrial) && now >= logindRetryMillis) {
      try {
        logindLock = SystemLogind.blockSleep(REASON);
        hasAskedLogind = true;
        state.setBlockDenied(false);
      } catch (IOException e) {
        if (!state.isBlockDenied() && e instanceof AccessDeniedException) {
          LOG.warn("event=sleep-block-denied: the machine may suspend itself while it runs tasks");
          state.setBlockDenied(true);
        }
        logindRetryMillis = now + RETRY_MILLIS;
      }
    }
    if (logindLock != null && !isNeeded) {
      logindLock.run();
      logindLock = null;
    }
  }

  /** logind ignores a lock that belongs to the user whose desktop asks it to suspend. */
  private void updateDesktopLock(boolean isNeeded, long now) {
    Path socket = Path.of("/run/user/" + new UnixSystem().getUid() + "/bus");
    if (desktopBus != null && (!isNeeded || now >= desktopRetryMillis)) {
      // The session may have been replaced, so the inhibitor is renewed.
      SystemBus previous = desktopBus;
      desktopBus = isNeeded ? inhibitDesktop(socket, now) : null;
      previous.close();
    } else if (isNeeded && now >= desktopRetryMillis) {
      desktopBus = inhibitDesktop(socket, now);
    }
    if (!isNeeded) {
      desktopRetryMillis = Long.MIN_VALUE;
    }
  }

  private @Nullable SystemBus inhibitDesktop(Path socket, long now) {
    desktopRetryMillis = now + RETRY_MILLIS;
    SystemBus bus = null;
    try {
      if (Files.exists(socket)) {
        bus = new SystemBus(socket);
        bus.call(GNOME_SESSION, "Inhibit", "Mosey", /* window */ 0, REASON, GNOME_INHIBIT_SUSPEND)
            .run();
      }
      return bus;
    } catch (IOException notGnome) {
      if (bus != null) {
        bus.close();
      }
      return null;
    }
  }

  private void suspend() {
    LOG.info("event=suspending idle={}s", settings.suspendAfter().toSeconds());
    try {
      SystemLogind.suspend();
    } catch (IOException e) {
      LOG.warn("event=suspend-failed reason=\"{}\"", e.getMessage());
    }
  }
}
