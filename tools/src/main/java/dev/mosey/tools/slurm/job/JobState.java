package dev.mosey.tools.slurm.job;

import dev.mosey.protocol.option.Failure;
import java.util.EnumSet;
import java.util.Set;

/** Slurm's job states by their short names. Filters accept all of them, though some never occur. */
public enum JobState {
  PD("PENDING"),
  R("RUNNING"),
  S("SUSPENDED"),
  CF("CONFIGURING"),
  CG("COMPLETING"),
  RD("RESV_DEL_HOLD"),
  RF("REQUEUE_FED"),
  RH("REQUEUE_HOLD"),
  RQ("REQUEUED"),
  RS("RESIZING"),
  RV("REVOKED"),
  SE("SPECIAL_EXIT"),
  SI("SIGNALING"),
  SO("STAGE_OUT"),
  ST("STOPPED"),
  // The terminal states follow.
  CD("COMPLETED"),
  CA("CANCELLED"),
  F("FAILED"),
  TO("TIMEOUT"),
  OOM("OUT_OF_MEMORY"),
  NF("NODE_FAIL"),
  BF("BOOT_FAIL"),
  DL("DEADLINE"),
  PR("PREEMPTED");

  /** The states of unfinished jobs. */
  public static final Set<JobState> ACTIVE = Set.of(PD, R, S, CF, CG);

  public static final Set<JobState> ALL = Set.of(values());

  private final String longName;

  JobState(String longName) {
    this.longName = longName;
  }

  public String longName() {
    return longName;
  }

  public boolean isTerminal() {
    return compareTo(CD) >= 0;
  }

  /**
   * Parses a list such as {@code PD,running} or {@code all}. RUNNING includes CONFIGURING and
   * COMPLETING.
   */
  public static Set<JobState> parseList(String text) {
    Set<JobState> states = EnumSet.noneOf(JobState.class);
    for (String name : text.split(",")) {
      states.addAll(name.equalsIgnoreCase("all") ? ALL : Set.of(parse(name.strip())));
    }
    if (states.contains(R)) {
      states.addAll(Set.of(CF, CG));
    }
    return states;
  }

  private static JobState parse(String name) {
    for (JobState state : values()) {
      if (state.name().equalsIgnoreCase(name) || state.longName.equalsIgnoreCase(name)) {
        return state;
      }
    }
    throw Failure.refused(
        "Invalid job state specified: " + name,
        "use PENDING, RUNNING, SUSPENDED, COMPLETED, CANCELLED, FAILED, TIMEOUT, OUT_OF_MEMORY or"
            + " NODE_FAIL");
  }
}
