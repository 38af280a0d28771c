package dev.mosey.node.host.step;

import java.util.Map;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * Keeps each job's mpirun from binding its ranks to the first cores, which other jobs also choose.
 */
public final class MpiBinding {
  /** The variables are those of Open MPI 4, Open MPI 5, Intel MPI and MVAPICH2. */
  private static final Map<String, String> OFF =
      Map.of(
          "OMPI_MCA_hwloc_base_binding_policy",
          "none",
          "PRTE_MCA_hwloc_default_binding_policy",
          "none",
          "I_MPI_PIN",
          "0",
          "MV2_ENABLE_AFFINITY",
          "0");

  /**
   * Open MPI 5 rejects several cores per rank without binding, and the others would ignore their
   * settings.
   */
  private static final Pattern CHOICE =
      Pattern.compile(
          "(?i):pe(-list)?=|-cpus-per-(proc|rank)|rankfile|_binding_policy"
              + "|I_MPI_PIN|MV2_(CPU|ENABLE_AFFINITY)");

  private MpiBinding() {}

  /** True if a command, script or variable says where ranks run. */
  public static boolean isChosenIn(String text) {
    return CHOICE.matcher(text).find();
  }

  /** Turns binding off, unless the job or its environment wants it. */
  public static void addTo(Map<String, String> environment, boolean wantsBinding) {
    // An enclosing job's defaults are no choice.
    if (environment.entrySet().containsAll(OFF.entrySet())) {
      environment.keySet().removeAll(OFF.keySet());
    }
    if (!wantsBinding
        && environment.entrySet().stream()
            .filter(variable ->
                Stream.of("OMPI_", "PRTE_", "I_MPI_", "MV2_")
                    .anyMatch(variable.getKey()::startsWith))
            .noneMatch(variable -> isChosenIn(variable.toString()))) {
      environment.putAll(OFF);
    }
  }
}
