package dev.mosey.tools.add;

import dev.mosey.protocol.option.Failure;
import dev.mosey.tools.client.Request;
import dev.mosey.tools.command.CommandContext;
import dev.mosey.tools.json.JsonValue;
import dev.mosey.tools.output.Table;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.NullMarked;

/** Reports the doctor's findings that make a node that has just joined nearly useless. */
@NullMarked
final class NewNodeProblems {
  private static final Set<String> CHECKS = Set.of("fuse", "awake");

  private NewNodeProblems() {}

  static void print(CommandContext context, List<String> nodes) {
    if (nodes.isEmpty() || !context.format().isHumanReadable()) {
      return;
    }
    try {
      for (JsonValue finding :
          context.client().execute(Request.get("/doctor")).json().get("items").items()) {
        List<String> affected = finding.texts("nodes").stream().filter(nodes::contains).toList();
        if (!affected.isEmpty()
            && CHECKS.contains(finding.text("check", ""))
            && !"unchecked".equals(finding.text("severity"))) {
          context.printNote(
              Table.printable(
                  String.join(", ", affected)
                      + ": "
                      + finding.text("message")
                      + "; "
                      + finding.text("fix")));
        }
      }
    } catch (Failure e) {
      context.printNote("cannot check the new nodes; run 'mosctl doctor'");
    }
  }
}
