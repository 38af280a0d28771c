package dev.mosey.sim.cluster;

import java.util.Arrays;
import java.util.stream.Stream;

/**
 * Times the half-second steps in which nodes gossip and balance, and skips idle time. Nodes step in
 * groups, called phases, so that they do not all act at the same instant.
 *
 * <p>The clock stops while no step could have an effect. Otherwise it runs for a while after each
 * change, and then in bursts at doubling intervals, because the predicted gain of a migration grows
 * with the task's age.
 */
final class StepClock {
  private static final long STEP_MILLIS = 500;
  private static final long SETTLE_MILLIS = 10_000;
  private static final long BURST_MILLIS = 3_000;

  /** The receiver of the steps. */
  interface Listener {
    void onStep(int phase, boolean isBalanceStep);

    /** Called before the first step after skipped time. */
    void onResume();

    /** False if steps can have no effect until a task arrives or finishes. */
    boolean needsSteps();
  }

  private final SimulatedCluster cluster;
  private final Listener listener;
  private final boolean skipsIdleTime;
  private final Alarm[] phaseAlarms;
  private final boolean[] balancesNext;
  private final Alarm resumeAlarm;
  private boolean isRunning;
  private long changedAtMillis;
  private long startedAtMillis;

  StepClock(SimulatedCluster cluster, int phases, boolean skipsIdleTime, Listener listener) {
    this.cluster = cluster;
    this.listener = listener;
    this.skipsIdleTime = skipsIdleTime;
    this.phaseAlarms = new Alarm[phases];
    this.balancesNext = new boolean[phases];
    this.resumeAlarm = new Alarm(cluster, this::resume);
    Arrays.setAll(phaseAlarms, phase -> new Alarm(cluster, () -> step(phase)));
  }

  void start() {
    isRunning = true;
    startedAtMillis = cluster.nowMillis();
    Arrays.fill(balancesNext, false);
    for (int phase = 0; phase < phaseAlarms.length; phase++) {
      phaseAlarms[phase].setAfter(phase * STEP_MILLIS / phaseAlarms.length);
    }
  }

  boolean isRunning() {
    return isRunning;
  }

  /** Called when a task has arrived, started, migrated or finished. */
  void onActivity() {
    changedAtMillis = cluster.nowMillis();
    resume();
  }

  private void resume() {
    if (skipsIdleTime && !isRunning && listener.needsSteps()) {
      resumeAlarm.cancel();
      listener.onResume();
      start();
    }
  }

  private void step(int phase) {
    boolean isBalanceStep = balancesNext[phase];
    balancesNext[phase] = !isBalanceStep;
    listener.onStep(phase, isBalanceStep);
    phaseAlarms[phase].setAfter(STEP_MILLIS);
    if (phase == 0 && !isBalanceStep) {
      stopIfIdle();
    }
  }

  private void stopIfIdle() {
    long quietMillis = cluster.nowMillis() - changedAtMillis;
    if (!listener.needsSteps()) {
      stop();
    } else if (skipsIdleTime
        && quietMillis >= SETTLE_MILLIS
        && cluster.nowMillis() - startedAtMillis >= BURST_MILLIS) {
      stop();
      resumeAlarm.setAfter(quietMillis);
    }
  }

  private void stop() {
    isRunning = false;
    Stream.of(phaseAlarms).forEach(Alarm::cancel);
  }
}
