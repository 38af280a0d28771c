package dev.mosey.tools.mon;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.tools.ToolTestBase;
import dev.mosey.tools.caller.Caller;
import dev.mosey.tools.caller.Signals;
import dev.mosey.tools.client.CallerKeys;
import dev.mosey.tools.client.Client;
import dev.mosey.tools.mon.ViewState.Action;
import java.util.Map;
import org.junit.jupiter.api.Test;

class ActionRunnerTest extends ToolTestBase {
  @Test
  void resultIncludesTheNodesWarning() {
    node.on("POST /jobs/alpha.1/cancel", "{\"warning\":\"alpha is unreachable\"}");
    Map<String, String> environment = Map.of("HOME", directory.toString());
    Caller caller =
        new Caller(environment, directory, null, null, null, Caller.Terminal.NONE, Signals.NONE);
    try (Client client = Client.of(caller, node.url(), CallerKeys.of(caller, null))) {
      assertThat(ActionRunner.execute(client, new Action("cancel", "alpha.1", null)))
          .contains("alpha is unreachable");
    }
  }
}
