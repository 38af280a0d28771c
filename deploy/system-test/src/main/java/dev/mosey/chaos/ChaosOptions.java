package dev.mosey.chaos;

import dev.mosey.chaos.HistoryChecker.Guarantee;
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
 * @param unfinishedJobsMax the maximum number of unfinished jobs
 * @param usesPostgres true to store the job records in PostgreSQL
 * @param verifiesChecker true to disable each safety mechanism in turn and expect a violation
 * @param disabledMechanism the safety mechanism to disable in order to test the checker, or null
 */
record ChaosOptions(
    Path distribution,
    long seed,
    double minutes,
    double leaseSeconds,
    int unfinishedJobsMax,
    boolean usesPostgres,
    boolean verifiesChecker,
    SafetyMechanism disabledMechanism) {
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
          .of(
              Values.words(
                  Stream.of(SafetyMechanism.values()).map(SafetyMechanism::settingName).toList()));
  private static final Option PROVE =
      Option.flag(
          "--prove", "Disable each safety mechanism in turn, and fail if the checker misses one.");

  static final Command<?> COMMAND =
      Command.named("chaos", "Run jobs on five local nodes while injecting faults")
          .options(MINUTES, SEED, LEASE, WORK, STORE, WITHOUT, PROVE)
          .lenient()
          .exits(
              "0:no guarantee was violated",
              "1:a guarantee was violated, or too few tasks migrated; logs and journals are kept",
              "2:usage error")
          .examples("deploy/chaos --minutes 10 --seed 7", "deploy/chaos --prove --minutes 0.5");

  /** A safety mechanism that can be disabled. */
  enum SafetyMechanism {
    LEASES(EnumSet.of(Guarantee.DOUBLED)),
    SYNC(
        EnumSet.of(
            Guarantee.LOST, Guarantee.STALE_ATTEMPT, Guarantee.NOT_DONE, Guarantee.DUPLICATE_JOB)),
    CUT_BACK(EnumSet.of(Guarantee.OUTPUT));

    private final Set<Guarantee> expectedViolations;

    SafetyMechanism(Set<Guarantee> expectedViolations) {
      this.expectedViolations = expectedViolations;
    }

    /** Returns the guarantees of which at least one must be violated without this mechanism. */
    Set<Guarantee> expectedViolations() {
      return expectedViolations;
    }

    /** Returns the name used on the command line and under {@code mosd.unsafe}. */
    String settingName() {
      return name().toLowerCase(Locale.ROOT).replace('_', '-');
    }
  }

  /**
   * Builds the options from the parsed command line.
   *
   * @throws Failure if an option is invalid
   */
  static ChaosOptions of(Path distribution, Parsed<?> parsed) {
    return new ChaosOptions(
        distribution,
        parsed.number(SEED, System.nanoTime() & 0xFFFFFF, 0, 1_000_000_000_000_000L),
        parseNumber(parsed, MINUTES, 5, 0.1, 10_000),
        parseNumber(parsed, LEASE, 10, 1, 600),
        (int) parsed.number(WORK, 40, 1, 10_000),
        "postgresql".equals(parsed.text(STORE)),
        parsed.has(PROVE),
        Stream.of(SafetyMechanism.values())
            .filter(mechanism -> mechanism.settingName().equals(parsed.text(WITHOUT)))
            .findFirst()
            .orElse(null));
  }

  /** Returns a copy with the given mechanism disabled. */
  ChaosOptions withDisabled(SafetyMechanism mechanism) {
    return new ChaosOptions(
        distribution,
        seed,
        minutes,
        leaseSeconds,
        unfinishedJobsMax,
        usesPostgres,
        /* verifiesChecker= */ false,
        mechanism);
  }

  private static double parseNumber(
      Parsed<?> parsed, Option option, double defaultValue, double min, double max) {
    String text = parsed.text(option, String.valueOf(defaultValue));
    try {
      double value = Double.parseDouble(text);
      if (value >= min && value <= max) {
        return value;
      }
    } catch (NumberFormatException e) {
      // Falls through to the out-of-range error.
    }
    throw Failure.usage(
        option.name() + " takes a number from " + min + " to " + max + ", not '" + text + "'",
        /* hint= */ null);
  }
}
