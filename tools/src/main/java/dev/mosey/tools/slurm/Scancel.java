package dev.mosey.tools.slurm;

import dev.mosey.protocol.option.Command;
import dev.mosey.protocol.option.Failure;
import dev.mosey.protocol.option.Operand;
import dev.mosey.protocol.option.Option;
import dev.mosey.protocol.option.Values;
import dev.mosey.tools.client.Pages;
import dev.mosey.tools.client.Request;
import dev.mosey.tools.client.Response;
import dev.mosey.tools.command.CommandContext;
import dev.mosey.tools.job.SlurmIds;
import dev.mosey.tools.json.JsonValue;
import dev.mosey.tools.slurm.option.Partitions;
import dev.mosey.tools.slurm.option.SlurmArguments;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;

/** Implements the Slurm-compatible {@code scancel} command, which cancels or signals jobs. */
public final class Scancel {
  private static final SlurmArguments PARSER =
      new SlurmArguments(
          "scancel",
          /* stopsAtOperand= */ false,
          "s,signal: b,batch f,full u,user: me n,name: jobname: t,state: p,partition: A,account:"
              + " q,qos: M,clusters: R,reservation: w,nodelist: wckey: H,hurry c,cron Q,quiet"
              + " v,verbose i,interactive ctld sibling: h,help usage V,version");

  private Scancel() {}

  public static Command<CommandContext> command() {
    return SlurmTool.of("scancel", "Cancel or signal jobs (Slurm-compatible)", PARSER, Scancel::run)
        .details(
            "scancel cancels the given jobs, or sends them a signal with --signal. A job that has"
                + " already finished is not an error.",
            "Without job IDs, scancel acts on all jobs that match --user, --me, --name, --state and"
                + " --partition; at least one of these filters is required. Only your own jobs"
                + " match unless --user is given. With job IDs, the filters are ignored.",
            "Accepted but ignored: --account, --batch, --clusters, --cron, --ctld, --full, --hurry,"
                + " --interactive, --nodelist, --qos, --quiet, --reservation, --sibling, --verbose"
                + " and --wckey. Unlike in Slurm, --account and --nodelist therefore do not narrow"
                + " the selection, and --interactive does not ask for confirmation.",
            SlurmTool.COMMON_HELP)
        .operands(
            Operand.any(
                "JOB",
                Values.ANY,
                "A job ID, an array task (ID_3) or a range of array tasks (ID_[4-9])."))
        .options(options())
        .examples(
            "scancel 17384729102",
            "scancel 17384729102_[4-9]",
            "scancel -s USR1 17384729102",
            "scancel --me --state PENDING");
  }

  private static Option[] options() {
    return new Option[] {
      Option.value(
          "-s, --signal", "SIGNAL", "Send this signal, by name or number, instead of cancelling."),
      Option.value("-u, --user", "USER", "Select this user's jobs."),
      Option.flag("--me", "Select your own jobs."),
      Option.value("-n, --name", "LIST", "Select jobs with these names. Also --jobname."),
      Option.value(
          "-t, --state", "LIST", "Select jobs in these states: PENDING, RUNNING or SUSPENDED."),
      Option.value("-p, --partition", "LIST", "Select jobs submitted to these partitions.")
    };
  }

  private static int run(CommandContext context, SlurmArguments.Result arguments) {
    List<String> ids = SlurmIds.toApiIds(arguments.operands());
    boolean hasFilter =
        Stream.of("user", "me", "name", "jobname", "state", "partition").anyMatch(arguments::has);
    if (ids.isEmpty() && !hasFilter) {
      throw Failure.usage(
          "No job identification provided",
          "give a job ID, or a filter such as --me or --name NAME");
    }
    if (ids.isEmpty()) {
      ids = matchingJobIds(context, arguments);
    }
    String action = arguments.has("signal") ? "signal" : "cancel";
    JsonValue body =
        arguments.has("signal")
            ? new JsonValue.Members()
                .put(
                    "signal", SlurmArguments.parseSignal(arguments.text("signal"), "--signal USR1"))
            : null;
    int status = 0;
    for (String id : ids) {
      Response response =
          context.client().execute(Request.json("POST", "/jobs/" + id + "/" + action, body));
      boolean isAlreadyFinished = !response.isOk() && response.failure().code().equals("ended");
      if (!response.isOk() && !isAlreadyFinished) {
        status = Failure.REFUSED;
        context.printNote(
            "error: Kill job error on job id " + id + ": " + response.failure().getMessage());
      }
    }
    return status;
  }

  private static List<String> matchingJobIds(
      CommandContext context, SlurmArguments.Result arguments) {
    StringBuilder query = new StringBuilder("/jobs?scope=cluster&");
    if (arguments.has("user")) {
      Pages.addParameter(query, "user", arguments.text("user"));
    } else {
      Pages.addParameter(query, "mine", "true");
    }
    query.setLength(query.length() - 1);
    String name = arguments.has("name") ? arguments.text("name") : arguments.text("jobname");
    List<String> ids = new ArrayList<>();
    JsonValue page = Pages.fetchAll(context.client(), query.toString(), Long.MAX_VALUE);
    for (JsonValue job : page.get("items").items()) {
      SlurmJob slurmJob = new SlurmJob(job, /* tasks= */ null, job.text("state", "unknown"));
      boolean matchesState =
          !arguments.has("state")
              || Squeue.parseStates(arguments.text("state")).contains(slurmJob.state());
      boolean matchesFilters = matchesState && Partitions.matches(arguments.text("partition"), job);
      if (matchesFilters && (name == null || List.of(name.split(",")).contains(slurmJob.name()))) {
        ids.add(job.text("id"));
      }
    }
    return ids;
  }
}
