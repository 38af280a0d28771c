package dev.mosey.tools.slurm.control;

import dev.mosey.protocol.option.Failure;
import dev.mosey.tools.client.Pages;
import dev.mosey.tools.client.Request;
import dev.mosey.tools.client.Response;
import dev.mosey.tools.command.CommandContext;
import dev.mosey.tools.json.JsonValue;
import dev.mosey.tools.slurm.option.HostList;
import dev.mosey.tools.slurm.option.NodeNames;
import dev.mosey.tools.slurm.option.OptionValues;
import java.util.List;
import java.util.Map;

/** Implements {@code scontrol update NodeName=...}. */
public final class NodeUpdate {
  private NodeUpdate() {}

  /** True if the arguments of {@code update} name nodes instead of a job. */
  public static boolean isRequested(List<String> arguments) {
    return arguments.stream().anyMatch(argument -> argument.matches("(?i)node(name)?(=.*)?"));
  }

  public static void apply(CommandContext context, OptionValues values, List<String> arguments) {
    Map<String, String> settings =
        Keywords.parseSettings("node setting", arguments, List.of("NodeName", "State", "Reason"));
    String state =
        Keywords.resolve(
            "node state",
            settings.getOrDefault("State", ""),
            List.of("DRAIN", "RESUME", "UNDRAIN", "IDLE"));
    List<String> names =
        NodeNames.resolve(context, HostList.expand(settings.getOrDefault("NodeName", "")));
    if (names.isEmpty()) {
      throw Failure.usage("no node name given", "run 'sinfo -N' to list the nodes");
    }
    if (settings.containsKey("Reason") && !state.equals("DRAIN") && !values.has("quiet")) {
      context.printNote("ignoring Reason: it applies only to State=DRAIN");
    }
    // Slurm's DRAIN leaves running jobs alone, whereas Mosey's drain migrates or restarts them.
    String action = state.equals("DRAIN") ? "block" : "undrain";
    for (String name : names) {
      String path = "/nodes/" + Pages.encode(name) + "/" + action;
      if (state.equals("DRAIN") && settings.containsKey("Reason")) {
        JsonValue body = new JsonValue.Members().put("reason", settings.get("Reason"));
        Response response = context.client().execute(Request.json("POST", path, body));
        if (response.status() != 400) {
          response.orFail();
          continue;
        }
        // A script that reacts to a fault must close the node, whatever it gives as the reason.
        context.printNote(
            "ignoring Reason: it must be one short line, and all nodes must be upgraded");
      }
      context.client().execute(Request.post(path)).orFail();
    }
  }
}
