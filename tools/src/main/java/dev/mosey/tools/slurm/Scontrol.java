package dev.mosey.tools.slurm;

import dev.mosey.protocol.option.Command;
import dev.mosey.protocol.option.Failure;
import dev.mosey.protocol.option.Operand;
import dev.mosey.protocol.option.Option;
import dev.mosey.protocol.option.Values;
import dev.mosey.tools.CommandContext;
import dev.mosey.tools.client.Request;
import dev.mosey.tools.json.JsonValue;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * Implements the {@code scontrol} queries that scripts use, and the job subcommands that have a
 * Mosey equivalent.
 */
public final class Scontrol {
  private static final SlurmArguments WORDS =
      new SlurmArguments(
          "scontrol",
          false,
          "o,oneliner d,details dd a,all M,clusters: Q,quiet v,verbose h,help usage V,version");

  private static final Pattern NAMES = Pattern.compile("([^,\\[]+)(?:\\[([^]]*)])?,?");

  private Scontrol() {}

  public static Command<CommandContext> command() {
    return SlurmTool.of(
            "scontrol", "Show and control jobs (Slurm-compatible)", WORDS, Scontrol::run)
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

  private static int run(CommandContext run, SlurmArguments.Read read) {
    List<String> words = read.operands();
    String verb = words.isEmpty() ? "" : words.getFirst();
    List<String> rest = words.isEmpty() ? words : words.subList(1, words.size());
    return switch (verb) {
      case "show" -> show(run, read, rest);
      case "hold", "uhold" -> steer(run, "hold", null, rest);
      case "release" -> steer(run, "release", null, rest);
      case "requeue" -> steer(run, "retry", new JsonValue.Members().put("running", true), rest);
      case "top" -> steer(run, "advance", null, rest);
      case "ping" -> {
        run.client().ask(Request.get("/nodes")).orFail();
        run.out().println("Slurmctld(primary) at mosey is UP");
        yield 0;
      }
      default ->
          throw Failure.usage(
              verb.isEmpty() ? "no subcommand given" : "subcommand '" + verb + "' is not supported",
              "use show, hold, release, requeue, top or ping; see 'scontrol --help'");
    };
  }

  private static int steer(CommandContext run, String verb, JsonValue body, List<String> typed) {
    List<String> ids = SlurmJobs.ids(typed);
    if (ids.isEmpty()) {
      throw Failure.usage("no job ID given", "run 'squeue' to see job IDs");
    }
    ids.forEach(
        id -> run.client().ask(Request.send("POST", "/jobs/" + id + "/" + verb, body)).orFail());
    return 0;
  }

  private static int show(CommandContext run, SlurmArguments.Read read, List<String> what) {
    String kind = what.isEmpty() ? "" : what.getFirst();
    List<String> rest = what.isEmpty() ? what : what.subList(1, what.size());
    switch (kind) {
      case "job", "jobs", "jobid" -> showJobs(run, read, rest);
      case "hostnames", "hostname" -> {
        String list =
            rest.isEmpty() ? run.caller().variable("SLURM_JOB_NODELIST") : rest.getFirst();
        hostNames(list == null ? "" : list).forEach(run.out()::println);
      }
      case "hostlist" -> run.out().println(rest.isEmpty() ? "" : rest.getFirst());
      case "config" ->
          run.out()
              .println(
                  "ClusterName             = mosey\nMinJobAge               = "
                      + Squeue.ENDED_SHOWN.toSeconds()
                      + " sec\n"
                      + "MaxArraySize            = 100001\n"
                      + "SLURM_VERSION           = 22.05.8");
      case "node", "nodes" -> {
        for (JsonValue node : run.client().ask(Request.get("/nodes")).json().get("items").items()) {
          if (rest.isEmpty() || rest.contains(node.text("name"))) {
            run.out().println(Sinfo.node(node));
          }
        }
      }
      case "partition", "partitions" ->
          Partitions.read(run.client())
              .only(rest.isEmpty() ? null : rest.getFirst())
              .nodes()
              .forEach((name, nodes) -> run.out().println(Sinfo.partition(name, nodes)));
      default ->
          throw Failure.usage(
              kind.isEmpty() ? "'show' needs an argument" : "'show " + kind + "' is not supported",
              "use 'show' with job, node, partition, config, hostnames or hostlist");
    }
    return 0;
  }

  private static void showJobs(CommandContext run, SlurmArguments.Read read, List<String> typed) {
    SlurmJobs jobs = new SlurmJobs(run, true);
    List<SlurmJob> found = typed.isEmpty() ? jobs.listed("") : jobs.named(typed);
    if (found.isEmpty() && !typed.isEmpty()) {
      throw Failure.refused("slurm_load_jobs error: Invalid job id specified", null);
    }
    SlurmFields fields = new SlurmFields(run.caller().zone(), false);
    for (SlurmJob job : found) {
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
                      + fields.of(job, "priority"),
                  "JobState="
                      + job.state().word()
                      + " Reason="
                      + job.reason()
                      + " Dependency=(null)",
                  "Restarts="
                      + job.json().text("restarts", "0")
                      + " BatchFlag=1 ExitCode="
                      + job.exit(),
                  "RunTime="
                      + SlurmJob.duration(job.seconds(), true)
                      + " TimeLimit="
                      + fields.of(job, "timelimit"),
                  "SubmitTime=" + fields.of(job, "submittime"),
                  "StartTime="
                      + fields.of(job, "starttime")
                      + " EndTime="
                      + fields.of(job, "endtime"),
                  "Partition=" + fields.of(job, "partition"),
                  "NodeList=" + job.host() + " BatchHost=" + job.host(),
                  "NumNodes=1 NumCPUs=" + job.cores() + " NumTasks=1 MinMemoryNode=" + job.memory(),
                  "Command=" + fields.of(job, "command"),
                  "WorkDir=" + fields.of(job, "workdir"))
              .reduce((one, next) -> one + (read.has("oneliner") ? " " : "\n   ") + next)
              .orElseThrow();
      run.out().println(text + (read.has("oneliner") ? "" : "\n"));
    }
  }

  /** Expands a host list such as {@code n[1-3,07],login} to individual names. */
  static List<String> hostNames(String list) {
    return NAMES
        .matcher(list)
        .results()
        .flatMap(
            name ->
                name.group(2) == null
                    ? Stream.of(name.group(1))
                    : Stream.of(name.group(2).split(",")).flatMap(r -> range(name.group(1), r)))
        .toList();
  }

  private static Stream<String> range(String prefix, String range) {
    Matcher ends = Pattern.compile("(\\d{1,9})-(\\d{1,9})").matcher(range);
    if (!ends.matches()) {
      return Stream.of(prefix + range);
    }
    int last = Integer.parseInt(ends.group(2));
    return Stream.iterate(Integer.parseInt(ends.group(1)), i -> i <= last, i -> i + 1)
        .map(
            i ->
                prefix
                    + "0".repeat(Math.max(0, ends.group(1).length() - i.toString().length()))
                    + i);
  }
}
