package dev.mosey.tools.slurm.job;

import dev.mosey.protocol.option.Failure;
import dev.mosey.tools.client.Pages;
import dev.mosey.tools.client.Request;
import dev.mosey.tools.command.CommandContext;
import dev.mosey.tools.slurm.option.HostList;
import dev.mosey.tools.slurm.option.NodeNames;
import dev.mosey.tools.slurm.option.OptionValues;
import dev.mosey.tools.slurm.option.Partitions;
import java.io.IOException;
import java.nio.file.Files;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * The filters that squeue, sacct and scancel share. Their option tables use the same keys. An empty
 * list matches no job, so that an unset shell variable never widens a selection.
 */
public final class JobCriteria {
  private static final List<String> SETTINGS = List.of("account", "qos", "reservation", "wckey");

  private final Map<String, List<String>> lists = new HashMap<>();
  private boolean isOwnJobsOnly;

  /** Creates criteria that every job meets. */
  public JobCriteria() {}

  /** Reads the filters from a command's options. */
  public static JobCriteria of(CommandContext context, OptionValues values) {
    JobCriteria criteria = new JobCriteria();
    values.keys().forEach(key -> criteria.lists.put(key, values.list(key)));
    if (values.has("me")) {
      criteria.lists.put("user", List.of(UserDirectory.currentUser(context.caller())));
    } else if (values.has("user")) {
      criteria.lists.put(
          "user", values.list("user").stream().map(new UserDirectory()::nameOf).toList());
    }
    if (values.has("nodelist")) {
      criteria.lists.put(
          "nodelist", NodeNames.resolve(context, readNodes(context, values.text("nodelist"))));
    }
    return criteria;
  }

  /** Expands a host list, or the contents of a file if the text contains a slash. */
  public static List<String> readNodes(CommandContext context, String text) {
    try {
      return HostList.expand(
          text.contains("/") ? Files.readString(context.caller().resolveFile(text)) : text);
    } catch (IOException e) {
      throw Failure.refused(
          "cannot read the node list file " + text,
          "give a readable file, or names such as node[1-3]");
    }
  }

  /** Restricts listings to the user as whom the node authenticates the caller. */
  public void restrictToOwnJobs() {
    lists.remove("user");
    isOwnJobsOnly = true;
  }

  /** Resolves {@code localhost} in the node filter, and rejects names that are not nodes. */
  public void resolveNodes(CommandContext context) {
    if (!lists.containsKey("nodelist")) {
      return;
    }
    List<String> known = NodeNames.fetch(context);
    List<String> nodes = new ArrayList<>();
    for (String name : lists.get("nodelist")) {
      if (known.contains(name)) {
        nodes.add(name);
      } else if (name.equals("localhost")) {
        nodes.add(context.client().execute(Request.get("/status")).json().text("node"));
      } else {
        throw Failure.refused("Invalid node name " + name, "run 'sinfo -N' to list the nodes");
      }
    }
    lists.put("nodelist", nodes);
  }

  /** Reports unknown names in the node filter, but keeps them, because they may be former nodes. */
  public void noteUnknownNodes(CommandContext context) {
    NodeNames.noteUnknown(context, lists.getOrDefault("nodelist", List.of()));
  }

  void addUserTo(StringBuilder query) {
    Pages.addParameter(query, "mine", isOwnJobsOnly ? "true" : null);
    Pages.addParameter(query, "user", onlyValue("user"));
  }

  /**
   * Has the homes filter by name if the name holds a UUID, as Snakemake's do. Any other name may be
   * that of an unnamed job's program, which homes do not match.
   */
  void addNameTo(StringBuilder query) {
    String name = onlyValue("name");
    if (name != null && name.matches(".*\\p{XDigit}{8}(-\\p{XDigit}{4}){4}.*")) {
      Pages.addParameter(query, "name", name);
    }
  }

  private String onlyValue(String key) {
    List<String> list = lists.getOrDefault(key, List.of());
    return list.size() == 1 ? list.getFirst() : null;
  }

  /** True if the job passes the filters that hold for all tasks of an array alike. */
  public boolean matchesJob(SlurmJob job) {
    for (String key : SETTINGS) {
      if (lists.containsKey(key)
          && lists.get(key).stream().noneMatch(job.setting(key, "")::equalsIgnoreCase)) {
        return false;
      }
    }
    return matches("user", List.of(job.user()))
        && matches("name", List.of(job.name()))
        && matches("partition", List.of(Partitions.ofJob(job.json()).split(",")))
        && matches("licenses", job.genericResources().keySet());
  }

  /** True if a fully fetched row passes the node filter. */
  public boolean matchesNode(SlurmJob row) {
    return matches("nodelist", row.hosts());
  }

  private boolean matches(String key, Collection<String> values) {
    return !lists.containsKey(key) || !Collections.disjoint(lists.get(key), values);
  }
}
