package dev.mosey.tools.slurm.control;

import dev.mosey.protocol.job.Resources;
import dev.mosey.protocol.option.Failure;
import dev.mosey.tools.command.CommandContext;
import dev.mosey.tools.json.JsonValue;
import dev.mosey.tools.json.NodeKey;
import dev.mosey.tools.slurm.field.NodeFields;
import dev.mosey.tools.slurm.field.QueueFields;
import dev.mosey.tools.slurm.format.SlurmText;
import dev.mosey.tools.slurm.job.JobCriteria;
import dev.mosey.tools.slurm.job.JobLookup;
import dev.mosey.tools.slurm.job.JobReference;
import dev.mosey.tools.slurm.job.JobState;
import dev.mosey.tools.slurm.job.SlurmJob;
import dev.mosey.tools.slurm.node.SlurmNode;
import dev.mosey.tools.slurm.option.OptionValues;
import dev.mosey.tools.slurm.option.Partitions;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.UnaryOperator;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/** Prints the job, node and partition records of {@code scontrol show}. */
public final class RecordPrinter {
  /** In the templates, a name in braces is a field of squeue or sinfo, or one computed here. */
  private static final Pattern PLACEHOLDER = Pattern.compile("\\{([\\w-]+)}");

  private static final String JOB =
      """
      JobId={JobID}{array} JobName={Name}
      UserId={user} GroupId={group} MCS_label=N/A
      Priority={PriorityLong} Nice={Nice} Account={Account} QOS={QOS}
      JobState={State} Reason={Reason} Dependency={Dependency}
      Requeue={Requeue} Restarts={RestartCnt} BatchFlag={BatchFlag} Reboot=0 ExitCode={ExitCode}
      RunTime={TimeUsed} TimeLimit={TimeLimit} TimeMin=N/A
      SubmitTime={SubmitTime} EligibleTime={EligibleTime}
      AccrueTime={AccrueTime}
      StartTime={StartTime} EndTime={EndTime} Deadline=N/A
      SuspendTime=None SecsPreSuspend=0 LastSchedEval=Unknown Scheduler=Main
      Partition={Partition} AllocNode:Sid={AllocNodes}:0
      ReqNodeList={ReqNodes} ExcNodeList={ExcNodes}
      NodeList={NodeList}
      {batchHost}
      NumNodes={NumNodes} NumCPUs={NumCPUs} \
      NumTasks={NumTasks} CPUs/Task={cpus-per-task} ReqB:S:C:T=0:0:*:*
      TRES={tres-alloc}
      Socks/Node=* NtasksPerN:B:S:C=0:0:*:* CoreSpec=*
      MinCPUsNode={MinCPUs} MinMemoryNode={MinMemory} MinTmpDiskNode=0
      Features={Feature} DelayBoot=00:00:00
      OverSubscribe={OverSubscribe} Contiguous=0 Licenses=(null) Network=(null)
      Command={Command}
      WorkDir={WorkDir}
      {comment}
      StdErr={StdErr}
      StdIn={StdIn}
      StdOut={StdOut}
      Power=
      {tresPerNode}
      """;

  private static final String NODE =
      """
      NodeName={NodeList} CoresPerSocket=1\s
      CPUAlloc={cpuAlloc} CPUEfctv={CPUs} CPUTot={CPUs} CPULoad={CPUsLoad}
      AvailableFeatures={Features}
      ActiveFeatures={Features}
      Gres={Gres}
      NodeAddr={NodeAddr} NodeHostName={NodeHost} Port={Port} Version={Version}
      RealMemory={Memory} AllocMem={AllocMem} FreeMem={FreeMem} Sockets={Sockets} Boards=1
      State={state} ThreadsPerCore=1 TmpDisk=0 Weight=1 Owner=N/A MCS_label=N/A
      Partitions={partitions}\s
      CfgTRES=cpu={cpus},mem={memory},billing={cpus}{gres}
      AllocTRES={allocated}
      {reason}
      """;

  private static final String PARTITION =
      """
      PartitionName={PartitionName}
      AllowGroups=ALL AllowAccounts=ALL AllowQos=ALL
      AllocNodes=ALL Default={default} QoS=N/A
      DefaultTime=NONE DisableRootJobs=NO ExclusiveUser=NO GraceTime=0 Hidden=NO
      MaxNodes=128 MaxTime=UNLIMITED MinNodes=0 LLN=NO MaxCPUsPerNode=UNLIMITED
      Nodes={NodeList}
      PriorityJobFactor=1 PriorityTier=1 RootOnly=NO ReqResv=NO OverSubscribe=NO
      OverTimeLimit=NONE PreemptMode=OFF
      State=UP TotalCPUs={cpus} TotalNodes={Nodes} SelectTypeParameters=NONE
      JobDefaults=(null)
      DefMemPerNode=UNLIMITED MaxMemPerNode=UNLIMITED
      TRES=cpu={cpus},mem={memory},node={Nodes},billing={cpus}{gres}
      """;

  private final CommandContext context;
  private final boolean isOneLine;
  private final JobLookup lookup;
  private final QueueFields jobFields;
  private final NodeFields nodeFields;

  public RecordPrinter(CommandContext context, OptionValues values) {
    this.context = context;
    isOneLine = values.has("oneliner");
    lookup = new JobLookup(context).awaitingResults();
    jobFields = new QueueFields(context.caller(), values, lookup);
    nodeFields = new NodeFields(context.caller());
  }

  /** Prints the given jobs, or all unfinished ones if the list is empty. */
  public void printJobs(List<JobReference> references) {
    boolean listsAll = references.isEmpty();
    List<JobLookup.Match> matches =
        listsAll ? lookup.list(new JobCriteria(), /* since= */ null) : lookup.find(references);
    if (matches.isEmpty() && !listsAll) {
      throw lookup.unknownJob();
    }
    for (JobLookup.Match match : matches) {
      lookup.forEachRow(
          match,
          listsAll ? JobState.ACTIVE : JobState.ALL,
          JobLookup.Detail.FULL,
          row ->
              print(
                  fill(
                          JOB,
                          field ->
                              field.equals("array")
                                  ? arrayFields(row, match.job().throttle())
                                  : jobField(row, field))
                      + separator()));
    }
    lookup.requireComplete();
    if (matches.isEmpty()) {
      context.out().println("No jobs in the system");
    }
  }

  private static String arrayFields(SlurmJob job, int throttle) {
    return job.tasks() == null
        ? ""
        : " ArrayJobId="
            + job.arrayNumber()
            + " ArrayTaskId="
            + job.tasks()
            + (throttle == 0 ? "" : " ArrayTaskThrottle=" + throttle);
  }

  private String jobField(SlurmJob job, String field) {
    return switch (field) {
      case "user" -> withId(job.user(), jobFields.format(job, "UserID"));
      case "group" -> withId(jobFields.format(job, "GroupName"), jobFields.format(job, "GroupID"));
      case "batchHost" -> job.host().isEmpty() ? "" : "BatchHost=" + job.host();
      case "comment" ->
          job.setting("comment", "").isEmpty() ? "" : "Comment=" + job.setting("comment", "") + " ";
      case "tresPerNode" ->
          job.genericResources().isEmpty()
              ? ""
              : "TresPerNode=" + jobFields.format(job, "tres-per-node");
      case "TimeUsed" -> SlurmText.duration(job.elapsedSeconds());
      case "TimeLimit" -> SlurmText.duration(job.limitSeconds());
      case "EligibleTime", "AccrueTime", "StartTime", "EndTime" ->
          jobFields.format(job, field).replaceFirst("N/A|NONE", "Unknown");
      case "ReqNodes", "ExcNodes" -> SlurmText.orNull(jobFields.format(job, field));
      default -> jobFields.format(job, field);
    };
  }

  private static String withId(String name, String id) {
    return id.matches("\\d+") ? name + "(" + id + ")" : name;
  }

  /** Prints the named nodes, or all if the list is empty. */
  public void printNodes(List<String> names) {
    Map<String, SlurmNode> nodes = new LinkedHashMap<>();
    SlurmNode.sorted(Partitions.fetch(context.client()).nodes().get(Partitions.DEFAULT))
        .forEach(node -> nodes.put(node.name(), node));
    for (String name : names.isEmpty() ? nodes.keySet() : names) {
      SlurmNode node = nodes.get(name);
      if (node == null) {
        throw Failure.refused("Node " + name + " not found", "run 'sinfo -N' to list the nodes");
      }
      print(fill(NODE, field -> nodeField(node, field)));
    }
  }

  private String nodeField(SlurmNode node, String field) {
    return switch (field) {
      case "cpuAlloc" -> Long.toString(node.allocatedCpus());
      case "state" -> node.stateWithFlags().toUpperCase(Locale.ROOT);
      case "partitions" -> String.join(",", Partitions.ofNode(node.json()));
      case "reason" -> node.hasReason() ? "Reason=" + node.reason() : "";
      case "allocated" -> {
        long memoryMb = node.allocated(Resources.MEMORY_MB);
        yield node.allocatedCpus() == 0
            ? ""
            : "cpu="
                + node.allocatedCpus()
                + (memoryMb == 0 ? "" : ",mem=" + SlurmText.size(memoryMb * 1024))
                + genericResources(List.of(node), "allocated");
      }
      default -> groupField(new NodeFields.Row(Partitions.DEFAULT, List.of(node)), field);
    };
  }

  /** Prints the named partition, or all if the name is empty. */
  public void printPartitions(String name) {
    Map<String, List<JsonValue>> partitions =
        Partitions.fetch(context.client()).filter(name.isEmpty() ? null : name).nodes();
    if (partitions.isEmpty()) {
      throw Failure.refused(
          "Partition " + name + " not found", "run 'sinfo' to list the partitions");
    }
    partitions.forEach((partition, nodes) -> {
      NodeFields.Row row = new NodeFields.Row(partition, SlurmNode.sorted(nodes));
      print(fill(PARTITION, field -> groupField(row, field)));
    });
  }

  private String groupField(NodeFields.Row row, String field) {
    return switch (field) {
      case "default" -> row.partition().equals(Partitions.DEFAULT) ? "YES" : "NO";
      case "cpus" -> Long.toString(row.nodes().stream().mapToLong(SlurmNode::cpus).sum());
      case "memory" ->
          SlurmText.size(
              1024 * row.nodes().stream().mapToLong(node -> (long) node.memoryMb()).sum());
      case "gres" -> genericResources(row.nodes(), "resources");
      default -> nodeFields.format(row, field);
    };
  }

  /** Sums the named resources in one member of the nodes, as the end of a TRES list. */
  private static String genericResources(List<SlurmNode> nodes, String member) {
    Map<String, Long> totals = new TreeMap<>();
    for (SlurmNode node : nodes) {
      for (String name : node.json().get(NodeKey.RESOURCES).members().keySet()) {
        totals.merge(name, (long) node.json().get(member).number(name), Long::sum);
      }
    }
    return totals.entrySet().stream()
        .filter(total -> total.getValue() > 0)
        .map(total -> ",gres/" + total.getKey() + "=" + total.getValue())
        .collect(Collectors.joining());
  }

  /** Fills in a template, and drops the lines that are empty as a result. */
  private String fill(String template, UnaryOperator<String> values) {
    return template
        .lines()
        .map(line ->
            PLACEHOLDER
                .matcher(line)
                .replaceAll(field -> Matcher.quoteReplacement(values.apply(field.group(1)))))
        .filter(line -> !line.isEmpty())
        .collect(Collectors.joining(separator()));
  }

  private String separator() {
    return isOneLine ? " " : "\n   ";
  }

  private void print(String text) {
    context.out().println(isOneLine ? text.replace('\n', ' ') : text + "\n");
  }
}
