package dev.mosey.tools.follow;

import dev.mosey.protocol.job.DirectoryId;
import dev.mosey.protocol.job.JobOptions;
import dev.mosey.protocol.option.Failure;
import dev.mosey.protocol.option.Option;
import dev.mosey.tools.client.Pages;
import dev.mosey.tools.client.Request;
import dev.mosey.tools.client.Response;
import dev.mosey.tools.command.CommandContext;
import dev.mosey.tools.job.JobIds;
import dev.mosey.tools.job.JobText;
import dev.mosey.tools.json.JobKey;
import dev.mosey.tools.json.JsonValue;
import dev.mosey.tools.output.Table;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Map;
import org.jspecify.annotations.NullMarked;

/**
 * Implements {@code mosq results}, and the last step of {@code mosq wait} for a job with a copy.
 */
@NullMarked
public final class ResultsCommand {
  public static final Option TO =
      Option.value(
          "--to",
          "DIR",
          "Save the results that have not returned in DIR, on any machine. They also stay on the"
              + " job's home.");
  public static final Option DISCARD =
      Option.flag(
          "--discard",
          "Delete the copy on the job's home, with all results that have not returned, also those"
              + " of your other jobs.");

  public static final Option YES = Option.flag("-y, --yes", "Confirm --discard.");

  private static final Duration DISCARD_TIMEOUT = Duration.ofMinutes(5);

  private ResultsCommand() {}

  public static int run(CommandContext context) {
    if (context.arguments().has(TO) && context.arguments().has(DISCARD)) {
      throw Failure.usage(
          "--to cannot be combined with --discard", "check the saved results, then discard them");
    }
    boolean discards = context.arguments().has(DISCARD);
    if (discards != context.arguments().has(YES)) {
      throw discards
          ? Failure.usage(
              "--discard deletes what has not returned from all your jobs on that home",
              "save those files with --to DIR, then add --yes")
          : Failure.usage("--yes requires --discard", "omit --yes");
    }
    String id = JobIds.resolveOne(context, context.arguments().operand());
    String query = context.arguments().has(TO) ? destinationQuery(context) : "";
    JsonValue result =
        (discards
                ? context
                    .client()
                    .execute(
                        Request.raw("DELETE", pathOf(id), Map.of(), new byte[0])
                            .withExtraTimeout(DISCARD_TIMEOUT))
                : request(context, id, query, () -> {}))
            .json();
    long files = (long) result.get("files").asNumber();
    switch (context.format()) {
      case JSON -> context.printJson(result);
      case QUIET -> context.out().println(id);
      case TABLE, WIDE ->
          context
              .out()
              .println(
                  discards
                      ? "deleted the copy of your files on the home of " + id
                      : files == 0
                          ? "no further results of " + id
                          : "fetched "
                              + files
                              + (files == 1 ? " file" : " files")
                              + " from the copy that "
                              + id
                              + " works on");
    }
    result.texts("notes").forEach(note -> context.printNote(Table.printable(note)));
    if (!discards && query.isEmpty()) {
      JobText job = current(context, id);
      requireReturned(job);
      WaitCommand.printNote(context, job);
    }
    return 0;
  }

  private static String destinationQuery(CommandContext context) {
    Path directory = context.caller().resolveFile(context.arguments().text(TO));
    return "to=%s&to_id=%s"
        .formatted(
            Pages.encode(directory.toString()), Pages.encode(DirectoryId.ofNearest(directory)));
  }

  private static String pathOf(String id) {
    return "/jobs/" + id + "/results";
  }

  private static Response request(
      CommandContext context, String id, String query, Runnable beforePoll) {
    return Transfers.await(
        context,
        transfer -> {
          String parameters = query + (query.isEmpty() || transfer.isEmpty() ? "" : "&") + transfer;
          return context
              .client()
              .execute(Request.post(pathOf(id) + (parameters.isEmpty() ? "" : "?" + parameters)));
        },
        beforePoll);
  }

  private static JobText current(CommandContext context, String id) {
    return new JobText(context.client().execute(Request.get("/jobs/" + id)).json());
  }

  /**
   * On the machine that has handed a finished job over, waits until its results are there.
   *
   * @return the job with the notes about them
   */
  static JobText awaitReturn(CommandContext context, JobText job, Runnable beforeRequest) {
    if (stateOf(job).equals("returned")) {
      return job;
    }
    HomeOutage outage = new HomeOutage(context);
    Response response;
    do {
      beforeRequest.run();
      response = request(context, job.id(), "", beforeRequest);
    } while (outage.pauseIfUnreachable(response, () -> {}));
    if (response.status() == 403 || response.status() == 409) {
      return job; // The results return to another machine or user.
    }
    if (!response.isOk()) {
      throw ownFailure(String.valueOf(response.failure().getMessage()), response.failure().hint());
    }
    JobText returned = current(context, job.id());
    requireReturned(returned);
    return returned;
  }

  private static String stateOf(JobText job) {
    return job.json().get(JobKey.OPTIONS).text(JobOptions.RESULTS, "returned");
  }

  private static void requireReturned(JobText job) {
    if (stateOf(job).equals("blocked")) {
      throw ownFailure(
          job.id() + ": " + Table.printable(job.json().text(JobKey.NOTE, "")),
          "correct this, or save them elsewhere with 'mosq results " + job.id() + " --to DIR'");
    }
  }

  private static Failure ownFailure(String message, String hint) {
    return new Failure(Failure.OWN, "not_returned", message, hint);
  }
}
