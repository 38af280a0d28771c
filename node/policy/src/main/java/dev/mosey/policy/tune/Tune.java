package dev.mosey.policy.tune;

import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.Optional;

/**
 * Defines all tunes (cluster-wide tuning parameters) with their unit, default, range and
 * description.
 */
public enum Tune {
  /** The default is MOSIX's stability factor of 130 %, minus the migrating process itself. */
  DIFFERENTIAL(
      "differential",
      "processes",
      0.3,
      0,
      100,
      "how much lower the target's load must still be after a migration, in units of the load that"
          + " one process adds there; or by what fraction the target must be faster"),
  /** Prevents tasks from bouncing between nodes. */
  RESIDENCY(
      "residency",
      "s",
      5,
      0,
      86_400,
      "minimum time that a task stays on a node after migrating there"),
  /** Limits the herd effect when many nodes pick the same target. */
  MOVES_PER_ROUND(
      "moves-per-round",
      "moves",
      4,
      0,
      1_000,
      "maximum number of migrations that a node starts per round"),
  /** Lets new or idle nodes fill up quickly. */
  BATCH_PER_ROUND(
      "batch-per-round",
      "moves",
      16,
      0,
      1_000,
      "maximum migrations per round when the targets are idle or have just joined"),
  /** Prevents decisions based on stale reports. */
  REPORT_AGE_MAX(
      "report-age-max",
      "s",
      5,
      0.5,
      3_600,
      "maximum age of a load report that a migration may be based on"),
  ROUND("round", "s", 1, 0.2, 3_600, "interval between balancing rounds"),
  /** The low watermark for memory-driven migration, which MOSIX calls memory ushering. */
  MEMORY_LOW(
      "memory-low",
      "%",
      5,
      0,
      90,
      "free memory below which tasks migrate away regardless of load; no migration may push a"
          + " target below it"),
  /** The high watermark, at which memory-driven migration stops. */
  MEMORY_HIGH(
      "memory-high",
      "%",
      10,
      0,
      95,
      "free memory at which tasks stop migrating away; at least memory-low"),
  /** Triggers memory-driven migration before free memory runs out. */
  MEMORY_PRESSURE(
      "memory-pressure",
      "%",
      10,
      0,
      100,
      "memory stall time (PSI) above which checkpointable tasks migrate away and no task migrates"
          + " in; 100 = off"),
  LEASE_LIVE(
      "lease.live",
      "s",
      10,
      2,
      86_400,
      "lease duration for Java programs, and for live commands while a recent checkpoint exists"),
  LEASE_CHECKPOINT(
      "lease.checkpoint", "s", 10, 2, 86_400, "lease duration for tasks with --move checkpoint"),
  LEASE_RESTART(
      "lease.restart", "s", 10, 2, 86_400, "lease duration for tasks with --move restart"),
  /** Longer than the other leases, because expiry loses all of the task's work. */
  LEASE_NEVER(
      "lease.never",
      "s",
      600,
      2,
      604_800,
      "lease duration for --move never, and for live commands without a recent checkpoint"),
  LEASE_EXPIRY(
      "lease.expiry",
      "name",
      List.of("auto", "extend", "suspend", "kill"),
      "what happens to new jobs without --lease while their home is unreachable; auto = extend for"
          + " --move never and live with the default lease duration, otherwise suspend"),
  COST_SETUP(
      "cost.setup",
      "s",
      0.5,
      0,
      3_600,
      "assumed fixed cost of a migration, excluding the transfer, until measured for the target"
          + " node"),
  COST_BANDWIDTH(
      "cost.bandwidth", "MiB/s", 50, 0.001, 1_000_000, "assumed transfer rate for checkpoints"),
  COST_MARGIN(
      "cost.margin",
      "times",
      1.5,
      1,
      1_000,
      "minimum ratio of a migration's expected gain to its cost"),
  COST_IMAGE_MAX(
      "cost.image-max",
      "MiB",
      4_096,
      0,
      1_000_000_000,
      "largest checkpoint, or changing memory of a live job, that migrates automatically"),
  MOVE(
      "move",
      "name",
      List.of("never", "live"),
      "migration mode of new commands without --move; with live, a job that does not support"
          + " it stays on its node"),
  SYSTEM(
      "system",
      "name",
      List.of("host", "home"),
      "whose installed software new commands see without --system"),
  GPU_NAMES(
      "gpu-names",
      "name",
      List.of("uuid", "index"),
      "how CUDA_VISIBLE_DEVICES names the GPUs of new jobs; Slurm's commands use indices"),
  STABLE(
      "stable",
      "name",
      List.of("none", "packages"),
      "whether new jobs read the packages of conda, Python and R without asking their home at each"
          + " open"),
  POLICY(
      "policy",
      "name",
      List.of("opportunity-cost", "threshold", "static", "random", "round-robin"),
      "placement and migration policy; static, random and round-robin never migrate tasks");

  private final String wireName;
  private final String unit;
  private final String defaultValue;
  private final double minimum;
  private final double maximum;
  private final List<String> choices;
  private final String description;

  Tune(
      String wireName,
      String unit,
      double defaultValue,
      double minimum,
      double maximum,
      String description) {
    this.wireName = wireName;
    this.unit = unit;
    this.defaultValue = format(defaultValue);
    this.minimum = minimum;
    this.maximum = maximum;
    this.choices = List.of();
    this.description = description;
  }

  /** Creates a tune with a fixed set of choices, of which the first is the default. */
  Tune(String wireName, String unit, List<String> choices, String description) {
    this.wireName = wireName;
    this.unit = unit;
    this.defaultValue = choices.getFirst();
    this.minimum = 0;
    this.maximum = 0;
    this.choices = choices;
    this.description = description;
  }

  /** Returns the name used in {@code tune --set NAME=VALUE}. */
  public String wireName() {
    return wireName;
  }

  /** Returns the unit of the value. */
  public String unit() {
    return unit;
  }

  /** Returns the value that applies while the tune is not set. */
  public String defaultValue() {
    return defaultValue;
  }

  /** Returns the description shown to users. */
  public String description() {
    return description;
  }

  /** Returns the allowed choices, or an empty list for a numeric tune. */
  public List<String> choices() {
    return choices;
  }

  /** Describes the allowed values for users. */
  public String range() {
    return choices.isEmpty()
        ? format(minimum) + " to " + format(maximum)
        : String.join(" or ", choices);
  }

  /** Looks up a tune by its user-facing name. */
  public static Optional<Tune> findByName(String name) {
    return Arrays.stream(values()).filter(tune -> tune.wireName.equals(name)).findFirst();
  }

  /**
   * Validates a value and returns its canonical form. Accepts suffixes that match the unit, as in
   * {@code 10s}, {@code 2m} or {@code 5%}.
   *
   * @throws IllegalArgumentException with a user-facing message if the value is invalid
   */
  public String normalise(String text) {
    String value = text.strip().toLowerCase(Locale.ROOT);
    if (!choices.isEmpty()) {
      if (!choices.contains(value)) {
        throw new IllegalArgumentException("invalid value '" + text + "': expected " + range());
      }
      return value;
    }
    double number = parseNumber(value, text);
    if (!(number >= minimum && number <= maximum)) {
      throw new IllegalArgumentException(
          "'" + text + "' is out of range: expected " + range() + " " + unit);
    }
    return format(number);
  }

  private double parseNumber(String value, String text) {
    double factor = 1;
    String digits = value;
    if (unit.equals("s") && value.endsWith("ms")) {
      factor = 0.001;
      digits = value.substring(0, value.length() - 2);
    } else if (unit.equals("s") && value.matches(".*[smhd]")) {
      factor = List.of(1.0, 60.0, 3_600.0, 86_400.0).get("smhd".indexOf(lastChar(value)));
      digits = value.substring(0, value.length() - 1);
    } else if (value.endsWith(unit.toLowerCase(Locale.ROOT))) {
      digits = value.substring(0, value.length() - unit.length());
    }
    if (!digits.strip().matches("\\d{1,12}(\\.\\d{1,6})?")) {
      throw new IllegalArgumentException(
          "invalid value '"
              + text
              + "': expected a number (unit: "
              + unit
              + "), e.g. "
              + defaultValue);
    }
    return Double.parseDouble(digits.strip()) * factor;
  }

  private static char lastChar(String value) {
    return value.charAt(value.length() - 1);
  }

  private static String format(double number) {
    return number == Math.rint(number) ? Long.toString((long) number) : Double.toString(number);
  }
}
