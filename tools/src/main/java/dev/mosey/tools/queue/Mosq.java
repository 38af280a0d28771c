package dev.mosey.tools.queue;

import dev.mosey.protocol.option.Command;
import dev.mosey.protocol.option.Operand;
import dev.mosey.protocol.option.Option;
import dev.mosey.protocol.option.Values;
import dev.mosey.tools.command.CommandContext;
import dev.mosey.tools.follow.LogsCommand;
import dev.mosey.tools.follow.WaitCommand;
import dev.mosey.tools.job.JobFilter;
import dev.mosey.tools.job.JobIds;
import dev.mosey.tools.job.SignalNames;
import dev.mosey.tools.submit.SubmitHelp;
import java.util.List;
import java.util.function.ToIntFunction;

/** Defines the subcommands, options and help text of {@code mosq}. */
public final class Mosq {
  private static final String[] WAIT_EXIT_STATUSES = {
    "0-255:the job's exit status, or 128+N after signal N; the highest if there are several jobs",
    "124:--timeout expired",
    "125:Mosey error, usage error, or no node is reachable",
    "126:the command is not executable",
    "127:the command was not found on any node"
  };

  private static final String SLURM_HELP =
      "Slurm users can keep using sbatch, srun, squeue, scancel, sacct, scontrol and sinfo: add the"
          + " share/slurm/bin directory of the Mosey installation to PATH.";

  private static final Operand JOBS_OPERAND =
      Operand.some("ID", Values.ID, "Jobs, ranges, array tasks, job names, 'last' or 'all'.");

  private static final Option[] LIST_OPTIONS = {
    ListCommands.ELEMENTS,
    ListCommands.ALL,
    ListCommands.USER,
    ListCommands.STATE,
    ListCommands.HOME,
    JobFilter.JOB,
    ListCommands.LIMIT
  };

  private Mosq() {}

  /**
   * Defines the tool.
   *
   * @param execAction implements {@code mosq exec}; it belongs to {@code mosrun}, which depends on
   *     this package
   */
  public static Command<CommandContext> command(ToIntFunction<CommandContext> execAction) {
    return CommandContext.command("mosq", "Submit, monitor and control jobs")
        .details(
            "Without a subcommand, mosq prints the same summary as 'mosq status'. Run 'mosq"
                + " SUBCOMMAND --help' for the options of a subcommand.",
            "A job ID such as alpha.17 is the 17th job submitted on node alpha, its home node. You"
                + " can also give a range (alpha.17-20), an array task (alpha.18.3), a range of"
                + " tasks (alpha.18.1-10), 'last' (your newest job) or 'all'.",
            "A name set with --name can replace an ID. 'mosq cancel nightly' applies to all your"
                + " unfinished jobs named nightly, or to the newest one if all have finished. Use"
                + " -j for a name that contains a dot: 'mosq -j cancel v1.2'.",
            SLURM_HELP)
        .options(JobIds.BY_NAME)
        .verbGroup(
            "Common subcommands",
            List.of(
                submit(),
                status(),
                list("listall", "List pending and running jobs")
                    .alias("ls")
                    .does(ListCommands::listAll),
                show(),
                logs(),
                waitCommand(),
                cancel(),
                whyCommand(),
                history()))
        .verbGroup(
            "Control jobs",
            List.of(
                commandWithJobIds("hold", "Keep pending jobs from starting")
                    .options(JobControlCommands.YES)
                    .examples("mosq hold alpha.17-20")
                    .does(JobControlCommands::hold),
                commandWithJobIds("release", "Allow held jobs to start")
                    .options(JobControlCommands.YES)
                    .examples("mosq release all")
                    .does(JobControlCommands::release),
                retry(),
                signal(),
                exec().does(execAction)))
        .verbGroup("Change the queue order", queueOrderCommands())
        .verbGroup(
            "Other listings",
            List.of(
                list("list", "List pending jobs").does(ListCommands::listPending),
                list("locallist", "List pending jobs submitted on this node")
                    .does(ListCommands::listLocalPending),
                list("locallistall", "List unfinished jobs submitted on this node")
                    .does(ListCommands::listLocalAll),
                share()))
        .examples(
            "mosq submit -- gzip -9 big.tar       # run a command on the best node",
            "mosq ls                              # list pending and running jobs",
            "mosq logs -f last                    # follow the newest job's output",
            "mosq why alpha.17                    # explain why a job is pending",
            "mosq cancel alpha.17")
        .does(StatusCommand::run);
  }

  private static List<Command<CommandContext>> queueOrderCommands() {
    return List.of(
        priority(),
        commandWithJobIds("top", "Move jobs to the front of their priority level")
            .hiddenAlias("advance")
            .options(JobControlCommands.YES)
            .examples("mosq top alpha.17")
            .does(JobControlCommands::moveToTop),
        commandWithJobIds("bottom", "Move jobs to the back of their priority level")
            .hiddenAlias("retard")
            .options(JobControlCommands.YES)
            .examples("mosq bottom alpha.17")
            .does(JobControlCommands::moveToBottom),
        commandWithJobIds("run", "Start pending jobs now, regardless of load")
            .details(
                "Sets the priority to 0, releases a hold and overrides --begin. The job still waits"
                    + " for its dependencies and for a node that meets its requirements; see 'mosq"
                    + " why'.")
            .examples("mosq run alpha.17")
            .does(JobControlCommands::runNow));
  }

  /** Defines {@code mosq submit}, to which {@code sbatch} delegates. */
  public static Command<CommandContext> submit() {
    return SubmitHelp.command(SLURM_HELP);
  }

  private static Command<CommandContext> status() {
    return CommandContext.command("status", "Summarize your running, pending and failed jobs")
        .details("The summary includes each job's progress and estimated remaining time.")
        .operands(Operand.any("ID", Values.ID, "Jobs to show in detail, as 'mosq show' does."))
        .options(JobIds.BY_NAME)
        .examples("mosq status", "mosq status alpha.17")
        .does(
            context ->
                context.arguments().operands().isEmpty()
                    ? StatusCommand.run(context)
                    : ShowCommand.show(context));
  }

  private static Command<CommandContext> list(String name, String summary) {
    return CommandContext.command(name, summary)
        .details(
            "The PID column is the job ID. PRI is the priority, or RUN for a running job. An array"
                + " takes one row unless you add --elements.")
        .operands(Operand.any("ID", Values.ID, "Jobs to list, whatever their state."))
        .options(LIST_OPTIONS)
        .examples(
            "mosq " + name,
            "mosq " + name + " --elements alpha.18",
            "mosq " + name + " -j nightly",
            "mosq " + name + " -o json | jq -r '.items[].id'");
  }

  private static Command<CommandContext> commandWithJobIds(String name, String summary) {
    return CommandContext.command(name, summary).operands(JOBS_OPERAND).options(JobIds.BY_NAME);
  }

  private static Command<CommandContext> cancel() {
    return commandWithJobIds("cancel", "Cancel pending or running jobs")
        .alias("kill", "delete")
        .takesWithDash(SignalNames::isDashedSignal)
        .details(
            "A running job receives SIGTERM, and SIGKILL when its grace period (--grace at"
                + " submission) expires. To send another signal, use 'mosq signal'.")
        .options(JobControlCommands.YES)
        .examples("mosq cancel alpha.17", "mosq cancel alpha.18.1-10", "mosq cancel all")
        .does(JobControlCommands::cancel);
  }

  private static Command<CommandContext> retry() {
    return commandWithJobIds("retry", "Run finished jobs again under the same ID")
        .options(
            JobControlCommands.FAILED,
            JobControlCommands.RUNNING,
            JobControlCommands.FOLLOWERS,
            JobControlCommands.YES)
        .examples(
            "mosq retry alpha.17", "mosq retry alpha.18 --failed", "mosq retry sim --followers")
        .does(JobControlCommands::retry);
  }

  private static Command<CommandContext> show() {
    return commandWithJobIds("show", "Show the details of jobs")
        .details(
            "The details include the state, home node, host, lease, times, migrations and exit"
                + " status.")
        .examples("mosq show last", "mosq show alpha.17 -o json")
        .does(ShowCommand::show);
  }

  private static Command<CommandContext> history() {
    return CommandContext.command("history", "List finished jobs")
        .options(
            HistoryCommand.SINCE,
            HistoryCommand.UNTIL,
            ListCommands.USER,
            ListCommands.STATE,
            ListCommands.LIMIT,
            HistoryCommand.SUM,
            HistoryCommand.EXPORT)
        .examples(
            "mosq history --since 1d --state failed",
            "mosq history --sum user,month",
            "mosq history --since 2030-01-01 --export > january.csv")
        .does(HistoryCommand::run);
  }

  private static Command<CommandContext> share() {
    return CommandContext.command("share", "Show each user's fair-share usage and limits")
        .details(
            "Jobs start in order of priority, then the user with the lowest recent usage, then"
                + " submission time. Usage decays with a half-life of one hour (setting"
                + " mosd.books.share-half-life).",
            "USED is recent core time across the cluster, SHARE is the user's part of the total,"
                + " and RUNNING is the number of cores in use now. LIMITS shows the user's"
                + " cluster-wide limits (settings mosd.books.each-user and mosd.books.users).")
        .examples("mosq share", "mosq share -o json")
        .does(ShareCommand::run);
  }

  private static Command<CommandContext> logs() {
    return CommandContext.command("logs", "Print a job's output")
        .details(
            "The output is complete and in order, even if the job migrated. The job's stderr is"
                + " printed to stderr after its stdout, or interleaved with it when you use -f.")
        .operands(Operand.one("ID", Values.ID, "A job, an array task, a job name or 'last'."))
        .options(
            JobIds.BY_NAME,
            LogsCommand.FOLLOW,
            LogsCommand.STDERR,
            LogsCommand.TAIL,
            LogsCommand.ATTEMPT,
            LogsCommand.TO)
        .examples("mosq logs last", "mosq logs -f alpha.17", "mosq logs alpha.18 --to results")
        .does(LogsCommand::run);
  }

  private static Command<CommandContext> waitCommand() {
    return commandWithJobIds("wait", "Wait for jobs to finish")
        .options(WaitCommand.TIMEOUT)
        .exits(WAIT_EXIT_STATUSES)
        .examples("mosq wait last", "mosq wait alpha.17-20 --timeout 1h")
        .does(WaitCommand::run);
  }

  private static Command<CommandContext> exec() {
    return CommandContext.command("exec", "Run a command next to a running task, to debug it")
        .details(
            "The command starts immediately on the task's node, with the task's current directory"
                + " and environment, and is attached to your terminal.")
        .operands(
            Operand.one("ID", Values.ID, "A running job or array task."),
            Operand.some("COMMAND", Values.COMMAND, "The program to run and its arguments."))
        .takesCommandLine()
        .exits("0-255:the command's exit status", "125:Mosey could not run the command")
        .examples(
            "mosq exec alpha.17 -- ls -l",
            "mosq exec last -- sh",
            "mosq exec alpha.18.3 -- sh -c 'gdb -p $(pgrep simulate)'");
  }

  private static Command<CommandContext> signal() {
    return CommandContext.command("signal", "Send a signal to running jobs")
        .operands(
            Operand.one(
                "SIG",
                Values.words("TERM", "USR1", "USR2", "HUP", "INT"),
                "A signal name or number."),
            JOBS_OPERAND)
        .options(JobControlCommands.YES, JobIds.BY_NAME)
        .examples("mosq signal USR1 alpha.17")
        .does(JobControlCommands::signal);
  }

  private static Command<CommandContext> priority() {
    return CommandContext.command("priority", "Set the priority of jobs; lower starts sooner")
        .hiddenAlias("cngpri")
        .operands(Operand.one("PRI", Values.ANY, "The new priority, 0 or higher."), JOBS_OPERAND)
        .options(JobControlCommands.YES, JobIds.BY_NAME)
        .examples("mosq priority 10 alpha.17")
        .does(JobControlCommands::changePriority);
  }

  private static Command<CommandContext> whyCommand() {
    return CommandContext.command("why", "Explain why a job is pending, migrated or failed")
        .details(
            "The answer includes the figures behind the decision. Without an ID, mosq explains why"
                + " pending jobs are not starting.")
        .operands(
            Operand.maybe("ID", Values.ID, "A job or array task."),
            Operand.maybe("NODE", Values.NODE, "A node, to see why the job is not running there."))
        .options(JobIds.BY_NAME)
        .examples("mosq why", "mosq why alpha.17", "mosq why alpha.17 beta")
        .does(ShowCommand::explain);
  }
}
