package dev.mosey.tools.slurm;

import static dev.mosey.tools.slurm.option.SlurmOption.flag;
import static dev.mosey.tools.slurm.option.SlurmOption.rejected;
import static dev.mosey.tools.slurm.option.SlurmOption.satisfied;

import dev.mosey.protocol.option.Command;
import dev.mosey.protocol.option.Operand;
import dev.mosey.protocol.option.Values;
import dev.mosey.tools.client.Request;
import dev.mosey.tools.command.CommandContext;
import dev.mosey.tools.json.JsonValue;
import dev.mosey.tools.slurm.control.JobActions;
import dev.mosey.tools.slurm.control.JobUpdate;
import dev.mosey.tools.slurm.control.Keywords;
import dev.mosey.tools.slurm.control.NodeUpdate;
import dev.mosey.tools.slurm.control.RecordPrinter;
import dev.mosey.tools.slurm.format.RowOrder;
import dev.mosey.tools.slurm.format.SlurmText;
import dev.mosey.tools.slurm.format.TimeFormat;
import dev.mosey.tools.slurm.job.JobCriteria;
import dev.mosey.tools.slurm.job.JobReference;
import dev.mosey.tools.slurm.job.JobState;
import dev.mosey.tools.slurm.option.HostList;
import dev.mosey.tools.slurm.option.NodeNames;
import dev.mosey.tools.slurm.option.OptionTable;
import dev.mosey.tools.slurm.option.OptionValues;
import dev.mosey.tools.slurm.option.SlurmCommand;
import java.io.PrintStream;
import java.util.Comparator;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Implements the Slurm-compatible {@code scontrol} command, which shows and changes jobs and nodes.
 */
public final class Scontrol {
  static final String NO_RESERVATIONS = "No reservations in the system";

  private static final List<String> SUBCOMMANDS =
      List.of(
          "show", "update", "hold", "uhold", "release", "requeue", "top", "suspend", "resume",
          "ping", "version");
  private static final List<String> ENTITIES =
      List.of(
          "jobs",
          "jobid",
          "nodes",
          "partitions",
          "config",
          "hostnames",
          "hostlist",
          "hostlistsorted",
          "reservations",
          "licenses");

  static final OptionTable OPTIONS =
      OptionTable.of(
          "scontrol",
          List.of(
              flag("-o, --oneliner", "Print each record on one line."),
              flag("-Q, --quiet", "Omit notices."),
              flag("-v, --verbose", "Report what each request changed."),
              ClusterOptions.CLUSTERS,
              satisfied("-a, --all").env("SCONTROL_ALL"),
              satisfied("-d, --details, --dd"),
              satisfied("--federation").env("SCONTROL_FEDERATION"),
              satisfied("-F, --future").env("SCONTROL_FUTURE"),
              satisfied("--hide"),
              satisfied("--local").env("SCONTROL_LOCAL"),
              satisfied("--sibling").env("SCONTROL_SIBLING"),
              rejected("-u, --uid=", "requests are always made as the calling user")),
          ClusterOptions.structuredOutput("mosq show ID"));

  private Scontrol() {}

  public static Command<CommandContext> command() {
    return SlurmCommand.of(
            OPTIONS,
            "Show and control jobs (Slurm-compatible)",
            Scontrol::run,
            "'show job [ID...]' prints the details of the given jobs, or of all unfinished jobs."
                + " 'show node [NODES]' and 'show partition [NAME]' do the same for nodes and"
                + " partitions. 'show config' prints the few Slurm settings that workflow tools"
                + " read.",
            "'show hostnames [LIST]' expands a list such as n[1-3],login to one name per line"
                + " (default: $SLURM_JOB_NODELIST). 'show hostlist LIST' and 'show hostlistsorted"
                + " LIST' do the reverse.",
            "'hold ID...' (or uhold) keeps pending jobs from starting, and 'release ID...' releases"
                + " them. 'requeue ID...' restarts running or finished jobs; a job may requeue"
                + " itself. 'top ID...' moves pending jobs ahead in the queue. 'suspend ID...' and"
                + " 'resume ID...' freeze and resume running jobs, as 'migrate ID freeze' does."
                + " Name=NAME in place of an ID selects your unfinished jobs with that name. 'ping'"
                + " checks that a node is reachable.",
            JobUpdate.HELP,
            "'update NodeName=NODES State=DRAIN' stops new tasks from starting on the nodes, and"
                + " State=RESUME reopens them.",
            "Other subcommands are rejected, and scontrol has no interactive mode.",
            TimeFormat.HELP)
        .operands(
            Operand.maybe(
                "SUBCOMMAND", Values.ANY, "One of " + String.join(", ", SUBCOMMANDS) + "."),
            Operand.any("ARG", Values.ANY, "An argument of the subcommand."))
        .examples(
            "scontrol show job 1234",
            "scontrol update JobId=1234 TimeLimit=2:00:00",
            "scontrol show hostnames 'n[1-3]'");
  }

  private static int run(CommandContext context, OptionValues values) {
    ClusterOptions.noteOtherCluster(context, values);
    List<String> operands = values.operands();
    String subcommand =
        Keywords.resolve("subcommand", operands.isEmpty() ? "" : operands.getFirst(), SUBCOMMANDS);
    List<String> rest = operands.subList(1, operands.size());
    JobActions actions = new JobActions(context, values);
    switch (subcommand) {
      case "show" -> show(context, values, rest);
      case "update" -> {
        if (NodeUpdate.isRequested(rest)) {
          NodeUpdate.apply(context, values, rest);
        } else {
          new JobUpdate(context, rest).apply(actions);
        }
      }
      case "hold", "uhold" -> actions.post(rest, "hold", /* body= */ null);
      case "release" -> actions.post(rest, "release", /* body= */ null);
      case "requeue" -> actions.post(rest, "retry", new JsonValue.Members().put("running", true));
      case "top" -> actions.post(rest, "advance", /* body= */ null);
      case "suspend" -> actions.migrate(rest, JobState.R, "freeze");
      case "resume" -> actions.migrate(rest, JobState.S, "continue");
      case "ping" -> {
        context.client().execute(Request.get("/nodes")).orFail();
        context.out().println("Slurmctld(primary) at mosey is UP");
      }
      default -> context.out().println(SlurmCommand.VERSION);
    }
    return actions.finish();
  }

  private static void show(CommandContext context, OptionValues values, List<String> operands) {
    String[] first = (operands.isEmpty() ? "" : operands.getFirst()).split("=", 2);
    String entity =
        Keywords.resolve(
            "entity to show", first[0].replaceFirst("(?i)(?<=node|partition)name$", ""), ENTITIES);
    String argument =
        Stream.concat(Stream.of(first).skip(1), operands.stream().skip(1))
            .collect(Collectors.joining(","));
    RecordPrinter printer = new RecordPrinter(context, values);
    PrintStream out = context.out();
    switch (entity) {
      case "jobs", "jobid" -> printer.printJobs(JobReference.parseAll(List.of(argument)));
      case "nodes" -> printer.printNodes(NodeNames.resolve(context, HostList.expand(argument)));
      case "partitions" -> printer.printPartitions(argument);
      case "hostnames" ->
          HostList.expand(
                  argument.isEmpty()
                      ? context.caller().environment().getOrDefault("SLURM_JOB_NODELIST", "")
                      : argument)
              .forEach(out::println);
      case "hostlist" -> out.println(SlurmText.hostList(JobCriteria.readNodes(context, argument)));
      case "hostlistsorted" ->
          out.println(
              SlurmText.hostList(
                  JobCriteria.readNodes(context, argument).stream()
                      .sorted(Comparator.comparing(RowOrder::naturalKey))
                      .toList()));
      case "reservations" -> out.println(NO_RESERVATIONS);
      case "licenses" -> out.println("No licenses configured in Slurm.");
      default -> {
        out.println("ClusterName             = " + SlurmText.CLUSTER);
        out.println("MinJobAge               = " + Squeue.MIN_JOB_AGE.toSeconds() + " sec");
        out.println("MaxArraySize            = 100001");
        out.println("SLURM_VERSION           = 22.05.8");
      }
    }
  }
}
