package dev.mosey.node.host.command;

import dev.mosey.policy.balance.WriteRate;
import java.util.Optional;

/**
 * Schedules the samples from which {@code mosd-live} estimates a job's {@link WriteRate}. Guarded
 * by the lock of its {@link LiveWorkload}.
 */
final class WriteRateMeter {
  private static final double NANOS_PER_SECOND = 1e9;
  private static final int INTERVAL_SECONDS = 60;

  /** A job whose size changes by this share is sampled again at once. */
  private static final double SIZE_TOLERANCE = 0.25;

  private enum Step {
    SAMPLE,
    SHORT_TERM,
    LONG_TERM,
    WAIT
  }

  private Step step = Step.SAMPLE;
  private boolean awaitsReply;
  private long sampledAtNanos;
  private long sampledBytes;
  private long shortTermBytes;

  /** False until both intervals have been measured for a job of this size. */
  private boolean isMeasured;

  /** Discards the current sample, because the job has not run all the time since. */
  void restart() {
    step = Step.SAMPLE;
    awaitsReply = false;
  }

  /** Returns the command that is due, if any. */
  Optional<String> nextCommand(long rssBytes, long nowNanos) {
    double seconds = (nowNanos - sampledAtNanos) / NANOS_PER_SECOND;
    if (awaitsReply) {
      return Optional.empty();
    }
    boolean hasResized =
        step != Step.SHORT_TERM
            && Math.abs(rssBytes - sampledBytes) > SIZE_TOLERANCE * sampledBytes;
    if (step == Step.SAMPLE || hasResized || seconds >= INTERVAL_SECONDS) {
      step = Step.SHORT_TERM;
      sampledAtNanos = nowNanos;
      sampledBytes = rssBytes;
      isMeasured &= !hasResized;
      return Optional.of("sample");
    }
    awaitsReply =
        step != Step.WAIT && seconds >= (step == Step.SHORT_TERM ? 1 : WriteRate.LONG_TERM_SECONDS);
    return awaitsReply ? Optional.of("compare") : Optional.empty();
  }

  /** Returns a new estimate, if there is one. The first one assumes a constant rate. */
  Optional<WriteRate> onReply(HelperStatus.Changed reply) {
    if (!awaitsReply) {
      return Optional.empty();
    }
    awaitsReply = false;
    long longTermBytes = reply.changedBytes();
    if (step == Step.SHORT_TERM) {
      step = Step.LONG_TERM;
      shortTermBytes = reply.changedBytes();
      longTermBytes *= WriteRate.LONG_TERM_SECONDS;
      if (isMeasured) {
        return Optional.empty();
      }
    } else {
      step = Step.WAIT;
      isMeasured = true;
    }
    return Optional.of(
        new WriteRate(reply.memoryBytes(), shortTermBytes, longTermBytes, reply.otherBytes()));
  }
}
