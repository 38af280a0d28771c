package dev.mosey.chaos;

import dev.mosey.chaos.HistoryChecker.Promise;
import dev.mosey.protocol.option.Command;
import dev.mosey.protocol.option.Failure;
import dev.mosey.protocol.option.Option;
import dev.mosey.protocol.option.Parsed;
import dev.mosey.protocol.option.Values;
import java.nio.file.Path;
import java.util.EnumSet;
import java.util.Locale;
import java.util.Set;
import java.util.stream.Stream;

/**
 * The command-line options of a chaos run.
 *
 * @param distribution the directory of the built distribution
 * @param seed the seed of the fault plan
 * @param minutes how long to inject faults
 * @param leaseSeconds the lease of each job
 * @param work the maximum number of unfinished jobs
 * @param shared true to store the job records in PostgreSQL
 * @param prove true to disable each safety mechanism in turn and expect a violation
 * @param without the safety mechanism to disable in order to test the checker, or null
 */
record ChaosOptions(
    Path distribution,
    long seed,
    double minutes,
    double leaseSeconds,
    int work,
    boolean shared,
    boolean prove,
    Without without) {
  private static final Option MINUTES =
      Option.value("--minutes", "N", "Inject faults for N minutes (default: 5).");
  private static final Option SEED =
      Option.value("--seed", "S", "Choose the faults from this seed (default: random).");
  private static final Option LEASE =
      Option.value("--lease", "SECONDS", "Set the lease of each job (default: 10).");
  private static final Option WORK =
      Option.value("--work", "N", "Keep up to N jobs unfinished at once (default: 40).");
  private static final Option STORE =
      Option.value("--store", "KIND", "Use the embedded (default) or postgresql job store.")
          .of(Values.words("embedded", "postgresql"));
  private static final Option WITHOUT =
      Option.value("--without", "MECHANISM", "Disable one safety mechanism, to test the checker.")
          .of(Values.words(Stream.of(Without.values()).map(Without::word).toList()));
  private static final Option PROVE =
      Option.flag(
          "--prove", "Disable each safety mechanism in turn, and fail if the checker misses one.");

  static final Command<?> COMMAND =
      Command.named("chaos", "Run jobs on five local nodes while injecting faults")
          .options(MINUTES, SEED, LEASE, WORK, STORE, WITHOUT, PROVE)
          .lenient()
          .exits(
              "0:no guarantee was violated",
              "1:a guarantee was violated; logs and journals are kept",
              "2:usage error")
          .examples("deploy/chaos --minutes 10 --seed 7", "deploy/chaos --prove --minutes 0.5");

  /** A safety mechanism that can be disabled. */
  enum Without {
    LEASES(EnumSet.of(Promise.DOUBLED)),
    SYNC(EnumSet.of(Promise.LOST, Promise.WENT_BACK, Promise.NOT_DONE, Promise.TWICE_SUBMITTED)),
    CUT_BACK(EnumSet.of(Promise.OUTPUT));

    private final Set<Promise> missed;

    Without(Set<Promise> missed) {
      this.missed = missed;
    }

    /** Returns the guarantees of which at least one must be violated without this mechanism. */
    Set<Promise> missed() {
      return missed;
    }

    /** Returns the name used on the command line and under {@code mosd.unsafe}. */
    String word() {
      return name().toLowerCase(Locale.ROOT).replace('_', '-');
    }
  }

  /**
   * Builds the options from the parsed command line.
   *
   * @throws Failure if an option is invalid
   */
  static ChaosOptions of(Path distribution, Parsed<?> typed) {
    return new ChaosOptions(
        distribution,
        typed.number(SEED, System.nanoTime() & 0xFFFFFF, 0, 1_000_000_000_000_000L),
        number(typed, MINUTES, 5, 0.1, 10_000),
        number(typed, LEASE, 10, 1, 600),
        (int) typed.number(WORK, 40, 1, 10_000),
        "postgresql".equals(typed.text(STORE)),
        typed.has(PROVE),
        Stream.of(Without.values())
            .filter(each -> each.word().equals(typed.text(WITHOUT)))
            .findFirst()
            .orElse(null));
  }

  /** Returns a copy with the given mechanism disabled. */
  ChaosOptions without(Without promise) {
    return new ChaosOptions(
        distribution, seed, minutes, leaseSeconds, work, shared, false, promise);
  }

  private static double number(
      Parsed<?> typed, Option option, double otherwise, double least, double most) {
    String word = typed.text(option, String.valueOf(otherwise));
    try {
      double value = Double.parseDouble(word);
      if (value >= least && value <= most) {
        return value;
      }
    } catch (NumberFormatException notOne) {
      // Falls through to the out-of-range error.
    }
    throw Failure.usage(
        option.name() + " takes a number from " + least + " to " + most + ", not '" + word + "'",
        null);
  }
}
