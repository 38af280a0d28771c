package dev.mosey.tools.node;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.tools.CliRunner.CliResult;
import dev.mosey.tools.ToolTestBase;
import org.junit.jupiter.api.Test;

class DoctorCommandTest extends ToolTestBase {
  private static String diagnosis(String severity) {
    return """
    {"nodes":["alpha","beta"],"checks":[{"check":"fuse","status":"%1$s","unchecked":["beta"]}],\
    "items":[{"check":"fuse","severity":"%1$s","nodes":["alpha"],"message":"m","fix":"f"}]}\
    """
        .formatted(severity);
  }

  @Test
  void warningsSucceed() {
    node.on("GET /doctor", diagnosis("warning"));
    assertThat(cli.run("mosctl doctor"))
        .isEqualTo(
            new CliResult(
                0,
                """
                CHECK  RESULT   CHECKED  UNCHECKED
                fuse   warning  1        beta

                warning: fuse on alpha: m
                  fix: f
                """,
                ""));
    assertThat(cli.run("mosctl doctor -o wide").out()).contains("warning  alpha");
    assertThat(cli.run("mosctl doctor -o quiet").out()).isEmpty();
  }

  @Test
  void errorsFailInEveryFormat() {
    node.on("GET /doctor", diagnosis("error"));
    assertThat(cli.run("mosctl doctor").status()).isEqualTo(1);
    assertThat(cli.run("mosctl doctor -o quiet")).isEqualTo(new CliResult(1, "alpha\n", ""));
    assertThat(cli.run("mosctl doctor --json"))
        .isEqualTo(new CliResult(1, diagnosis("error") + "\n", ""));
  }

  @Test
  void reportsOldOrUnreachableNode() {
    node.on("GET /doctor", 404, "{}");
    assertThat(cli.run("mosctl doctor").err()).contains("too old");
    node.stop();
    CliResult result = cli.run("mosctl doctor");
    assertThat(result.status()).isEqualTo(3);
    assertThat(result.out()).contains("no node is reachable", "fix:");
  }
}
