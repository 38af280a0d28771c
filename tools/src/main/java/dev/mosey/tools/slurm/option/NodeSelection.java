package dev.mosey.tools.slurm.option;

import dev.mosey.protocol.option.Failure;
import dev.mosey.tools.command.CommandContext;
import dev.mosey.tools.job.JobIds;
import dev.mosey.tools.json.JsonValue;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;

/** Translates partitions, constraints and node lists to the placement fields of a request. */
public final class NodeSelection {
  private NodeSelection() {}

  /** Returns {@code on}, {@code not}, {@code where} and {@code where_any}, omitting empty ones. */
  public static JsonValue.Members fields(OptionValues values, CommandContext context) {
    List<String> allowed = nodes(values, "nodelist", context);
    List<String> excluded = nodes(values, "exclude", context);
    if (!allowed.isEmpty() && Set.copyOf(excluded).containsAll(allowed)) {
      throw Failure.usage(
          values.describe("exclude") + " excludes every requested node",
          "remove a node from --exclude, or add one to --nodelist");
    }
    List<List<String>> clauses = new ArrayList<>();
    Partitions partitions = existingPartitions(values, context);
    if (!partitions.nodes().isEmpty() && !partitions.nodes().containsKey(Partitions.DEFAULT)) {
      clauses.add(List.copyOf(partitions.nodes().keySet()));
    }
    for (String key : List.of("constraint", "batch")) {
      clauses.addAll(Constraints.alternatives(values.text(key, "")));
    }
    JsonValue.Members fields =
        new JsonValue.Members()
            .put("on", allowed)
            .put("not", excluded)
            .put(
                "where",
                clauses.stream().filter(labels -> labels.size() == 1).map(List::getFirst).toList())
            .put("where_any", clauses.stream().filter(labels -> labels.size() > 1).toList());
    fields.entries().values().removeIf(list -> list.items().isEmpty());
    return fields;
  }

  private static Partitions existingPartitions(OptionValues values, CommandContext context) {
    List<String> names = values.list("partition");
    if (names.isEmpty()) {
      return new Partitions(Map.of());
    }
    if (!values.text("partition").matches("[\\w.,-]{1,200}")) {
      throw values.invalid("partition", "expected names that 'sinfo' lists");
    }
    Partitions partitions = Partitions.fetch(context.client()).filter(values.text("partition"));
    List<String> unknown =
        names.stream().filter(name -> !partitions.nodes().containsKey(name)).toList();
    if (!unknown.isEmpty()) {
      context.printNote(
          "ignoring "
              + values.source("partition")
              + "="
              + String.join(",", unknown)
              + ": no node has such a label");
    }
    return partitions;
  }

  private static List<String> nodes(OptionValues values, String key, CommandContext context) {
    return NodeNames.resolve(
            context, HostList.expand(values.text(key, "")).stream().distinct().toList())
        .stream()
        .map(HostList::nodeName)
        .map(JobIds::parseNodeName)
        .distinct()
        .toList();
  }
}
