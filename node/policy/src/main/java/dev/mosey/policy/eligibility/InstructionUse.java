package dev.mosey.policy.eligibility;

import java.util.ArrayList;
import java.util.List;

/**
 * The instruction sets that a job can use, each with its first source. The job needs those that its
 * current CPU has. Earlier CPUs add nothing, because the job could leave them only for a CPU with
 * the sets that its code contained.
 */
public record InstructionUse(List<Source> sources) {
  /** A job whose code has no optional instructions, or has not been sampled yet. */
  public static final InstructionUse BASIC =
      new InstructionUse(List.of(new Source("", CpuFeatures.BASIC, /* isLasting= */ false)));

  /** A job whose code is unknown or is not to be trusted. */
  public static final InstructionUse ALL =
      new InstructionUse(List.of(new Source("", ~0L, /* isLasting= */ false)));

  /**
   * A file or other code.
   *
   * @param name the name for messages, or "" if there is none
   * @param features the {@link CpuFeatures} that it can use
   * @param isLasting true if the sets stay needed after the code has exited, because it may have
   *     been built for this CPU and may run again
   */
  public record Source(String name, long features, boolean isLasting) {
    static final Source GENERATED =
        new Source("the job's generated code", ~CpuFeatures.RARE, /* isLasting= */ false);

    /** Stays needed, because the kernel no longer lists a restored job's keys as allocated. */
    public static final Source PROTECTION_KEYS =
        new Source(
            "a job with memory protection keys",
            ProcessCode.PROTECTION_KEYS,
            /* isLasting= */ true);

    /** Returns the source for lasting sets that another daemon has found. */
    public static Source earlierProgram(long features) {
      return new Source("one of the job's own programs", features, /* isLasting= */ true);
    }

    /** Returns the source for a file that could not be decoded. */
    public static Source unscanned(String path) {
      return new Source(path + " (not scanned)", ~0L, /* isLasting= */ false);
    }
  }

  /** Copies the sources. */
  public InstructionUse {
    sources = List.copyOf(sources);
  }

  /** Returns the use that an image records, which has no file names. */
  static InstructionUse ofImage(long features, long lastingFeatures) {
    return BASIC
        .plus(Source.earlierProgram(lastingFeatures))
        .plus(new Source("the job's code", features, /* isLasting= */ false));
  }

  /** Returns the sets of all sources. */
  public long features() {
    return sources.stream().mapToLong(Source::features).reduce(0, (a, b) -> a | b);
  }

  /** Returns the part that stays needed when the job's current programs have exited. */
  public InstructionUse lasting() {
    return new InstructionUse(sources.stream().filter(Source::isLasting).toList());
  }

  /** Adds the source unless it has no new set, which keeps the list short. */
  public InstructionUse plus(Source source) {
    long known = source.isLasting() ? lasting().features() | CpuFeatures.BASIC : features();
    if ((source.features() & ~known) == 0) {
      return this;
    }
    List<Source> all = new ArrayList<>(sources);
    all.add(source);
    return new InstructionUse(all);
  }

  /** Returns the union of both uses. */
  public InstructionUse plus(InstructionUse other) {
    InstructionUse sum = this;
    for (Source source : other.sources) {
      sum = sum.plus(source);
    }
    return sum;
  }

  /** Names the first source that can use one of the sets, and those of its sets. */
  String describe(long missingFeatures) {
    Source source =
        sources.stream()
            .filter(candidate -> (candidate.features() & missingFeatures) != 0)
            .findFirst()
            .orElseThrow();
    return CpuFeatures.describe(source.features() & missingFeatures)
        + (source.name().isEmpty() ? "" : ", which " + source.name() + " may use");
  }
}
