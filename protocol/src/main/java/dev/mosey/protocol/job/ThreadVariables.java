package dev.mosey.protocol.job;

import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/**
 * The variables that size a task's thread pools. MKL, OpenBLAS, BLIS and NumExpr follow {@code
 * OMP_NUM_THREADS}. Their own variables stay unset, because those would override a script's value.
 */
public final class ThreadVariables {
  /** Holds the count that Mosey has set. A user sets it to {@code off} to get no defaults. */
  private static final String MARKER = "MOSEY_THREADS";

  private static final String OPENMP = "OMP_NUM_THREADS";
  private static final List<String> NAMES =
      List.of(
          OPENMP,
          "NUMBA_NUM_THREADS",
          "RAYON_NUM_THREADS",
          "POLARS_MAX_THREADS",
          "TF_NUM_INTRAOP_THREADS",
          "GOMAXPROCS");

  private ThreadVariables() {}

  /** Returns the count that Mosey has set in this environment, or 0. */
  public static long countIn(Map<String, String> environment) {
    String count = environment.getOrDefault(MARKER, "");
    return count.matches("\\d{1,9}") ? Long.parseLong(count) : 0;
  }

  /** Removes the defaults that an environment has inherited from an enclosing job. */
  public static void removeDefaults(Map<String, String> environment) {
    if (countIn(environment) > 0) {
      String count = environment.remove(MARKER);
      NAMES.forEach(name -> environment.remove(name, count));
    }
  }

  /** True if the user has turned the defaults off, or has chosen a count. */
  public static boolean areOverridden(Map<String, String> environment) {
    return "off".equals(environment.get(MARKER)) || isUsers(environment, OPENMP);
  }

  /** Returns the variables to set, which leave the user's own values alone. */
  public static Map<String, String> defaults(Map<String, String> environment, long count) {
    Map<String, String> variables = new TreeMap<>();
    if (!areOverridden(environment)) {
      variables.put(MARKER, Long.toString(count));
      NAMES.stream()
          .filter(name -> !isUsers(environment, name))
          .forEach(name -> variables.put(name, Long.toString(count)));
    }
    return variables;
  }

  private static boolean isUsers(Map<String, String> environment, String name) {
    return environment.containsKey(name) && !environment.get(name).equals(environment.get(MARKER));
  }
}
