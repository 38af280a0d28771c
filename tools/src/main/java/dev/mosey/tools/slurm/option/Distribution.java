package dev.mosey.tools.slurm.option;

import dev.mosey.protocol.option.Failure;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.function.BiFunction;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Interprets {@code --distribution} and {@code SLURM_HOSTFILE}, which assign ranks to nodes. */
public final class Distribution {
  public static final String KEY = "distribution";
  public static final String HOST_FILE_VARIABLE = "SLURM_HOSTFILE";

  /** Passes the job's own order to its steps. */
  static final String HOSTS_VARIABLE = "SLURM_ARBITRARY_NODELIST";

  private static final String ARBITRARY = "arbitrary";
  private static final Pattern METHOD =
      Pattern.compile("(\\*|block|cyclic|arbitrary|plane=([1-9]\\d{0,8}))([:,].*)?");

  private Distribution() {}

  private static Matcher matcher(OptionValues values) {
    return METHOD.matcher(values.text(KEY, "block").toLowerCase(Locale.ROOT));
  }

  /** Returns a notice about the part of the option that has no effect, or null. */
  public static String notice(OptionValues values) {
    Matcher method = matcher(values);
    if (!method.matches()) {
      return "ignoring " + values.describe(KEY) + ": expected block, cyclic, plane=N or arbitrary";
    }
    return method.group(3) == null
        ? null
        : "ignoring '"
            + method.group(3)
            + "' in "
            + values.describe(KEY)
            + ": only the order of ranks can be chosen";
  }

  /** Returns the method without its ignored parts. */
  public static String method(OptionValues values) {
    Matcher method = matcher(values);
    return method.matches() ? method.group(1) : "block";
  }

  /** Returns how many ranks a node takes in its turn, or null if it takes all of its own. */
  public static String planeSize(OptionValues values) {
    Matcher method = matcher(values);
    return !method.matches() ? null : method.group(1).equals("cyclic") ? "1" : method.group(2);
  }

  /**
   * For a result of {@link #resolve}, returns each rank's host, or nothing if any order will do.
   */
  public static List<String> hostsByRank(OptionValues values) {
    return method(values).equals(ARBITRARY)
        ? HostList.expand(values.text("nodelist", ""))
        : List.of();
  }

  /**
   * Replaces host files by their content. With the arbitrary method, also sets the counts of tasks
   * and nodes.
   *
   * @param reader given an option's key and a file name, returns the lines
   */
  public static OptionValues resolve(
      OptionValues options,
      Map<String, String> environment,
      BiFunction<String, String, List<String>> reader) {
    OptionValues values = options;
    String file =
        values.text(
            "nodefile", values.text("nodelist", "").contains("/") ? values.text("nodelist") : null);
    if (file == null
        && !values.has("nodelist")
        && !environment.getOrDefault(HOST_FILE_VARIABLE, "").isEmpty()) {
      file = environment.get(HOST_FILE_VARIABLE);
      values = values.with(KEY, ARBITRARY);
    }
    if (file == null
        && !values.has("nodelist")
        && method(values).equals(ARBITRARY)
        && environment.containsKey(HOSTS_VARIABLE)) {
      values = values.with("nodelist", environment.get(HOSTS_VARIABLE));
    }
    if (file != null) {
      String hosts = hostsIn(reader.apply("nodelist", file));
      if (hosts.isEmpty()) {
        throw Failure.usage("'" + file + "' lists no nodes", "write one node name per line");
      }
      values = values.without("nodefile").with("nodelist", hosts);
    }
    if (values.text("exclude", "").contains("/")) {
      values = values.with("exclude", hostsIn(reader.apply("exclude", values.text("exclude"))));
    }
    List<String> hosts = hostsByRank(values);
    return hosts.isEmpty()
        ? values
        : withCounts(values, hosts, file == null ? "--nodelist" : "'" + file + "'");
  }

  private static String hostsIn(List<String> lines) {
    return String.join(",", HostList.expand(String.join("\n", lines).replaceAll("#.*", "")));
  }

  private static OptionValues withCounts(OptionValues values, List<String> hosts, String source) {
    int tasks = values.count("ntasks", hosts.size());
    if (tasks > hosts.size() && !values.isFromEnvironment("ntasks")) {
      throw Failure.usage(
          source + " names nodes for only " + hosts.size() + " of " + tasks + " tasks",
          "list a node once per task, or as NAME*COUNT");
    }
    List<String> used = hosts.subList(0, Math.min(tasks, hosts.size()));
    long nodes = used.stream().map(HostList::nodeName).distinct().count();
    if (values.text("nodes", "").matches("\\d+")
        && !values.isFromEnvironment("nodes")
        && values.count("nodes", 0) != nodes) {
      throw Failure.usage(
          values.describe("nodes")
              + " conflicts with "
              + source
              + ", which implies --nodes="
              + nodes,
          "remove --nodes");
    }
    return values
        .with("nodelist", String.join(",", used))
        .with("ntasks", Integer.toString(used.size()))
        .with("nodes", Long.toString(nodes));
  }
}
