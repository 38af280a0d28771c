package dev.mosey.tools.slurm.option;

import dev.mosey.protocol.option.Failure;
import dev.mosey.tools.client.Request;
import dev.mosey.tools.command.CommandContext;
import dev.mosey.tools.json.JsonValue;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.List;

/** Checks the options whose validity depends on who submits a job, and when. */
final class SubmitterChecks {
  private static final int FORBIDDEN = 403;

  private SubmitterChecks() {}

  /** Accepts {@code --uid} and {@code --gid} if they name the submitter's own user and group. */
  static void checkIdentity(OptionValues values) {
    for (String key : List.of("uid", "gid")) {
      if (values.has(key) && !ownNames(key).contains(values.text(key))) {
        throw values.unsupported(
            key,
            "a job runs with its submitter's user and groups",
            "submit the job from that account, or remove the option");
      }
    }
  }

  /** Returns the number and the name of this process's user or group. */
  private static List<String> ownNames(String key) {
    try {
      return Files.readAttributes(
              Path.of("/proc/self"), key.equals("uid") ? "unix:uid,owner" : "unix:gid,group")
          .values()
          .stream()
          .map(Object::toString)
          .toList();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /** Rejects a job that would miss its {@code --deadline} even if it started now. */
  static void checkDeadline(OptionValues values, CommandContext context) {
    if (!values.has("deadline")) {
      return;
    }
    Instant now = Instant.now();
    Instant deadline =
        SlurmTimes.future("--deadline", values.text("deadline"), now, context.caller().zone());
    String key = values.has("time-min") ? "time-min" : "time";
    Long seconds =
        values.has(key) ? SlurmTimes.limitSeconds(values.source(key), values.text(key)) : null;
    if (now.plusSeconds(seconds == null ? 0 : seconds).isAfter(deadline)) {
      throw Failure.usage(
          "the job cannot finish by " + values.describe("deadline"),
          "give a later deadline or a shorter --time");
    }
    context.printNote(
        values.describe("deadline")
            + " is checked only now; the job also runs if it starts too late");
  }

  /** Asks the node with a dry run, because only a multi-user cluster restricts priorities. */
  static boolean mayUsePriority(int priority, CommandContext context) {
    JsonValue job =
        new JsonValue.Members()
            .put("command", List.of("true"))
            .put("cwd", "/")
            .put("priority", priority);
    return context.client().execute(Request.json("POST", "/jobs?dry_run=true", job)).status()
        != FORBIDDEN;
  }
}
