package dev.mosey.tools.slurm.field;

import dev.mosey.protocol.job.Resources;
import dev.mosey.tools.caller.Caller;
import dev.mosey.tools.json.JsonValue;
import dev.mosey.tools.json.NodeKey;
import dev.mosey.tools.output.Units;
import dev.mosey.tools.slurm.format.FieldTable;
import dev.mosey.tools.slurm.format.SlurmText;
import dev.mosey.tools.slurm.format.TimeFormat;
import dev.mosey.tools.slurm.node.SlurmNode;
import dev.mosey.tools.slurm.option.Partitions;
import java.util.List;
import java.util.Locale;
import java.util.function.Function;
import java.util.function.ToLongFunction;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Computes the fields of sinfo, each of which describes a group of nodes in a partition. */
public final class NodeFields {
  public static final FieldTable TABLE =
      new FieldTable(
          "sinfo",
          """
          Partition,P PARTITION; PartitionName,R PARTITION; NodeList,N NODELIST; Nodes,D NODES
          NodeHost,n HOSTNAMES; NodeAddr,o NODE_ADDR; Port PORT; NodeAI,A NODES(A/I)
          NodeAIOT,F NODES(A/I/O/T); StateCompact,t STATE; StateLong,T STATE
          StateComplete STATECOMPLETE; Reason,E REASON; TimeStamp,H TIMESTAMP
          CPUs,c CPUS; CPUsState,C CPUS(A/I/O/T); CPUsLoad,O CPU_LOAD; Sockets,X SOCKETS
          SocketCoreThread,z S:C:T; Memory,m MEMORY; FreeMem,e FREE_MEM; AllocMem ALLOCMEM
          Features,f AVAIL_FEATURES; features_act,b ACTIVE_FEATURES; Gres,G GRES; GresUsed GRES_USED
          Available,a AVAIL up; AllocNodes,S ALLOCNODES all; Cluster,V CLUSTER N/A
          Comment COMMENT (null); Extra EXTRA (null); Cores,Y CORES 1; Threads,Z THREADS 1
          DefaultTime,L DEFAULTTIME n/a; Disk,d TMP_DISK 0; Groups,g GROUPS all
          MaxCPUsPerNode,B MAX_CPUS_PER_NODE UNLIMITED; OverSubscribe,h OVERSUBSCRIBE NO
          PreemptMode,M PREEMPT_MODE OFF; PriorityJobFactor,I PRIO_JOB_FACTOR 1
          PriorityTier,p,Priority PRIO_TIER 1; Root,r ROOT no; Size,s JOB_SIZE 1
          Time,l TIMELIMIT infinite; User,u USER Unknown; UserLong,U USER Unknown
          Version,v VERSION 22.05.8; Weight,w WEIGHT 1
          """);

  private final TimeFormat times;

  /** The nodes that one output line describes. There are none if a filter excluded them all. */
  public record Row(String partition, List<SlurmNode> nodes) {}

  public NodeFields(Caller caller) {
    times = new TimeFormat(caller);
  }

  /** True if nodes that differ in this field get separate rows. */
  public static boolean separatesRows(String field, boolean isExact) {
    return switch (field) {
      case "NodeList", "Nodes", "NodeAI", "NodeAIOT", "CPUsState" -> false;
      case "CPUs", "Sockets", "SocketCoreThread", "Memory", "FreeMem", "CPUsLoad" -> isExact;
      default -> true;
    };
  }

  /** Returns the value of a field, given its canonical name. */
  public String format(Row row, String field) {
    List<SlurmNode> nodes = row.nodes();
    return switch (field) {
      case "Partition" -> row.partition() + (row.partition().equals(Partitions.DEFAULT) ? "*" : "");
      case "PartitionName" -> row.partition();
      case "NodeList", "NodeHost" ->
          SlurmText.hostList(nodes.stream().map(SlurmNode::name).toList());
      case "Nodes" -> Integer.toString(nodes.size());
      case "NodeAI" -> format(row, "NodeAIOT").replaceFirst("/\\d+/\\d+$", "");
      case "NodeAIOT" -> countByUse(nodes, node -> Math.min(1, node.allocatedCpus()), node -> 1);
      case "CPUsState" -> countByUse(nodes, SlurmNode::allocatedCpus, SlurmNode::cpus);
      case "CPUs", "Sockets" -> minimum(nodes, node -> node.json().number(NodeKey.SLOTS));
      case "SocketCoreThread" -> minimum(nodes, node -> node.json().number(NodeKey.SLOTS)) + ":1:1";
      case "Memory" -> minimum(nodes, SlurmNode::memoryMb);
      case "FreeMem" ->
          range(nodes.stream().map(node -> node.json().number(NodeKey.MEMORY_FREE_MB)), "%.0f");
      // Mosey's load is per core, and Slurm's is the load average.
      case "CPUsLoad" ->
          range(
              nodes.stream()
                  .map(
                      node -> node.json().number(NodeKey.LOAD) * node.json().number(NodeKey.CORES)),
              "%.2f");
      default -> {
        String constant = TABLE.find(field).constant();
        if (constant != null) {
          yield constant;
        }
        yield nodes.isEmpty() ? "n/a" : formatCommon(nodes.getFirst(), field);
      }
    };
  }

  /** Returns a field that is equal for all nodes of a row. */
  private String formatCommon(SlurmNode node, String field) {
    JsonValue json = node.json();
    return switch (field) {
      case "StateCompact" -> node.state().shortName();
      case "StateLong" -> node.state().longName();
      case "StateComplete" -> node.stateWithFlags();
      case "Reason" -> node.reason();
      case "TimeStamp" -> times.format(Units.parseInstant(json.text(NodeKey.AWAY)), "Unknown");
      case "NodeAddr" -> json.text(NodeKey.ADDRESS, node.name()).replaceAll(".*@|:\\d+$", "");
      case "Port" -> json.text(NodeKey.ADDRESS, "0").replaceFirst(".*:", "");
      case "AllocMem" -> Long.toString(node.allocated(Resources.MEMORY_MB));
      case "Features", "features_act" ->
          SlurmText.orNull(
              Partitions.ofNode(json).stream().skip(1).collect(Collectors.joining(",")));
      case "Gres" ->
          genericResources(node, name -> (long) json.get(NodeKey.RESOURCES).number(name));
      case "GresUsed" -> genericResources(node, node::allocated);
      default -> throw new IllegalArgumentException("no value for the field " + field);
    };
  }

  /** Returns the text by which a field sorts. */
  public String sortKey(Row row, String field) {
    return switch (field) {
      case "#P" -> row.partition().equals(Partitions.DEFAULT) ? "" : row.partition();
      case "StateCompact", "StateLong" ->
          row.nodes().isEmpty() ? "" : row.nodes().getFirst().state().sortKey();
      case "NodeList" -> row.nodes().isEmpty() ? "" : row.nodes().getFirst().name();
      default -> format(row, field);
    };
  }

  private static String genericResources(SlurmNode node, ToLongFunction<String> amount) {
    return SlurmText.orNull(
        node.json().get(NodeKey.RESOURCES).members().keySet().stream()
            .map(name -> name + ":" + amount.applyAsLong(name))
            .collect(Collectors.joining(",")));
  }

  /** Returns the counts allocated/idle/other/total. */
  private static String countByUse(
      List<SlurmNode> nodes,
      ToLongFunction<SlurmNode> allocatedOf,
      ToLongFunction<SlurmNode> totalOf) {
    long allocated = nodes.stream().mapToLong(allocatedOf).sum();
    long total = nodes.stream().mapToLong(totalOf).sum();
    long idle =
        nodes.stream()
            .filter(SlurmNode::isAvailable)
            .mapToLong(node -> totalOf.applyAsLong(node) - allocatedOf.applyAsLong(node))
            .sum();
    return allocated + "/" + idle + "/" + (total - allocated - idle) + "/" + total;
  }

  /** Returns the smallest value, with a plus sign if some node has more. */
  private static String minimum(List<SlurmNode> nodes, Function<SlurmNode, Double> value) {
    List<Double> values = knownValues(nodes.stream().map(value));
    return values.isEmpty()
        ? "N/A"
        : values.getFirst().longValue() + (values.size() > 1 ? "+" : "");
  }

  private static String range(Stream<Double> numbers, String format) {
    List<String> values =
        knownValues(numbers).stream()
            .map(value -> String.format(Locale.ROOT, format, value))
            .distinct()
            .toList();
    return values.isEmpty()
        ? "N/A"
        : values.getFirst() + (values.size() > 1 ? "-" + values.getLast() : "");
  }

  private static List<Double> knownValues(Stream<Double> numbers) {
    return numbers.filter(number -> !number.isNaN()).distinct().sorted().toList();
  }
}
