package dev.mosey.policy.owner;

import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.MoveMode;

/**
 * Decides what happens to each task before its host sleeps or shuts down. Tasks are frozen rather
 * than migrated, because a freeze needs no free node and no pre-copy, and time is short.
 */
public final class SaveRules {
  /** A checkpoint can fail temporarily, for example just after the program has started. */
  private static final int ATTEMPTS_MAX = 3;

  /** A task's state on the host. */
  public enum Stage {
    STARTING,
    RUNNING,
    /** A checkpoint or a migration is in progress. */
    SAVING,
    /** The task has stopped, and the host keeps its checkpoint until the home has a copy. */
    SENDING
  }

  /** The next step for a task. */
  public enum Step {
    FREEZE,
    MIGRATE,
    WAIT,
    GIVE_UP
  }

  private SaveRules() {}

  /** False for a task that sleeps together with its home, and so loses nothing. */
  public static boolean isAtRisk(PowerEvent event, boolean isOnHome) {
    return event == PowerEvent.SHUTDOWN || !isOnHome;
  }

  /** Returns the next step, given the number of attempts to save the running task so far. */
  public static Step next(JobSpec spec, Stage stage, int attempts, boolean isHomeReachable) {
    if (!isHomeReachable && (spec.exports() != null || spec.attached() != null)) {
      return Step.GIVE_UP; // A checkpoint would block on the home's files or the client's streams.
    }
    MoveMode mode = spec.movesBy();
    return switch (stage) {
      case STARTING -> isHomeReachable ? Step.FREEZE : Step.GIVE_UP;
      case SAVING -> mode.saves() || isHomeReachable ? Step.WAIT : Step.GIVE_UP;
      case SENDING -> isHomeReachable ? Step.WAIT : Step.GIVE_UP;
      case RUNNING -> {
        if (attempts >= ATTEMPTS_MAX) {
          yield Step.GIVE_UP;
        }
        if (mode.saves()) {
          yield Step.FREEZE;
        }
        yield mode.moves() && isHomeReachable ? Step.MIGRATE : Step.GIVE_UP;
      }
    };
  }

  /** Explains why a task is still on the host when the host stops waiting. */
  public static String explain(MoveMode mode, Stage stage, boolean isHomeReachable) {
    if (!isHomeReachable && mode.moves() && stage != Stage.SENDING) {
      return "its home was unreachable";
    }
    return switch (stage) {
      case STARTING -> "it was still starting";
      case SAVING -> "its checkpoint or migration did not finish in time";
      case SENDING -> "its checkpoint did not reach its home";
      case RUNNING -> {
        if (mode.saves()) {
          yield "its checkpoint failed";
        }
        yield mode.moves() ? "no other node could take it" : "migration is off for this job";
      }
    };
  }
}
