package dev.mosey.tools.add;

import dev.mosey.protocol.option.Command;
import dev.mosey.protocol.option.Failure;
import dev.mosey.protocol.option.Operand;
import dev.mosey.protocol.option.Option;
import dev.mosey.protocol.option.Values;
import dev.mosey.tools.add.ChangeReport.State;
import dev.mosey.tools.client.Pages;
import dev.mosey.tools.client.Request;
import dev.mosey.tools.command.CommandContext;
import dev.mosey.tools.job.UnreturnedResults;
import dev.mosey.tools.json.JobKey;
import dev.mosey.tools.json.JsonValue;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;

/** {@code moskey remove}: takes machines out of the cluster and uninstalls Mosey there. */
public final class RemoveCommand {
  private static final Option DEADLINE =
      Option.value(
          "--deadline", "D", "Wait up to D for tasks to migrate or finish (default: 60s).");
  private static final Option FORCE =
      Option.flag(
          "--force",
          "Abandon the machine's unfinished jobs and results, and terminate its remaining tasks.");
  private static final double DEFAULT_DEADLINE_SECONDS = 60;
  private static final double STOP_TIMEOUT_SECONDS = 100;
  private static final int LISTED_JOBS_MAX = 5;

  private final CommandContext context;
  private final double deadlineSeconds;
  private final ManagedCluster cluster;

  private RemoveCommand(CommandContext context) {
    this.context = context;
    this.deadlineSeconds =
        Objects.requireNonNullElse(context.seconds(DEADLINE), DEFAULT_DEADLINE_SECONDS);
    this.cluster = new ManagedCluster(context);
  }

  public static Command<CommandContext> command() {
    return CommandContext.command("remove", "Remove machines and uninstall Mosey there over ssh")
        .operands(Operand.any("HOST", Values.ANY, "A node or ssh destination, [USER@]HOST[:PORT]."))
        .details(
            "Drains and stops the machine's nodes, deletes its installation and cluster key, and"
                + " makes the cluster forget the nodes. Settings, job history and output stay on"
                + " the machine's disk, where mosq can no longer read them.",
            "A machine is not removed while tasks run there, or while jobs submitted there are"
                + " unfinished or have results to return. Run the command on another node, with"
                + " sudo if the nodes are system services.")
        .options(DEADLINE, FORCE)
        .exits("0:all machines were removed", "1:a machine was not removed", "2:usage error")
        .examples("moskey remove ann@pc1", "moskey remove pc2 --deadline 2h")
        .does(RemoveCommand::run);
  }

  private static int run(CommandContext context) {
    List<SshDestination> machines =
        context.arguments().operands().stream().map(SshDestination::parse).distinct().toList();
    if (machines.isEmpty()) {
      throw Failure.usage(
          "no machines given", "name the machines to remove, e.g. 'moskey remove ann@pc1'");
    }
    RemoveCommand command = new RemoveCommand(context);
    ChangeReport report = new ChangeReport(context);
    for (SshDestination destination : machines) {
      try (SshLogin login = command.cluster.login(destination)) {
        report.add(
            destination.host(), State.REMOVED, "removed; " + command.remove(destination, login));
      } catch (Failure failure) {
        report.addFailure(destination.host(), failure);
      }
    }
    return report.finish();
  }

  /** Returns a description of the files that remain on the machine. */
  private String remove(SshDestination destination, SshLogin login) {
    RemoteMachine machine = cluster.inspect(login, destination);
    Map<String, JsonValue> nodes = cluster.nodes();
    List<String> names = machine.nodeNames().stream().filter(nodes::containsKey).toList();
    if (names.contains(context.client().execute(Request.get("/status")).json().text("node"))) {
      throw Failure.refused(
          "cannot remove the machine that this command is connected to",
          "run the command on another machine; for a trial cluster, run 'mosixd discard'; for the"
              + " last node, see 'Uninstall' in docs/administrators/install.md");
    }
    List<String> upNames =
        names.stream().filter(name -> ManagedCluster.isUp(nodes.get(name))).toList();
    if (upNames.isEmpty() || !upNames.equals(names)) {
      refuseUnlessForced(
          "cannot check for unfinished jobs, because the machine's node is not up",
          "start the node");
    }
    upNames.forEach(this::checkNoJobs);
    upNames.forEach(this::drain);
    // Users can still submit jobs on a draining node.
    upNames.forEach(this::checkNoJobs);
    String remains =
        login.execute(
            SshLogin.Instructions.of("remove", /* installation= */ null), STOP_TIMEOUT_SECONDS);
    names.forEach(this::forget);
    if (names.isEmpty()) {
      context.printNote(
          "if 'mosctl status' still lists the machine's node, run 'mosctl forget NODE'");
    }
    nodes.forEach((name, node) -> {
      if (!names.isEmpty() && !names.contains(name) && !ManagedCluster.isUp(node)) {
        context.printNote(
            name
                + " is unreachable: run 'mosctl forget "
                + String.join(" ", names)
                + "' there when it returns; it then reruns tasks whose results it had not"
                + " collected");
      }
    });
    return remains;
  }

  private void checkNoJobs(String name) {
    JsonValue page =
        Pages.fetchAll(context.client(), "/jobs?scope=cluster&home=" + name, LISTED_JOBS_MAX);
    List<String> ids = page.get("items").items().stream().map(job -> job.text(JobKey.ID)).toList();
    if (page.texts("incomplete").contains(name)) {
      refuseUnlessForced(name + " did not list its jobs", "try again");
    } else if (!ids.isEmpty()) {
      refuseUnlessForced(
          "jobs submitted on "
              + name
              + " are unfinished: "
              + String.join(", ", ids)
              + (page.has("next") ? ", ..." : ""),
          "wait for them or cancel them");
    }
    checkNoResults(name);
  }

  private void checkNoResults(String name) {
    List<String> ids;
    try {
      ids = UnreturnedResults.find(context.client(), name);
    } catch (Failure unlisted) {
      refuseUnlessForced(unlisted.getMessage(), "try again");
      return;
    }
    if (!ids.isEmpty()) {
      refuseUnlessForced(
          "results on %s have not returned: %s%s"
              .formatted(
                  name,
                  String.join(", ", ids.subList(0, Math.min(ids.size(), LISTED_JOBS_MAX))),
                  ids.size() > LISTED_JOBS_MAX ? ", ..." : ""),
          UnreturnedResults.HINT);
    }
  }

  private void drain(String name) {
    Request request =
        Request.json(
                "POST",
                "/nodes/" + name + "/drain",
                new JsonValue.Members().put("deadline_seconds", deadlineSeconds))
            .withExtraTimeout(Duration.ofSeconds((long) deadlineSeconds));
    JsonValue result = context.client().execute(request).json();
    if (!result.texts("left").isEmpty()) {
      refuseUnlessForced(
          result.text("message"), "the node stays drained; repeat the command later");
    } else if (result.has("restarted")) {
      context.printNote(result.text("message"));
    }
  }

  private void forget(String name) {
    if (!cluster.awaitState(name, /* shouldBeUp= */ false, STOP_TIMEOUT_SECONDS)) {
      throw Failure.refused(
          "Mosey was uninstalled, but " + name + " is still listed as up",
          "run 'mosctl forget " + name + "' later");
    }
    context.client().execute(Request.post("/nodes/" + name + "/forget")).json();
  }

  private void refuseUnlessForced(String problem, String hint) {
    if (!context.arguments().has(FORCE)) {
      throw Failure.refused(problem, hint + ", or use --force");
    }
    context.printNoteIfAny(problem);
  }
}
