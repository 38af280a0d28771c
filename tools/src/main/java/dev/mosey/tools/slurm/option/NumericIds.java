package dev.mosey.tools.slurm.option;

import dev.mosey.protocol.option.Failure;
import dev.mosey.tools.client.Client;
import dev.mosey.tools.client.Request;
import dev.mosey.tools.command.CommandContext;
import dev.mosey.tools.json.JobKey;
import dev.mosey.tools.json.JsonValue;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.UnaryOperator;
import java.util.regex.Pattern;

/** Replaces Mosey's job IDs in the messages of Slurm commands by the numbers that squeue shows. */
final class NumericIds implements UnaryOperator<String> {
  /** Skips quoted text, paths and option values, which repeat the user's input. */
  private static final Pattern JOB_ID =
      Pattern.compile(
          "(?<![^\\s(])([a-z][a-z0-9_-]*\\.\\d{1,18})(?:\\.(\\d{1,9}))?(?=[\\s,;)']|: |$)");

  private final CommandContext context;
  private final Map<String, String> numbersById = new ConcurrentHashMap<>();

  NumericIds(CommandContext context) {
    this.context = context;
  }

  @Override
  public String apply(String message) {
    return JOB_ID
        .matcher(message)
        .replaceAll(id -> {
          String number = numbersById.computeIfAbsent(id.group(1), this::findNumber);
          return number.isEmpty()
              ? id.group()
              : number + (id.group(2) == null ? "" : "_" + id.group(2));
        });
  }

  Failure translate(Failure failure) {
    // A lookup would wait for the unreachable node again.
    return failure.exit() == Failure.UNREACHED
        ? failure
        : new Failure(
            failure.exit(),
            failure.code(),
            apply(failure.getMessage()),
            failure.hint() == null ? null : apply(failure.hint()));
  }

  /** Returns an empty string for an ID that the user typed, or that cannot be resolved. */
  private String findNumber(String id) {
    if (context.arguments().operands().stream().anyMatch(argument -> argument.contains(id))) {
      return "";
    }
    try (Client client = context.client().copy()) {
      JsonValue job = client.execute(Request.get("/jobs/" + id)).json();
      return job.text(JobKey.NUMBER, job.text(JobKey.JOB_NUMBER, ""));
    } catch (Failure e) {
      return "";
    }
  }
}
