package dev.mosey.tools.queue;

import dev.mosey.protocol.option.Command;
import dev.mosey.protocol.option.Failure;
import dev.mosey.protocol.option.Operand;
import dev.mosey.protocol.option.Option;
import dev.mosey.protocol.option.Values;
import dev.mosey.tools.command.CommandContext;
import dev.mosey.tools.follow.LogsCommand;
import dev.mosey.tools.follow.ResultsCommand;
import dev.mosey.tools.follow.TrashCommand;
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
    return withHints(CommandContext.command("mosq", "Submit, monitor and control jobs"))
        .details(
            "Without a subcommand, mosq prints the same summary as 'mosq status'. Run 'mosq"
                + " SUBCOMMAND --help' for the options of a subcommand.",
            "A job ID such as alpha.17 is the 17th job submitted on node alpha, its home node. You"
                + " can also give a range (alpha.17-20), an array task (alpha.18.3), a range of"
                + " tasks (alpha.18.1-10), 'last' (your newest job) or 'all'.",
            "A name set with --name can replace an ID. 'mosq cancel nightly' applies to all your"
                + " unfinished jobs named nightly, or to the newest one if all have finished. Use"
                + " -j for a name that looks like an ID: 'mosq -j cancel v1.2'.",
            SLURM_HELP)
        .options(JobIds.BY_NAME)
        .verbGroup(
            "Common subcommands",
            List.of(
                submit(),
                status(),
                list("listall", "List pending and running jobs")
                    .alias("ls")
                    .hiddenAlias("queue", "jobs", "ps")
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
                update(),
                retry(),
                results(),
                trash(),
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
        .does(context ->
            context.arguments().operands().isEmpty()
                ? StatusCommand.run(context)
                : ShowCommand.show(context));
  }

  private static Command<CommandContext> list(String name, String summary) {
    return CommandContext.command(name, summary)
        .details(
            "The PID column is the job ID. PRI is the priority, or RUN for a running job. An array"
                + " takes one row unless you add --tasks.")
        .operands(Operand.any("ID", Values.ID, "Jobs to list, even if they have finished."))
        .options(LIST_OPTIONS)
        .hint("-t, --states", "use --state STATE")
        .hint("--name, -n", "use -J NAME")
        .hint("--me", "use -u $USER, or run 'mosq status'")
        .hint("-w, --nodelist, --host", "run 'mosps --host NODE'")
        .examples(
            "mosq " + name,
            "mosq " + name + " --tasks alpha.18",
            "mosq " + name + " -j nightly",
            "mosq " + name + " -o json | jq -r '.items[].id'");
  }

  private static Command<CommandContext> commandWithJobIds(String name, String summary) {
    return CommandContext.command(name, summary).operands(JOBS_OPERAND).options(JobIds.BY_NAME);
  }

  private static Command<CommandContext> cancel() {
    return commandWithJobIds("cancel", "Cancel pending or running jobs")
        .alias("kill", "delete")
        .hint("-s, --signal", "run 'mosq signal SIG ID'")
        .hint("-u, --user, --state, -t", "use scancel, which has filters")
        .hint("-a, --all", "run 'mosq cancel all'")
        .takesWithDash(SignalNames::isDashedSignal)
        .details(
            "A running job receives SIGTERM, and SIGKILL when its grace period (--grace at"
                + " submission) expires. To send another signal, use 'mosq signal'.")
        .options(JobControlCommands.YES)
        .examples("mosq cancel alpha.17", "mosq cancel alpha.18.1-10", "mosq cancel all")
        .does(JobControlCommands::cancel);
  }

  private static Command<CommandContext> update() {
    return commandWithJobIds("update", "Change the options of unfinished jobs")
        .details(
            "Options that you omit keep their values. --name, --priority, --time-limit, --retries,"
                + " --max-failures and --max-running can be changed until the job finishes. The"
                + " others apply to pending tasks. The time limit counts from a task's start; for"
                + " running array tasks, it can only be extended.",
            "A list such as --on or --after replaces the previous list.")
        .options(UpdateOptions.all())
        .options(JobControlCommands.YES)
        .examples(
            "mosq update alpha.17 --time-limit 2h --memory 8G",
            "mosq update sim --max-running 4",
            "mosq update last --clear after")
        .does(JobControlCommands::update);
  }

  private static Command<CommandContext> retry() {
    return commandWithJobIds("retry", "Run finished jobs again under the same ID")
        .details(
            "A name selects its failed jobs, as 'mosq wait' counts them, and the failed tasks of"
                + " its running arrays. A job is skipped while one that was submitted after its"
                + " failure is unfinished. If nothing failed, the newest job runs again.")
        .options(
            RetryCommand.FAILED,
            RetryCommand.RUNNING,
            RetryCommand.DEPENDENTS,
            RetryCommand.HOLD,
            JobControlCommands.YES)
        .optionGroup(
            "Changes, as with 'mosq update'; dependents get only the software", UpdateOptions.all())
        .examples(
            "mosq retry alpha.17 -t 4h -m 16G",
            "mosq retry alpha.18 --failed",
            "mosq retry sim --dependents")
        .does(RetryCommand::run);
  }

  private static Command<CommandContext> show() {
    return commandWithJobIds("show", "Show the details of jobs")
        .hiddenAlias("info")
        .details(
            "The details include the state, home node, host, lease, times, migrations and exit"
                + " status.")
        .examples("mosq show last", "mosq show alpha.17 -o json")
        .does(withNameHint(ShowCommand::show));
  }

  private static Command<CommandContext> history() {
    return CommandContext.command("history", "List finished jobs")
        .details(
            "The elapsed and CPU times, also in totals, are those of each task's last run. They"
                + " omit the time before a retry, a freeze or a node failure. CPU time continues"
                + " across a migration only for a live job.")
        .options(
            HistoryCommand.SINCE,
            HistoryCommand.UNTIL,
            HistoryCommand.NAME,
            ListCommands.USER,
            ListCommands.STATE,
            ListCommands.LIMIT,
            HistoryCommand.SUM,
            ListCommands.ELEMENTS,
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
        .hiddenAlias("log")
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
        .does(withNameHint(LogsCommand::run));
  }

  private static Command<CommandContext> results() {
    return CommandContext.command("results", "Fetch the results of a job that has another home")
        .details(
            "A job that was submitted with --home works on a copy of your files. Its results return"
                + " by themselves when tasks finish. This command fetches them now, also while the"
                + " job runs, together with those of your other jobs on that home.")
        .operands(Operand.one("ID", Values.ID, "A job, a job name or 'last'."))
        .options(JobIds.BY_NAME, ResultsCommand.TO, ResultsCommand.DISCARD, ResultsCommand.YES)
        .exits(
            "0:success",
            "1:the request was refused",
            "2:invalid usage",
            "3:no node is reachable",
            "125:some results cannot return")
        .examples("mosq results last", "mosq results server.17 --to results")
        .does(withNameHint(ResultsCommand::run));
  }

  private static Command<CommandContext> trash() {
    return CommandContext.command("trash", "List or restore files that results have replaced")
        .details(
            "When the results of a job with --home delete or overwrite a file on this machine, its"
                + " node keeps your version for 30 days.")
        .options(TrashCommand.RESTORE, TrashCommand.BATCH, TrashCommand.EMPTY)
        .examples("mosq trash", "mosq trash --restore data.csv", "mosq trash --restore .venv")
        .does(TrashCommand::run);
  }

  private static Command<CommandContext> waitCommand() {
    return commandWithJobIds("wait", "Wait for jobs to finish")
        .details(
            "A name or 'all' includes jobs that have already finished, back to the last 30-minute"
                + " pause in which none of them was queued or running. It leaves out a job that was"
                + " cancelled before the last submission, or that you resubmitted unchanged more"
                + " than 5 seconds after it finished. --since replaces these rules.")
        .options(WaitCommand.TIMEOUT, WaitCommand.SINCE)
        .exits(WAIT_EXIT_STATUSES)
        .examples("mosq wait last", "mosq wait alpha.17-20 --timeout 1h")
        .does(withNameHint(WaitCommand::run));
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
            "-o wide adds the figures behind the decision. Without an ID, mosq explains why"
                + " pending jobs are not starting.")
        .operands(
            Operand.maybe("ID", Values.ID, "A job or array task."),
            Operand.maybe("NODE", Values.NODE, "A node, to see why the job is not running there."))
        .options(JobIds.BY_NAME)
        .examples("mosq why", "mosq why alpha.17", "mosq why alpha.17 beta")
        .does(withNameHint(ShowCommand::explain));
  }

  /** Adds advice for the subcommands of other schedulers. */
  private static Command<CommandContext> withHints(Command<CommandContext> mosq) {
    return mosq.hint("rm, del, stop, scancel", "run 'mosq cancel ID'")
        .hint(
            "sub, add, batch, sbatch",
            "run 'mosq submit -- COMMAND' or 'mosq submit --script FILE'")
        .hint("squeue, -u, --user", "run 'mosq ls', with -u USER for one user's jobs")
        .hint("requeue, rerun, restart, resubmit", "run 'mosq retry ID'")
        .hint("alter, modify, edit, set", "run 'mosq update ID OPTION...'")
        .hint(
            "suspend, pause, resume",
            "run 'migrate ID freeze' or 'migrate ID continue'; for pending jobs, 'mosq hold' or"
                + " 'mosq release'")
        .hint("nodes, sinfo", "run 'mosctl status'")
        .hint("follow", "run 'mosq logs -f ID'")
        .hint("migrate", "run 'migrate ID NODE'")
        .hint("tail, output", "run 'mosq logs ID'");
  }

  private static ToIntFunction<CommandContext> withNameHint(ToIntFunction<CommandContext> action) {
    return context -> {
      try {
        return action.applyAsInt(context);
      } catch (Failure failure) {
        throw JobIds.withNameHint(context, context.arguments().operands(), failure);
      }
    };
  }
}
