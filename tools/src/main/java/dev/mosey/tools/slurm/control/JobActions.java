package dev.mosey.tools.slurm.control;

import dev.mosey.protocol.option.Failure;
import dev.mosey.tools.client.Request;
import dev.mosey.tools.client.Response;
import dev.mosey.tools.command.CommandContext;
import dev.mosey.tools.json.JsonValue;
import dev.mosey.tools.slurm.job.JobCriteria;
import dev.mosey.tools.slurm.job.JobLookup;
import dev.mosey.tools.slurm.job.JobReference;
import dev.mosey.tools.slurm.job.JobState;
import dev.mosey.tools.slurm.option.OptionValues;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.function.Consumer;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Sends scontrol's requests for jobs. A job that fails is reported, and does not stop the rest. */
public final class JobActions {
  private static final Duration FREEZE_TIMEOUT = Duration.ofMinutes(10);
  private static final Pattern NAME = Pattern.compile("(?i)(?:job)?name=(.*)");

  private final CommandContext context;
  private final OptionValues values;
  private final JobLookup lookup;
  private int status;

  public JobActions(CommandContext context, OptionValues values) {
    this.context = context;
    this.values = values;
    this.lookup = new JobLookup(context);
  }

  /** Posts an action for each job that the operands select. */
  public void post(List<String> operands, String action, JsonValue body) {
    forEachJob(operands, job -> send(job, action, body));
  }

  /** Sends a {@code migrate} keyword to each task that is in the given state. */
  public void migrate(List<String> operands, JobState state, String target) {
    JsonValue body = new JsonValue.Members().put("target", target).put("wait", true);
    forEachJob(
        operands,
        job -> {
          List<String> ids = new ArrayList<>();
          lookup.forEachRow(
              find(job),
              Set.of(state),
              JobLookup.Detail.STATE,
              row -> ids.addAll(row.reference().apiIds()));
          if (ids.isEmpty()) {
            throw Failure.refused("no task is " + state.longName(), /* hint= */ null);
          }
          for (String id : ids) {
            JsonValue result =
                context
                    .client()
                    .execute(
                        Request.json("POST", "/processes/" + id + "/migrate", body)
                            .withExtraTimeout(FREEZE_TIMEOUT))
                    .json();
            if (!result.isTrue("moved")) {
              throw Failure.refused(
                  result.text("message", "cannot " + target + " " + id), /* hint= */ null);
            }
          }
        });
  }

  JobLookup.Match find(JobReference job) {
    return lookup.find(List.of(job)).stream().findFirst().orElseThrow(lookup::unknownJob);
  }

  void send(JobReference job, String action, JsonValue body) {
    for (String id : job.apiIds()) {
      Response response =
          context.client().execute(Request.json("POST", "/jobs/" + id + "/" + action, body));
      // An update follows a lookup, so its "not found" has another reason.
      if (!action.equals("update") && job.isUnknownIn(response)) {
        throw Failure.refused("Invalid job id specified", "run 'squeue' to see job IDs");
      }
      JsonValue reply = response.json();
      if (reply.has("message") && values.has("verbose")) {
        context.printNote("job " + job.text() + ": " + reply.text("message"));
      }
      if (!values.has("quiet")) {
        context.printNoteIfAny(reply.text("warning"));
      }
    }
  }

  void forEachJob(List<String> operands, Consumer<JobReference> action) {
    for (JobReference job : select(operands)) {
      try {
        action.accept(job);
      } catch (Failure failure) {
        if (failure.exit() != Failure.REFUSED) {
          throw failure;
        }
        status =
            Math.max(status, failure.code().equals("away") ? Failure.UNREACHED : Failure.REFUSED);
        context.printNote("job " + job.text() + ": " + context.localizeTimes(failure.getMessage()));
        context.printHint(failure);
      }
    }
  }

  private List<JobReference> select(List<String> operands) {
    List<JobReference> jobs = new ArrayList<>();
    for (String operand : operands) {
      Matcher name = NAME.matcher(operand);
      jobs.addAll(
          name.matches()
              ? selectByName(name.group(1))
              : JobReference.parseAll(List.of(operand.replaceFirst("(?i)^job(id)?(=|$)", ""))));
    }
    if (jobs.isEmpty()) {
      throw Failure.usage("no job ID given", "run 'squeue' to see job IDs");
    }
    for (JobReference job : jobs) {
      if (job.step() != null && job.step().matches("\\d+")) {
        throw Failure.usage(
            job.text() + " is a job step, which scontrol cannot change",
            "write an array task as ID_INDEX");
      }
    }
    return jobs;
  }

  private List<JobReference> selectByName(String name) {
    JobCriteria criteria = new JobCriteria();
    criteria.restrictToOwnJobs();
    List<JobReference> jobs =
        lookup.list(criteria, /* since= */ null).stream()
            .filter(match -> match.job().name().equals(name))
            .map(JobLookup.Match::reference)
            .toList();
    if (jobs.isEmpty()) {
      lookup.requireComplete();
      throw Failure.refused(
          "you have no unfinished job named '" + name + "'", "run 'squeue --me' to see your jobs");
    }
    return jobs;
  }

  /** Returns the exit status, or fails if a home was unreachable. */
  public int finish() {
    lookup.requireComplete();
    return status;
  }
}
