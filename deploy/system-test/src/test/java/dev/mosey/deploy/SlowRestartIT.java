package dev.mosey.deploy;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.machines.Machine;
import dev.mosey.machines.Testbed;
import dev.mosey.testkit.Prerequisites;
import java.io.IOException;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** A planned restart that outlasts every lease and client timeout disturbs nothing. */
@Tag("long")
class SlowRestartIT {
  private static final String COUNT =
      "sh -c 'echo run >>runs; echo up; until [ -e go ]; do sleep 0.5; done; echo done'";

  private static String on(Testbed lab, String machine, String script) {
    return lab.shell(machine).run("timeout", "240", "bash", "-ec", "exec 2>&1; " + script);
  }

  @Test
  @Timeout(value = 8, unit = TimeUnit.MINUTES)
  void commandsWaitAndTasksResume() throws IOException {
    Prerequisites.assumeCanMount();
    try (Testbed lab =
        new Testbed(Installation.DISTRIBUTION, Machine.named(List.of("alpha", "beta", "gamma")))) {
      lab.useSmallSnapshots();
      lab.start();
      lab.setRecommendedTunes();
      lab.awaitSnapshots();
      on(
          lab,
          "beta",
          "mosixd stop; ln -s $(command -v mosd) /tmp/mosd; MOSD_SLOTS=8 MOSEY_MOSD=/tmp/mosd"
              + " mosixd start");
      on(
          lab,
          "alpha",
          """
          mosq submit -J saved --on beta --move transparent -A 3s -- %1$s
          mosq submit -J short --on beta --move restart -- %1$s
          until mosq why saved | grep -q 'checkpoint within 1[0-9]'; do sleep 0.5; done
          """
              .formatted(COUNT));

      String output =
          on(
              lab,
              "beta",
              """
              mosrun -r gamma %s >attached & attached=$!
              until [ -s attached ]; do sleep 0.2; done
              rm /tmp/mosd; printf '#!/bin/sh\\nsleep 75; exec mosd "$@"\\n' >/tmp/mosd
              chmod +x /tmp/mosd; mosctl restart; sleep 3
              mosq submit --follow echo submitted & submission=$!
              mosq show saved; touch go; wait $submission; wait $attached; cat attached
              """
                  .formatted(COUNT));

      assertThat(output).contains("submitted\n").endsWith("up\ndone\n");
      assertThat(on(lab, "alpha", "touch go; mosq wait saved short >/dev/null; cat runs"))
          .isEqualTo("run\nrun\n");
      assertThat(lab.shell("alpha").runJson("mosq", "show", "saved").path("incarnation").asInt())
          .isEqualTo(1);
    }
  }
}
