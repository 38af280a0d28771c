package dev.mosey.tools.slurm;

import dev.mosey.protocol.option.Command;
import dev.mosey.protocol.option.Option;
import dev.mosey.tools.command.CommandContext;
import dev.mosey.tools.json.JsonValue;
import dev.mosey.tools.slurm.SlurmFields.Column;
import dev.mosey.tools.slurm.option.Partitions;
import dev.mosey.tools.slurm.option.SlurmArguments;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Implements the Slurm-compatible {@code sinfo} command, which lists partitions and nodes. */
public final class Sinfo {
  private static final SlurmArguments PARSER =
      new SlurmArguments(
          "sinfo",
          /* stopsAtOperand= */ false,
          "N,Node o,format: O,Format: h,noheader l,long s,summarize p,partition: n,nodes: t,states:"
              + " a,all e,exact r,responding d,dead R,list-reasons M,clusters: S,sort: v,verbose"
              + " i,iterate: help usage V,version");

  private static final String DEFAULT_FORMAT = "%9P %5a %10l %6D %6t %N";
  private static final String NODE_FORMAT = "%10N %6D %9P %6t";
  private static final Pattern FORMAT_SPECIFIER = Pattern.compile("%(\\.?)(\\d*)([a-zA-Z])([^%]*)");

  private Sinfo() {}

  public static Command<CommandContext> command() {
    return SlurmTool.of("sinfo", "List partitions and nodes (Slurm-compatible)", PARSER, Sinfo::run)
        .details(
            "sinfo prints one row for each partition and node state. The default partition 'mosey'"
                + " contains all nodes, and each node label is a partition of the nodes that have"
                + " the label.",
            "A node's state is idle (no tasks), mix (some slots in use), alloc (all slots in use),"
                + " drain (closed to some or all new tasks) or down (not up).",
            "Fields for --format: %P and %R partition, %a availability, %l time limit, %D node"
                + " count, %t and %T state, %N and %n node names, %c slots, %m memory in MB, %e"
                + " free memory in MB, %O load. In a row for several nodes, %c, %m, %e and %O"
                + " describe the first node. %G prints (null), %p prints 1, and other fields print"
                + " N/A.",
            "Accepted but ignored: --all, --clusters, --dead, --exact, --Format, --iterate,"
                + " --list-reasons, --long, --responding, --sort, --summarize and --verbose.",
            SlurmTool.COMMON_HELP)
        .options(options())
        .examples("sinfo", "sinfo -N", "sinfo -N -h -t idle -o '%N %c %m'");
  }

  private static Option[] options() {
    return new Option[] {
      Option.flag("-N, --Node", "Print one row for each node and partition."),
      Option.value("-n, --nodes", "LIST", "List only these nodes, e.g. n[1-3],login."),
      Option.value("-p, --partition", "LIST", "List only these partitions."),
      Option.value(
          "-t, --states",
          "LIST",
          "List only nodes in these states: idle, mix, alloc, drain or down."),
      Option.value(
          "-o, --format", "FORMAT", "Choose the columns as %[.][WIDTH]LETTER; a dot aligns right."),
      Option.flag("-h, --noheader", "Omit the header line.")
    };
  }

  private static int run(CommandContext context, SlurmArguments.Result arguments) {
    Partitions partitions = Partitions.fetch(context.client());
    String format =
        arguments.has("format")
            ? arguments.text("format")
            : arguments.has("Node") ? NODE_FORMAT : DEFAULT_FORMAT;
    List<Column> columns = new ArrayList<>();
    Matcher specifier = FORMAT_SPECIFIER.matcher(format);
    while (specifier.find()) {
      int width = specifier.group(2).isEmpty() ? 0 : Integer.parseInt(specifier.group(2));
      String letter = specifier.group(3);
      columns.add(
          new Column(
              letter, header(letter), width, !specifier.group(1).isEmpty(), specifier.group(4)));
    }
    if (!arguments.has("noheader")) {
      printRow(context, columns.stream().map(column -> column.fit(column.header(), "")).toList());
    }
    List<String> letters = columns.stream().map(Column::name).toList();
    boolean showsPartition = letters.contains("P") || letters.contains("R");
    String partitionList =
        arguments.has("partition") || showsPartition
            ? arguments.text("partition")
            : Partitions.DEFAULT;
    boolean oneRowPerPartition =
        List.of("P", "R", "a", "l").containsAll(letters); // no per-node fields
    partitions
        .filter(partitionList)
        .nodes()
        .forEach(
            (partition, nodes) -> {
              Map<String, List<JsonValue>> rows = new TreeMap<>();
              for (JsonValue node : nodes) {
                if (matchesFilters(arguments, node)) {
                  String key =
                      arguments.has("Node")
                          ? node.text("name")
                          : oneRowPerPartition ? "" : state(node);
                  rows.computeIfAbsent(key, rowKey -> new ArrayList<>()).add(node);
                }
              }
              for (List<JsonValue> row : rows.values()) {
                printRow(
                    context,
                    columns.stream()
                        .map(column -> column.fit(value(column.name(), partition, row), ""))
                        .toList());
              }
            });
    return 0;
  }

  private static boolean matchesFilters(SlurmArguments.Result arguments, JsonValue node) {
    boolean matchesName =
        !arguments.has("nodes")
            || Scontrol.expandHostList(arguments.text("nodes")).contains(node.text("name"));
    String states =
        arguments.has("states") ? arguments.text("states").toLowerCase(Locale.ROOT) : "all";
    return matchesName
        && (states.equals("all") || List.of(states.split(",")).contains(state(node)));
  }

  private static void printRow(CommandContext context, List<String> cells) {
    context.out().println(String.join("", cells).stripTrailing());
  }

  private static String header(String letter) {
    return switch (letter) {
      case "P", "R" -> "PARTITION";
      case "a" -> "AVAIL";
      case "l" -> "TIMELIMIT";
      case "D" -> "NODES";
      case "t", "T" -> "STATE";
      case "N" -> "NODELIST";
      case "n" -> "HOSTNAMES";
      case "c" -> "CPUS";
      case "m" -> "MEMORY";
      case "O" -> "CPU_LOAD";
      case "e" -> "FREE_MEM";
      case "G" -> "GRES";
      case "p" -> "PRIO_TIER";
      default -> "N/A";
    };
  }

  private static String value(String letter, String partition, List<JsonValue> nodes) {
    JsonValue firstNode = nodes.getFirst();
    return switch (letter) {
      case "P" -> partition.equals(Partitions.DEFAULT) ? partition + "*" : partition;
      case "R" -> partition;
      case "a" -> "up";
      case "l" -> "infinite";
      case "D" -> Integer.toString(nodes.size());
      case "t", "T" -> state(firstNode);
      case "N", "n" -> String.join(",", nodes.stream().map(node -> node.text("name")).toList());
      case "c" -> integerField(firstNode, "slots");
      case "m" -> integerField(firstNode, "memory_total_mb");
      case "O" -> firstNode.text("load", "N/A");
      case "e" -> integerField(firstNode, "memory_free_mb");
      case "G" -> "(null)";
      case "p" -> "1";
      default -> "N/A";
    };
  }

  private static String integerField(JsonValue node, String field) {
    double value = node.number(field);
    return Double.isNaN(value) ? "N/A" : Long.toString((long) value);
  }

  private static String state(JsonValue node) {
    if (!node.text("state", "up").equals("up")) {
      return "down";
    }
    if (!node.text("mode", "open").equals("open")) {
      return "drain";
    }
    double running = node.number("running");
    return Double.isNaN(running) || running == 0
        ? "idle"
        : running < node.number("slots") ? "mix" : "alloc";
  }

  /** Formats a partition for {@code scontrol show partition}. */
  static String formatPartition(String name, List<JsonValue> nodes) {
    return "PartitionName="
        + name
        + " Default="
        + (name.equals(Partitions.DEFAULT) ? "YES" : "NO")
        + " MaxTime=UNLIMITED State=UP TotalNodes="
        + nodes.size()
        + " Nodes="
        + value("N", name, nodes);
  }

  /** Formats a node for {@code scontrol show node}. */
  static String formatNode(JsonValue node) {
    return "NodeName="
        + node.text("name")
        + " CPUTot="
        + integerField(node, "slots")
        + "\n   RealMemory="
        + integerField(node, "memory_total_mb")
        + " FreeMem="
        + integerField(node, "memory_free_mb")
        + "\n   State="
        + state(node).toUpperCase(Locale.ROOT)
        + " Partitions="
        + String.join(",", Partitions.ofNode(node))
        + "\n";
  }
}
