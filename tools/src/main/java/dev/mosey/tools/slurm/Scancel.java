package dev.mosey.tools.slurm;

import static dev.mosey.tools.slurm.option.SlurmOption.flag;
import static dev.mosey.tools.slurm.option.SlurmOption.rejected;
import static dev.mosey.tools.slurm.option.SlurmOption.satisfied;
import static dev.mosey.tools.slurm.option.SlurmOption.value;

import dev.mosey.protocol.option.Command;
import dev.mosey.protocol.option.Failure;
import dev.mosey.protocol.option.Operand;
import dev.mosey.protocol.option.Values;
import dev.mosey.tools.client.Request;
import dev.mosey.tools.client.Response;
import dev.mosey.tools.command.CommandContext;
import dev.mosey.tools.json.JobKey;
import dev.mosey.tools.json.JsonValue;
import dev.mosey.tools.slurm.job.JobCriteria;
import dev.mosey.tools.slurm.job.JobLookup;
import dev.mosey.tools.slurm.job.JobReference;
import dev.mosey.tools.slurm.job.JobState;
import dev.mosey.tools.slurm.job.SlurmJob;
import dev.mosey.tools.slurm.option.OptionTable;
import dev.mosey.tools.slurm.option.OptionValues;
import dev.mosey.tools.slurm.option.Partitions;
import dev.mosey.tools.slurm.option.SlurmCommand;
import dev.mosey.tools.slurm.option.SlurmValues;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Implements the Slurm-compatible {@code scancel} command, which cancels or signals jobs. */
public final class Scancel {
  private static final int SIGKILL = 9;
  private static final List<String> FILTERS =
      List.of(
          "user",
          "me",
          "name",
          "state",
          "partition",
          "nodelist",
          "account",
          "qos",
          "reservation",
          "wckey");

  static final OptionTable OPTIONS =
      OptionTable.of(
          "scancel",
          List.of(
              value(
                  "-s, --signal",
                  "SIGNAL",
                  "Send this signal to the job's srun steps instead of cancelling. KILL cancels the"
                      + " job."),
              flag("-b, --batch", "Signal only the batch script, not its children.")
                  .env("SCANCEL_BATCH"),
              flag("-f, --full", "Signal the batch script and all of its children.")
                  .env("SCANCEL_FULL"),
              value("-u, --user", "USER", "Select this user's jobs.")
                  .env("SCANCEL_USER")
                  .overriding("me"),
              flag("--me", "Select your own jobs.").overriding("user"),
              value("-n, --name, --jobname", "LIST", "Select jobs with these names.")
                  .env("SCANCEL_NAME"),
              value(
                      "-t, --state",
                      "LIST",
                      "Select tasks in these states: PENDING, RUNNING or SUSPENDED.")
                  .env("SCANCEL_STATE"),
              value("-p, --partition", "LIST", "Select jobs submitted to these partitions.")
                  .env("SCANCEL_PARTITION"),
              value(
                  "-w, --nodelist",
                  "NODES",
                  "Select tasks on these nodes. A value with a '/' names a file that lists them."),
              value("-A, --account", "NAME", "Select jobs with this account.")
                  .env("SCANCEL_ACCOUNT"),
              value("-q, --qos", "NAME", "Select jobs with this QOS.").env("SCANCEL_QOS"),
              value("-R, --reservation", "NAME", "Select jobs submitted with this reservation."),
              value("--wckey", "KEY", "Select jobs with this key.").env("SCANCEL_WCKEY"),
              flag("-i, --interactive", "Ask before acting on each job or array task.")
                  .env("SCANCEL_INTERACTIVE"),
              flag("-v, --verbose", "Report each job, including those that have finished.")
                  .env("SCANCEL_VERBOSE"),
              flag("-Q, --quiet", "Do not report unknown job IDs."),
              ClusterOptions.CLUSTERS,
              satisfied("--ctld").env("SCANCEL_CTLD"),
              satisfied("-c, --cron"),
              satisfied("-H, --hurry").env("SCANCEL_HURRY"),
              rejected("--sibling=", "Mosey has no federated jobs")));

  private final CommandContext context;
  private final OptionValues values;
  private final int signal;
  private final Set<JobState> states;
  private final JobCriteria criteria;
  private final JobLookup lookup;
  private final BufferedReader answers;
  private boolean hasActed;
  private int status;

  private Scancel(CommandContext context, OptionValues values) {
    this.context = context;
    this.values = values;
    signal =
        values.has("signal") ? SlurmValues.signal(values.text("signal"), "--signal USR1") : SIGKILL;
    states =
        JobState.parseList(values.text("state", "all")).stream()
            .filter(JobState.ACTIVE::contains)
            .collect(Collectors.toSet());
    criteria = JobCriteria.of(context, values);
    lookup = new JobLookup(context);
    answers =
        new BufferedReader(new InputStreamReader(context.caller().in(), StandardCharsets.UTF_8));
  }

  public static Command<CommandContext> command() {
    return SlurmCommand.of(
            OPTIONS,
            "Cancel or signal jobs (Slurm-compatible)",
            (context, values) -> new Scancel(context, values).run(),
            "scancel cancels the given jobs, or sends them a signal with --signal. A job that has"
                + " already finished is not an error.",
            "Filters apply to each array task, with or without job IDs, and a task must pass all of"
                + " them. Without job IDs, at least one filter is required, and only your own jobs"
                + " match unless --user is given.",
            "If a node that may have matching jobs is unreachable, scancel acts on the other jobs"
                + " and exits with status 3.")
        .operands(
            Operand.any(
                "JOB",
                Values.ANY,
                "A job ID, an array task (ID_3), a range of array tasks (ID_[4-9]) or a step"
                    + " (ID.0)."))
        .examples(
            "scancel 1234",
            "scancel 1234_[4-9]",
            "scancel -b -s USR1 1234",
            "scancel --me --state PENDING");
  }

  private int run() {
    List<JobReference> references = JobReference.parseAll(values.operands());
    boolean hasFilter = FILTERS.stream().anyMatch(values::has);
    // An empty operand is usually an unset shell variable, and must not widen the selection.
    if (references.isEmpty() && (!hasFilter || !values.operands().isEmpty())) {
      throw Failure.usage(
          "No job identification provided",
          "give a job ID, or a filter such as --me or --name NAME");
    }
    if (references.isEmpty() && ClusterOptions.namesOtherCluster(values)) {
      throw values.unsupported(
          "clusters",
          "the filters would select the jobs of this cluster",
          "give job IDs, or set MOSEY_NODE to a node of the other cluster");
    }
    ClusterOptions.noteOtherCluster(context, values);
    criteria.resolveNodes(context);
    if (references.isEmpty()) {
      if (!values.has("user")) {
        criteria.restrictToOwnJobs();
      }
      applyFilters(lookup.list(criteria, /* since= */ null), /* step= */ null);
    } else if (hasFilter || values.has("interactive")) {
      Map<String, List<JobReference>> referencesByStep = new LinkedHashMap<>();
      references.forEach(reference ->
          referencesByStep
              .computeIfAbsent(reference.step(), step -> new ArrayList<>())
              .add(reference));
      referencesByStep.forEach((step, group) -> applyFilters(find(group), step));
    } else {
      references.forEach(reference -> act(reference, reference.step()));
    }
    lookup.noteIdleHomes();
    lookup.requireComplete();
    if (!hasActed && values.has("verbose")) {
      context.printNote("no unfinished job was selected");
    }
    return status;
  }

  private List<JobLookup.Match> find(List<JobReference> references) {
    List<JobLookup.Match> matches = lookup.find(references);
    Set<String> found = new HashSet<>();
    matches.forEach(match -> found.addAll(match.job().aliases()));
    if (lookup.isComplete()) {
      references.stream()
          .filter(reference -> !found.contains(reference.job()))
          .forEach(this::reportUnknown);
    }
    return matches.stream().filter(match -> criteria.matchesJob(match.job())).toList();
  }

  /** Cancels pending tasks first, because they would otherwise start in the freed slots. */
  private void applyFilters(List<JobLookup.Match> matches, String step) {
    if (isCancel(step) && Stream.of("state", "nodelist", "interactive").noneMatch(values::has)) {
      matches.stream()
          .sorted(Comparator.comparing(match -> match.job().state() != JobState.PD))
          .forEach(match -> act(match.reference(), step));
      return;
    }
    if (isCancel(step) && states.contains(JobState.PD) && !values.has("nodelist")) {
      for (JobLookup.Match match : matches) {
        List<SlurmJob> rows = rows(match, Set.of(JobState.PD));
        if (values.has("interactive")) {
          rows.stream().filter(this::isConfirmed).forEach(row -> cancelPending(row.reference()));
        } else if (match.job().json().get(JobKey.TASKS).has("frozen")) {
          // The home also counts tasks that are frozen to a checkpoint as waiting.
          rows.forEach(row -> cancelPending(row.reference()));
        } else if (!rows.isEmpty()) {
          cancelPending(match.reference());
        }
      }
    }
    // Select all started tasks before acting, so that tasks that start as a result are spared.
    Set<JobState> startedStates =
        states.stream().filter(state -> state != JobState.PD).collect(Collectors.toSet());
    List<SlurmJob> started = new ArrayList<>();
    if (!startedStates.isEmpty()) {
      matches.forEach(match -> started.addAll(rows(match, startedStates)));
    }
    for (SlurmJob row : started) {
      if (criteria.matchesNode(row) && (!values.has("interactive") || isConfirmed(row))) {
        act(row.reference(), step);
      }
    }
  }

  private List<SlurmJob> rows(JobLookup.Match match, Set<JobState> rowStates) {
    List<SlurmJob> rows = new ArrayList<>();
    lookup.forEachRow(
        match,
        rowStates,
        values.has("nodelist") ? JobLookup.Detail.FULL : JobLookup.Detail.STATE,
        rows::add);
    return rows;
  }

  /** Asks until the answer is yes or no. The end of the input means no. */
  private boolean isConfirmed(SlurmJob row) {
    String answer = "";
    while (answer != null && !answer.matches("(?i) *[yn].*")) {
      context
          .out()
          .print(
              (signal == SIGKILL ? "Cancel" : "Signal")
                  + " job_id="
                  + row.id()
                  + " name="
                  + row.name()
                  + " partition="
                  + Partitions.ofJob(row.json())
                  + " [y/n]? ");
      context.out().flush();
      try {
        answer = answers.readLine();
      } catch (IOException e) {
        return false;
      }
    }
    return answer != null && answer.matches("(?i) *y.*");
  }

  private boolean isCancel(String step) {
    return signal == SIGKILL && !isSrunStep(step);
  }

  private static boolean isSrunStep(String step) {
    return step != null && Character.isDigit(step.charAt(0));
  }

  /** The home checks the state again, because a task may have started since it was listed. */
  private void cancelPending(JobReference reference) {
    JsonValue guard = new JsonValue.Members().put("waiting_only", true);
    send(reference, "cancel", values.has("state") ? guard : null);
  }

  private void act(JobReference reference, String step) {
    if (isCancel(step)) {
      send(reference, "cancel", /* body= */ null);
      return;
    }
    JsonValue.Members body = new JsonValue.Members().put("signal", signal);
    if (isSrunStep(step)) {
      body.put("target", "steps").put("step", Integer.parseInt(step));
    } else if (!values.has("full")) {
      body.put("target", values.has("batch") || "batch".equals(step) ? "batch" : "steps");
    }
    send(reference, "signal", body);
  }

  private void send(JobReference reference, String action, JsonValue body) {
    hasActed = true;
    if (values.has("verbose")) {
      context.printNote(
          (action.equals("cancel") ? "Terminating job " : "Signal " + signal + " to job ")
              + reference.text());
    }
    boolean isKnown = false;
    for (String id : reference.apiIds()) {
      Response response =
          context.client().execute(Request.json("POST", "/jobs/" + id + "/" + action, body));
      if (reference.isUnknownIn(response)) {
        continue;
      }
      isKnown = true;
      if (response.isOk()) {
        context.printNoteIfAny(response.json().text("warning"));
        continue;
      }
      String code = response.failure().code();
      if (code.equals("ended") && values.has("verbose")) {
        report(reference, "Job/step already completing or completed", 0);
      } else if (code.equals("bad_request") && body != null && body.has("target")) {
        report(reference, response.failure().getMessage(), Failure.REFUSED);
        context
            .caller()
            .err()
            .println("hint: nodes with an older Mosey can only signal a whole job; use --full");
        return;
      } else if (!code.equals("ended")) {
        report(
            reference,
            context.localizeTimes(response.failure().getMessage()),
            response.isHomeUnreachable() ? Failure.UNREACHED : Failure.REFUSED);
        return;
      }
    }
    if (!isKnown) {
      reportUnknown(reference);
    }
  }

  private void reportUnknown(JobReference reference) {
    if (!values.has("quiet")) {
      report(reference, "Invalid job id specified", Failure.REFUSED);
    }
  }

  private void report(JobReference reference, String message, int exitStatus) {
    status = Math.max(status, exitStatus);
    context.printNote("error: Kill job error on job id " + reference.text() + ": " + message);
  }
}
