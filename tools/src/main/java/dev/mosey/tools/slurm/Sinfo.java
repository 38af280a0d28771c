package dev.mosey.tools.slurm;

import dev.mosey.protocol.option.Command;
import dev.mosey.protocol.option.Option;
import dev.mosey.tools.CommandContext;
import dev.mosey.tools.json.JsonValue;
import dev.mosey.tools.slurm.SlurmFields.Column;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Implements the Slurm-compatible {@code sinfo} command, which lists partitions and nodes. */
public final class Sinfo {
  private static final SlurmArguments WORDS =
      new SlurmArguments(
          "sinfo",
          false,
          "N,Node o,format: O,Format: h,noheader l,long s,summarize p,partition: n,nodes: t,states:"
              + " a,all e,exact r,responding d,dead R,list-reasons M,clusters: S,sort: v,verbose"
              + " i,iterate: help usage V,version");

  private static final String USUAL = "%9P %5a %10l %6D %6t %N";
  private static final String BY_NODE = "%10N %6D %9P %6t";
  private static final Pattern SIGN = Pattern.compile("%(\\.?)(\\d*)([a-zA-Z])([^%]*)");

  private Sinfo() {}

  public static Command<CommandContext> command() {
    return SlurmTool.of("sinfo", "List partitions and nodes (Slurm-compatible)", WORDS, Sinfo::run)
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

  private static int run(CommandContext run, SlurmArguments.Read read) {
    Partitions partitions = Partitions.read(run.client());
    String format = read.has("format") ? read.text("format") : read.has("Node") ? BY_NODE : USUAL;
    List<Column> columns = new ArrayList<>();
    Matcher sign = SIGN.matcher(format);
    while (sign.find()) {
      int width = sign.group(2).isEmpty() ? 0 : Integer.parseInt(sign.group(2));
      String letter = sign.group(3);
      columns.add(new Column(letter, head(letter), width, !sign.group(1).isEmpty(), sign.group(4)));
    }
    if (!read.has("noheader")) {
      print(run, columns.stream().map(column -> column.fit(column.head(), "")).toList());
    }
    List<String> letters = columns.stream().map(Column::name).toList();
    boolean apart = letters.contains("P") || letters.contains("R");
    String wanted = read.has("partition") || apart ? read.text("partition") : Partitions.ALL;
    boolean whole = List.of("P", "R", "a", "l").containsAll(letters); // no per-node fields
    partitions
        .only(wanted)
        .nodes()
        .forEach(
            (partition, nodes) -> {
              Map<String, List<JsonValue>> rows = new TreeMap<>();
              for (JsonValue node : nodes) {
                if (isMeant(read, node)) {
                  String key = read.has("Node") ? node.text("name") : whole ? "" : state(node);
                  rows.computeIfAbsent(key, any -> new ArrayList<>()).add(node);
                }
              }
              for (List<JsonValue> row : rows.values()) {
                print(
                    run,
                    columns.stream().map(c -> c.fit(value(c.name(), partition, row), "")).toList());
              }
            });
    return 0;
  }

  private static boolean isMeant(SlurmArguments.Read read, JsonValue node) {
    boolean named =
        !read.has("nodes") || Scontrol.hostNames(read.text("nodes")).contains(node.text("name"));
    String states = read.has("states") ? read.text("states").toLowerCase(Locale.ROOT) : "all";
    return named && (states.equals("all") || List.of(states.split(",")).contains(state(node)));
  }

  private static void print(CommandContext run, List<String> cells) {
    run.out().println(String.join("", cells).stripTrailing());
  }

  private static String head(String letter) {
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
    JsonValue first = nodes.getFirst();
    return switch (letter) {
      case "P" -> partition.equals(Partitions.ALL) ? partition + "*" : partition;
      case "R" -> partition;
      case "a" -> "up";
      case "l" -> "infinite";
      case "D" -> Integer.toString(nodes.size());
      case "t", "T" -> state(first);
      case "N", "n" -> String.join(",", nodes.stream().map(node -> node.text("name")).toList());
      case "c" -> whole(first, "slots");
      case "m" -> whole(first, "memory_total_mb");
      case "O" -> first.text("load", "N/A");
      case "e" -> whole(first, "memory_free_mb");
      case "G" -> "(null)";
      case "p" -> "1";
      default -> "N/A";
    };
  }

  private static String whole(JsonValue node, String field) {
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
  static String partition(String name, List<JsonValue> nodes) {
    return "PartitionName="
        + name
        + " Default="
        + (name.equals(Partitions.ALL) ? "YES" : "NO")
        + " MaxTime=UNLIMITED State=UP TotalNodes="
        + nodes.size()
        + " Nodes="
        + value("N", name, nodes);
  }

  /** Formats a node for {@code scontrol show node}. */
  static String node(JsonValue node) {
    return "NodeName="
        + node.text("name")
        + " CPUTot="
        + whole(node, "slots")
        + "\n   RealMemory="
        + whole(node, "memory_total_mb")
        + " FreeMem="
        + whole(node, "memory_free_mb")
        + "\n   State="
        + state(node).toUpperCase(Locale.ROOT)
        + " Partitions="
        + String.join(",", Partitions.ofNode(node))
        + "\n";
  }
}
