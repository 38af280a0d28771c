package dev.mosey.tools.queue;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.tools.CliRunner.CliResult;
import dev.mosey.tools.ToolTestBase;
import org.junit.jupiter.api.Test;

class ShareCommandTest extends ToolTestBase {
  private static final String ANN =
      "{\"user\":\"ann\",\"used_seconds\":90.0,\"share\":0.75,\"running\":1.5,\"waiting\":12}";
  private static final String BOB =
      "{\"user\":\"bob\",\"used_seconds\":30.0,\"share\":0.25,\"running\":0.0,\"waiting\":0}";

  private void stubResponses() {
    node.on(
        "GET /shares",
        "{\"items\":["
            + ANN
            + ","
            + BOB
            + "],\"incomplete\":[\"beta\"],\"notes\":[\"beta is away\"]}");
  }

  @Test
  void showsUserLimitsWhenConfigured() {
    String limits =
        ",\"limits\":{\"running\":9,\"waiting\":500,\"cores\":64.0,\"memory_mb\":262144}}";
    node.on(
        "GET /shares",
        "{\"items\":[" + ANN.substring(0, ANN.length() - 1) + limits + "," + BOB + "]}");
    assertThat(cli.run("mosq share").out())
        .isEqualTo(
            """
            USER  SHARE   USED  RUNNING  WAITING  LIMITS
            ann     75%  1m30s      1.5       12  64 cores, 256 GB, 9 running, 500 waiting
            bob     25%    30s        0        0  -
            """);
  }

  @Test
  void showsUsagePerUser() {
    stubResponses();
    assertThat(cli.run("mosq share"))
        .isEqualTo(
            new CliResult(
                0,
                """
                USER  SHARE   USED  RUNNING  WAITING
                ann     75%  1m30s      1.5       12
                bob     25%    30s        0        0
                """,
                "mosq: beta is away\n"));
    assertThat(cli.run("mosq share -o wide").out()).contains("CORE-SECONDS", "90.0");
    assertThat(cli.run("mosq share -o quiet").out()).isEqualTo("ann\nbob\n");
    assertThat(cli.run("mosq share -o json").out()).contains("\"user\":\"ann\"", "0.75");
    assertThat(cli.run("mosq share ann").status()).isEqualTo(2);
  }
}
