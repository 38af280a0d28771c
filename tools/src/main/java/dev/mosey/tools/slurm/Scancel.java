package dev.mosey.tools.slurm;

import dev.mosey.protocol.option.Command;
import dev.mosey.protocol.option.Failure;
import dev.mosey.protocol.option.Operand;
import dev.mosey.protocol.option.Option;
import dev.mosey.protocol.option.Values;
import dev.mosey.tools.CommandContext;
import dev.mosey.tools.client.Pages;
import dev.mosey.tools.client.Request;
import dev.mosey.tools.client.Response;
import dev.mosey.tools.json.JsonValue;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;

/** Implements the Slurm-compatible {@code scancel} command, which cancels or signals jobs. */
public final class Scancel {
  private static final SlurmArguments WORDS =
      new SlurmArguments(
          "scancel",
          false,
          "s,signal: b,batch f,full u,user: me n,name: jobname: t,state: p,partition: A,account:"
              + " q,qos: M,clusters: R,reservation: w,nodelist: wckey: H,hurry c,cron Q,quiet"
              + " v,verbose i,interactive ctld sibling: h,help usage V,version");

  private Scancel() {}

  public static Command<CommandContext> command() {
    return SlurmTool.of("scancel", "Cancel or signal jobs (Slurm-compatible)", WORDS, Scancel::run)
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

  private static int run(CommandContext run, SlurmArguments.Read read) {
    List<String> ids = SlurmJobs.ids(read.operands());
    boolean chosen =
        Stream.of("user", "me", "name", "jobname", "state", "partition").anyMatch(read::has);
    if (ids.isEmpty() && !chosen) {
      throw Failure.usage(
          "No job identification provided",
          "give a job ID, or a filter such as --me or --name NAME");
    }
    if (ids.isEmpty()) {
      ids = listed(run, read);
    }
    String verb = read.has("signal") ? "signal" : "cancel";
    JsonValue body =
        read.has("signal")
            ? new JsonValue.Members()
                .put("signal", SlurmTool.signalNumber(read.text("signal"), "--signal USR1"))
            : null;
    int status = 0;
    for (String id : ids) {
      Response answer = run.client().ask(Request.send("POST", "/jobs/" + id + "/" + verb, body));
      boolean over = !answer.ok() && answer.failure().code().equals("ended");
      if (!answer.ok() && !over) {
        status = Failure.REFUSED;
        run.note("error: Kill job error on job id " + id + ": " + answer.failure().getMessage());
      }
    }
    return status;
  }

  private static List<String> listed(CommandContext run, SlurmArguments.Read read) {
    StringBuilder query = new StringBuilder("/jobs?scope=cluster&");
    if (read.has("user")) {
      Pages.add(query, "user", read.text("user"));
    } else {
      Pages.add(query, "mine", "true");
    }
    query.setLength(query.length() - 1);
    String name = read.has("name") ? read.text("name") : read.text("jobname");
    List<String> ids = new ArrayList<>();
    JsonValue page = Pages.all(run.client(), query.toString(), Long.MAX_VALUE);
    for (JsonValue job : page.get("items").items()) {
      SlurmJob known = new SlurmJob(job, null, job.text("state", "unknown"));
      boolean inState =
          !read.has("state") || Squeue.states(read.text("state")).contains(known.state());
      boolean meant = inState && Partitions.has(read.text("partition"), job);
      if (meant && (name == null || List.of(name.split(",")).contains(known.name()))) {
        ids.add(job.text("id"));
      }
    }
    return ids;
  }
}
