package dev.mosey.node.host.workload;

import java.util.concurrent.ThreadLocalRandom;
import org.jspecify.annotations.NullMarked;

/** Converts CPU times to the whole milliseconds of reports. */
@NullMarked
public final class CpuTime {
  private CpuTime() {}

  /** Rounds up or down at random, so that the sum of many short tasks has no bias. */
  public static long toMillis(long micros) {
    return (micros + ThreadLocalRandom.current().nextInt(1000)) / 1000;
  }
}
