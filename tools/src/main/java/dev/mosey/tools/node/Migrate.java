package dev.mosey.tools.node;

import dev.mosey.protocol.option.Command;
import dev.mosey.protocol.option.Failure;
import dev.mosey.protocol.option.Operand;
import dev.mosey.protocol.option.Option;
import dev.mosey.protocol.option.Values;
import dev.mosey.protocol.text.Nearest;
import dev.mosey.tools.CommandContext;
import dev.mosey.tools.client.Pages;
import dev.mosey.tools.client.Request;
import dev.mosey.tools.json.JsonValue;
import dev.mosey.tools.output.OutputFormat;
import dev.mosey.tools.queue.JobIds;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;

/** {@code migrate}: migrates, freezes or checkpoints a task manually. */
public final class Migrate {
  private static final Option NO_WAIT =
      Option.flag("--no-wait", "Return at once, without waiting for the result.");
  private static final List<String> WORDS =
      List.of("home", "out", "freeze", "continue", "checkpoint", "chkstop", "chkexit");
  private static final Duration PATIENCE = Duration.ofMinutes(10);

  private Migrate() {}

  public static Command<CommandContext> command() {
    return CommandContext.command("migrate", "Migrate, freeze or checkpoint a running process")
        .alias("mosmigrate")
        .details(
            "Waits for the result, and reports it along with how long the process was paused. A job"
                + " submitted with --move restart starts from the beginning on the new node; the"
                + " result shows how much work was lost.",
            "The target 'home' migrates the process to its home node (the node where it was"
                + " submitted); 'out' migrates it to the best other node.",
            "'freeze' checkpoints the process and removes it from its host, which frees its slot"
                + " and memory. 'continue' resumes it on any node with free capacity. A process"
                + " that cannot be checkpointed (--move never or restart) is suspended in place"
                + " instead and keeps its slot and memory. Time spent frozen counts towards"
                + " --time-limit.",
            "'checkpoint' saves a checkpoint on the home node and leaves the process running."
                + " 'chkstop' and 'chkexit' work like 'freeze', but refuse a process that cannot be"
                + " checkpointed. The process exits, and its checkpoint stays on the home node"
                + " until 'continue'.",
            "With -j, ID is a job ID or name, and the command applies to all running tasks of that"
                + " job, e.g. 'migrate -j nightly out'.")
        .operands(
            Operand.one("ID", Values.ID, "Process ID, as shown by mosps."),
            Operand.one(
                "TARGET",
                Values.nodeOr(WORDS),
                "A node name, or one of home, out, freeze, continue, checkpoint, chkstop and"
                    + " chkexit."))
        .options(JobIds.BY_NAME, NO_WAIT)
        .exits(
            "0:success (with --no-wait: the request was accepted)",
            "1:request failed or was refused",
            "2:usage error",
            "3:no node is reachable")
        .examples(
            "migrate alpha.17 beta",
            "migrate alpha.18.3 home",
            "migrate last out",
            "migrate alpha.17 freeze",
            "migrate alpha.17 continue",
            "migrate -j nightly home")
        .does(Migrate::run);
  }

  private static String target(String typed) {
    if (WORDS.contains(typed)) {
      return typed;
    }
    try {
      return JobIds.node(typed);
    } catch (Failure malformed) {
      String near = Nearest.to(typed.toLowerCase(Locale.ROOT), WORDS);
      throw near == null
          ? malformed
          : Failure.usage(malformed.getMessage(), "did you mean '" + near + "'?");
    }
  }

  private static int run(CommandContext run) {
    String target = target(run.in().operands().get(1));
    if (!run.in().has(JobIds.BY_NAME)) {
      return move(run, JobIds.one(run, run.in().operand()), target);
    }
    List<String> jobs = JobIds.all(run, run.in().operand());
    JsonValue page = Pages.all(run.client(), "/processes?mine=true", Long.MAX_VALUE);
    run.notes(page);
    List<JsonValue> moved = new ArrayList<>();
    List<Failure> stayed = new ArrayList<>();
    for (JsonValue process : page.get("items").items()) {
      if (jobs.contains(process.text("job")) || jobs.contains(process.text("id"))) {
        String id = process.text("id");
        try {
          JsonValue result = ask(run, id, target);
          if (!hasMoved(run, result)) {
            throw stayed(id, result);
          }
          moved.add(result);
          say(run, id, result);
        } catch (Failure refused) {
          stayed.add(refused);
        }
      }
    }
    if (moved.isEmpty() && stayed.isEmpty()) {
      throw Failure.refused(
          "job " + run.in().operand() + " has no running tasks",
          "run 'mosps' to list running processes");
    }
    return run.several(moved, stayed);
  }

  private static int move(CommandContext run, String id, String target) {
    JsonValue result = ask(run, id, target);
    if (run.mode() == OutputFormat.JSON) {
      run.json(result);
    } else if (run.mode().forPeople() && !hasMoved(run, result)) {
      throw stayed(id, result);
    } else {
      say(run, id, result);
    }
    return hasMoved(run, result) ? 0 : Failure.REFUSED;
  }

  private static JsonValue ask(CommandContext run, String id, String target) {
    boolean waits = !run.in().has(NO_WAIT);
    JsonValue body = new JsonValue.Members().put("target", target).put("wait", waits);
    return run.client()
        .ask(Request.send("POST", "/processes/" + id + "/migrate", body).patient(PATIENCE))
        .json();
  }

  private static boolean hasMoved(CommandContext run, JsonValue result) {
    return run.in().has(NO_WAIT) || result.isTrue("moved");
  }

  private static Failure stayed(String id, JsonValue result) {
    return Failure.refused(
        result.text("message", id + " did not migrate"),
        "run 'mosq why " + id + "' to see which nodes can accept the process");
  }

  private static void say(CommandContext run, String id, JsonValue result) {
    switch (run.mode()) {
      case JSON -> {}
      case QUIET -> run.out().println(id);
      case TABLE, WIDE -> run.out().println(result.text("message", id + " migrated"));
    }
  }
}
