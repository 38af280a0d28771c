package dev.mosey.tools.slurm;

import dev.mosey.protocol.option.Command;
import dev.mosey.protocol.option.Failure;
import dev.mosey.protocol.option.Operand;
import dev.mosey.protocol.option.Option;
import dev.mosey.protocol.option.Values;
import dev.mosey.tools.client.Request;
import dev.mosey.tools.command.CommandContext;
import dev.mosey.tools.job.SlurmIds;
import dev.mosey.tools.json.JsonValue;
import dev.mosey.tools.slurm.option.Partitions;
import dev.mosey.tools.slurm.option.SlurmArguments;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * Implements the {@code scontrol} queries that scripts use, and the job subcommands that have a
 * Mosey equivalent.
 */
public final class Scontrol {
  private static final SlurmArguments PARSER =
      new SlurmArguments(
          "scontrol",
          /* stopsAtOperand= */ false,
          "o,oneliner d,details dd a,all M,clusters: Q,quiet v,verbose h,help usage V,version");

  private static final Pattern HOST_LIST_ENTRY = Pattern.compile("([^,\\[]+)(?:\\[([^]]*)])?,?");

  private Scontrol() {}

  public static Command<CommandContext> command() {
    return SlurmTool.of(
            "scontrol", "Show and control jobs (Slurm-compatible)", PARSER, Scontrol::run)
        .details(
            "'show job [ID...]' prints the details of the given jobs, or of all unfinished jobs."
                + " 'show node [NAME...]' and 'show partition [NAME]' do the same for nodes and"
                + " partitions. 'show config' prints the few Slurm settings that workflow tools"
                + " read.",
            "'show hostnames [LIST]' expands a list such as n[1-3],login to one name per line"
                + " (default: $SLURM_JOB_NODELIST). 'show hostlist LIST' prints LIST unchanged.",
            "'hold ID...' (or uhold) keeps pending jobs from starting, and 'release ID...' releases"
                + " them. 'requeue ID...' restarts running or finished jobs; a job may requeue"
                + " itself. 'top ID...' moves pending jobs ahead in the queue. 'ping' checks that a"
                + " node is reachable.",
            "Other subcommands, such as update, suspend and resume, are rejected, and scontrol has"
                + " no interactive mode. Use 'mosq priority' to change a priority, 'migrate ID"
                + " freeze' to suspend a job, and 'mosctl drain' to drain a node.",
            "Accepted but ignored: --all, --clusters, --details, --quiet and --verbose.",
            SlurmTool.COMMON_HELP)
        .operands(
            Operand.maybe(
                "SUBCOMMAND",
                Values.ANY,
                "One of show, hold, uhold, release, requeue, top and ping."),
            Operand.any("ARG", Values.ANY, "An argument of the subcommand."))
        .options(Option.flag("-o, --oneliner", "Print each job of 'show job' on one line."))
        .examples(
            "scontrol show job 17384729102",
            "scontrol hold 17384729102",
            "scontrol show hostnames 'n[1-3]'");
  }

  private static int run(CommandContext context, SlurmArguments.Result arguments) {
    List<String> operands = arguments.operands();
    String subcommand = operands.isEmpty() ? "" : operands.getFirst();
    List<String> rest = operands.isEmpty() ? operands : operands.subList(1, operands.size());
    return switch (subcommand) {
      case "show" -> show(context, arguments, rest);
      case "hold", "uhold" -> applyToJobs(context, "hold", /* body= */ null, rest);
      case "release" -> applyToJobs(context, "release", /* body= */ null, rest);
      case "requeue" ->
          applyToJobs(context, "retry", new JsonValue.Members().put("running", true), rest);
      case "top" -> applyToJobs(context, "advance", /* body= */ null, rest);
      case "ping" -> {
        context.client().execute(Request.get("/nodes")).orFail();
        context.out().println("Slurmctld(primary) at mosey is UP");
        yield 0;
      }
      default ->
          throw Failure.usage(
              subcommand.isEmpty()
                  ? "no subcommand given"
                  : "subcommand '" + subcommand + "' is not supported",
              "use show, hold, release, requeue, top or ping; see 'scontrol --help'");
    };
  }

  private static int applyToJobs(
      CommandContext context, String action, JsonValue body, List<String> operands) {
    List<String> ids = SlurmIds.toApiIds(operands);
    if (ids.isEmpty()) {
      throw Failure.usage("no job ID given", "run 'squeue' to see job IDs");
    }
    ids.forEach(
        id ->
            context
                .client()
                .execute(Request.json("POST", "/jobs/" + id + "/" + action, body))
                .orFail());
    return 0;
  }

  private static int show(
      CommandContext context, SlurmArguments.Result arguments, List<String> operands) {
    String kind = operands.isEmpty() ? "" : operands.getFirst();
    List<String> rest = operands.isEmpty() ? operands : operands.subList(1, operands.size());
    switch (kind) {
      case "job", "jobs", "jobid" -> showJobs(context, arguments, rest);
      case "hostnames", "hostname" -> {
        String hostList =
            rest.isEmpty() ? context.caller().variable("SLURM_JOB_NODELIST") : rest.getFirst();
        expandHostList(hostList == null ? "" : hostList).forEach(context.out()::println);
      }
      case "hostlist" -> context.out().println(rest.isEmpty() ? "" : rest.getFirst());
      case "config" ->
          context
              .out()
              .println(
                  "ClusterName             = mosey\nMinJobAge               = "
                      + Squeue.MIN_JOB_AGE.toSeconds()
                      + " sec\n"
                      + "MaxArraySize            = 100001\n"
                      + "SLURM_VERSION           = 22.05.8");
      case "node", "nodes" -> {
        for (JsonValue node :
            context.client().execute(Request.get("/nodes")).json().get("items").items()) {
          if (rest.isEmpty() || rest.contains(node.text("name"))) {
            context.out().println(Sinfo.formatNode(node));
          }
        }
      }
      case "partition", "partitions" ->
          Partitions.fetch(context.client())
              .filter(rest.isEmpty() ? null : rest.getFirst())
              .nodes()
              .forEach((name, nodes) -> context.out().println(Sinfo.formatPartition(name, nodes)));
      default ->
          throw Failure.usage(
              kind.isEmpty() ? "'show' needs an argument" : "'show " + kind + "' is not supported",
              "use 'show' with job, node, partition, config, hostnames or hostlist");
    }
    return 0;
  }

  private static void showJobs(
      CommandContext context, SlurmArguments.Result arguments, List<String> operands) {
    SlurmJobs jobs = new SlurmJobs(context, /* needsTaskDetails= */ true);
    List<SlurmJob> matchingJobs =
        operands.isEmpty() ? jobs.fetchByQuery("") : jobs.fetchByIds(operands);
    if (matchingJobs.isEmpty() && !operands.isEmpty()) {
      throw Failure.refused("slurm_load_jobs error: Invalid job id specified", /* hint= */ null);
    }
    SlurmFields fields = new SlurmFields(context.caller().zone(), /* accounting= */ false);
    for (SlurmJob job : matchingJobs) {
      String array =
          job.tasks() == null
              ? ""
              : " ArrayJobId=" + job.arrayNumber() + " ArrayTaskId=" + job.tasks();
      String text =
          Stream.of(
                  "JobId=" + job.number() + array + " JobName=" + job.name(),
                  "UserId="
                      + job.json().text("user", "")
                      + " Priority="
                      + fields.format(job, "priority"),
                  "JobState="
                      + job.state().longName()
                      + " Reason="
                      + job.reason()
                      + " Dependency=(null)",
                  "Restarts="
                      + job.json().text("restarts", "0")
                      + " BatchFlag=1 ExitCode="
                      + job.formatExit(),
                  "RunTime="
                      + SlurmJob.formatDuration(job.elapsedSeconds(), /* alwaysShowHours= */ true)
                      + " TimeLimit="
                      + fields.format(job, "timelimit"),
                  "SubmitTime=" + fields.format(job, "submittime"),
                  "StartTime="
                      + fields.format(job, "starttime")
                      + " EndTime="
                      + fields.format(job, "endtime"),
                  "Partition=" + fields.format(job, "partition"),
                  "NodeList=" + job.host() + " BatchHost=" + job.host(),
                  "NumNodes=1 NumCPUs=" + job.cores() + " NumTasks=1 MinMemoryNode=" + job.memory(),
                  "Command=" + fields.format(job, "command"),
                  "WorkDir=" + fields.format(job, "workdir"))
              .reduce((joined, line) -> joined + (arguments.has("oneliner") ? " " : "\n   ") + line)
              .orElseThrow();
      context.out().println(text + (arguments.has("oneliner") ? "" : "\n"));
    }
  }

  /** Expands a host list such as {@code n[1-3,07],login} to individual names. */
  static List<String> expandHostList(String hostList) {
    return HOST_LIST_ENTRY
        .matcher(hostList)
        .results()
        .flatMap(
            name ->
                name.group(2) == null
                    ? Stream.of(name.group(1))
                    : Stream.of(name.group(2).split(","))
                        .flatMap(range -> expandRange(name.group(1), range)))
        .toList();
  }

  private static Stream<String> expandRange(String prefix, String range) {
    Matcher bounds = Pattern.compile("(\\d{1,9})-(\\d{1,9})").matcher(range);
    if (!bounds.matches()) {
      return Stream.of(prefix + range);
    }
    int last = Integer.parseInt(bounds.group(2));
    return Stream.iterate(Integer.parseInt(bounds.group(1)), i -> i <= last, i -> i + 1)
        .map(
            i ->
                prefix
                    + "0".repeat(Math.max(0, bounds.group(1).length() - i.toString().length()))
                    + i);
  }
}
