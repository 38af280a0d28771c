package dev.mosey.tools.slurm.job;

import dev.mosey.protocol.id.JobNumber;
import dev.mosey.protocol.option.Failure;
import dev.mosey.tools.client.Response;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * A job ID as a user wrote it: {@code JOB[_TASKS][.STEP]}. After a Mosey ID or a derived number
 * (ten or more digits, see {@link JobNumber}), a dot also introduces array tasks.
 *
 * @param text the original text, for messages
 * @param job a job number, or a Mosey ID such as {@code alpha.17}
 * @param tasks the selected array tasks, or null for the whole job
 * @param step a step number, {@code batch} or {@code extern}; null for the whole job
 */
public record JobReference(String text, String job, TaskIndices tasks, String step) {
  private static final String TASKS = "(?:\\*|\\[?([\\d,:-]+)(?:%\\d+)?]?)";
  private static final Pattern NUMERIC =
      Pattern.compile(
          "(\\d{1,18})(?:(?:_|(?<=\\d{10})\\.)" + TASKS + ")?(?:\\.(\\d{1,9}|batch|extern))?");
  private static final Pattern NATIVE =
      Pattern.compile(
          "((?!\\d+[._])[\\w-]+\\.\\d{1,18})(?:[._]" + TASKS + ")?(?:\\.(batch|extern))?");

  /** Parses arguments that each hold IDs separated by commas or whitespace. */
  public static List<JobReference> parseAll(List<String> arguments) {
    List<JobReference> references = new ArrayList<>();
    for (String argument : arguments) {
      for (String text : argument.split("[,\\s]+(?![^\\[]*])")) {
        if (!text.isEmpty()) {
          references.add(parse(text));
        }
      }
    }
    return references;
  }

  private static JobReference parse(String text) {
    Matcher id = NUMERIC.matcher(text);
    if (!id.matches() && !id.usePattern(NATIVE).matches()) {
      throw Failure.refused(
          "Invalid job id: " + text,
          "use a job number from squeue, such as 1234, 1234_3 or 1234_[4-9]");
    }
    try {
      TaskIndices tasks = id.group(2) == null ? null : TaskIndices.parse(id.group(2));
      return new JobReference(text, id.group(1), tasks, id.group(3));
    } catch (IllegalArgumentException e) {
      throw Failure.refused("Invalid job id: " + text, e.getMessage());
    }
  }

  /** True if a response means that there is no such job. The API finds short numbers malformed. */
  public boolean isUnknownIn(Response response) {
    String code = response.isOk() ? "" : response.failure().code();
    return code.equals("not_found")
        || (code.equals("bad_request") && !job.contains(".") && !JobNumber.isNumber(job));
  }

  /** Returns the IDs for API paths: the job, or one for each run of selected tasks. */
  public List<String> apiIds() {
    return tasks == null
        ? List.of(job)
        : tasks.ranges().stream().map(range -> job + "." + range).toList();
  }
}
