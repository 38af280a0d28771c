package dev.mosey.tools.slurm;

import static dev.mosey.tools.slurm.option.SlurmOption.flag;
import static dev.mosey.tools.slurm.option.SlurmOption.ignored;
import static dev.mosey.tools.slurm.option.SlurmOption.satisfied;
import static dev.mosey.tools.slurm.option.SlurmOption.value;

import dev.mosey.protocol.option.Command;
import dev.mosey.tools.command.CommandContext;
import dev.mosey.tools.json.NodeKey;
import dev.mosey.tools.slurm.field.NodeFields;
import dev.mosey.tools.slurm.format.LineFormat;
import dev.mosey.tools.slurm.format.RowOrder;
import dev.mosey.tools.slurm.node.SlurmNode;
import dev.mosey.tools.slurm.option.HostList;
import dev.mosey.tools.slurm.option.NodeNames;
import dev.mosey.tools.slurm.option.OptionTable;
import dev.mosey.tools.slurm.option.OptionValues;
import dev.mosey.tools.slurm.option.Partitions;
import dev.mosey.tools.slurm.option.SlurmCommand;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Predicate;
import java.util.stream.Stream;

/** Implements the Slurm-compatible {@code sinfo} command, which lists partitions and nodes. */
public final class Sinfo {
  static final OptionTable OPTIONS =
      OptionTable.of(
          "sinfo",
          List.of(
              flag("-N, --Node", "Print one row for each node and partition."),
              value("-n, --nodes", "NODES", "List only these nodes, e.g. n[1-3],login."),
              value("-p, --partition", "LIST", "List only these partitions.")
                  .env("SINFO_PARTITION"),
              flag("-a, --all", "List all partitions, despite SINFO_PARTITION.").env("SINFO_ALL"),
              value(
                  "-t, --states",
                  "LIST",
                  "List only nodes in these states: idle, mix, alloc (which includes mix), drain,"
                      + " drained, draining or down."),
              flag("-d, --dead", "List only unreachable nodes."),
              flag("-r, --responding", "List only reachable nodes."),
              flag("-R, --list-reasons", "List unavailable nodes and GPUs, with the reason."),
              flag("-T, --reservation", "Report that there are no reservations."),
              flag("-s, --summarize", "Print one row for each partition."),
              flag("-l, --long", "Show more columns."),
              flag("-e, --exact", "Group only nodes whose CPUs, memory and load are equal."),
              value(
                      "-o, --format",
                      "FORMAT",
                      "Choose the columns as %[.][WIDTH]LETTER; a dot aligns right.")
                  .env("SINFO_FORMAT")
                  .overriding("Format"),
              value("-O, --Format", "LIST", "Choose the columns by name, e.g. NodeList:12,Gres.")
                  .overriding("format"),
              value("-S, --sort", "LIST", "Sort by these fields; a minus sign reverses one.")
                  .env("SINFO_SORT"),
              flag("-h, --noheader", "Omit the header line."),
              ClusterOptions.ITERATE,
              ClusterOptions.CLUSTERS,
              satisfied("--federation").env("SINFO_FEDERATION"),
              satisfied("--hide"),
              satisfied("--local").env("SINFO_LOCAL"),
              satisfied("--noconvert"),
              ignored("-v, --verbose")),
          ClusterOptions.structuredOutput("mosctl status"));

  private Sinfo() {}

  public static Command<CommandContext> command() {
    return SlurmCommand.of(
            OPTIONS,
            "List partitions and nodes (Slurm-compatible)",
            Sinfo::run,
            "sinfo prints one row for each partition and node state. The default partition 'mosey'"
                + " contains all nodes, and each node label is a partition of the nodes that have"
                + " the label.",
            "A node's state is idle (no tasks), mix (some slots in use), alloc (all slots in use),"
                + " drain (closed to some or all new tasks), drng (closed, but still running tasks)"
                + " or down* (unreachable).",
            NodeFields.TABLE.describe())
        .examples("sinfo", "sinfo -N", "sinfo -N -h -t idle -o '%N %c %m'");
  }

  private static int run(CommandContext context, OptionValues values) {
    ClusterOptions.noteOtherCluster(context, values);
    ClusterOptions.noteOperands(context, values, "use --nodes or --partition");
    if (values.has("reservation")) {
      context.out().println(Scontrol.NO_RESERVATIONS);
      return 0;
    }
    return ClusterOptions.repeat(context, values, () -> list(context, values));
  }

  private static void list(CommandContext context, OptionValues values) {
    Predicate<SlurmNode> filter = filter(context, values);
    String defaultOrder = values.has("Node") ? "N" : values.has("list-reasons") ? "E" : "#P,-t";
    RowOrder order = new RowOrder(values.text("sort", defaultOrder), NodeFields.TABLE);
    NodeFields fields = new NodeFields(context.caller());
    Partitions partitions = Partitions.fetch(context.client());
    boolean overridesVariable =
        values.isFromEnvironment("format")
            && Stream.of("summarize", "Node", "list-reasons").anyMatch(values::has);
    LineFormat format =
        LineFormat.of(
            overridesVariable ? values.without("format") : values,
            NodeFields.TABLE,
            defaultFormat(values, partitions),
            /* upperCaseSuffix= */ " ");
    boolean showsPartition =
        format.fields().contains("Partition") || format.fields().contains("PartitionName");
    List<String> keyFields =
        format.fields().stream()
            .filter(field -> NodeFields.separatesRows(field, values.has("exact")))
            .toList();
    boolean listsAll = values.has("all") && values.isFromEnvironment("partition");
    Map<List<String>, NodeFields.Row> rows = new LinkedHashMap<>();
    partitions
        .filter(listsAll ? null : values.text("partition"))
        .nodes()
        .forEach((partition, members) -> {
          List<SlurmNode> nodes = SlurmNode.sorted(members).stream().filter(filter).toList();
          if (nodes.isEmpty() && showsPartition && !values.has("Node")) {
            rows.put(List.of(partition), new NodeFields.Row(partition, nodes));
          }
          for (SlurmNode node : nodes) {
            List<String> key = new ArrayList<>(List.of(values.has("Node") ? node.name() : ""));
            keyFields.forEach(field ->
                key.add(fields.format(new NodeFields.Row(partition, List.of(node)), field)));
            List<SlurmNode> group =
                rows.computeIfAbsent(key, _ -> new NodeFields.Row(partition, new ArrayList<>()))
                    .nodes();
            if (!group.contains(node)) {
              group.add(node);
            }
          }
        });
    ClusterOptions.printHeader(context, values, format);
    for (NodeFields.Row row : order.sort(rows.values(), fields::sortKey)) {
      context.out().println(format.line(field -> fields.format(row, field)));
    }
  }

  private static Predicate<SlurmNode> filter(CommandContext context, OptionValues values) {
    List<String> names = NodeNames.resolve(context, HostList.expand(values.text("nodes", "")));
    NodeNames.noteUnknown(context, names);
    return SlurmNode.parseStates(values.text("states", "all"))
        .and(node -> !values.has("list-reasons") || values.has("states") || node.hasReason())
        .and(node -> !values.has("nodes") || names.contains(node.name()))
        .and(node -> !values.has(node.isResponding() ? "dead" : "responding"));
  }

  /** Returns Slurm's format for the options, with name columns that fit the longest name. */
  private static String defaultFormat(OptionValues values, Partitions partitions) {
    boolean isLong = values.has("long");
    String partition = widest("PARTITION", partitions.nodes().keySet().stream()) + "P";
    if (values.has("summarize")) {
      return "%" + partition + " %.5a %.10l %.16F %N";
    }
    if (values.has("Node")) {
      int width =
          widest(
                  "NODELIST",
                  partitions.nodes().get(Partitions.DEFAULT).stream()
                      .map(node -> node.text(NodeKey.NAME)))
              + 1;
      return "%"
          + width
          + "N %.6D %."
          + partition
          + (isLong ? " %.11T %4c %.8z %.6m %.8d %.6w %.8f %20E" : " %6t");
    }
    if (values.has("list-reasons")) {
      return isLong ? "%20E %12U %19H %6t %N" : "%20E %9u %19H %N";
    }
    return "%"
        + partition
        + " %.5a %.10l "
        + (isLong ? "%.10s %.4r %.8h %.10g %.6D %.11T %N" : "%.6D %.6t %N");
  }

  private static int widest(String heading, Stream<String> names) {
    return names.mapToInt(String::length).reduce(heading.length(), Math::max);
  }
}
