package dev.mosey.tools.queue;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.tools.CliRunner.CliResult;
import dev.mosey.tools.ToolTestBase;
import org.junit.jupiter.api.Test;

class HistoryCommandTest extends ToolTestBase {
  private static final String SUM =
      "{\"keys\":{\"month\":\"2030-01\",\"user\":\"ann\"},"
          + "\"jobs\":2,\"tasks\":12,\"failed\":1,\"cpu_seconds\":60.0}";

  @Test
  void requestsTotalsFromNode() {
    String previousMonth = SUM.replace("2030-01", "2029-12").replace("60.0", "0.0");
    node.on(
        "GET /history?sum=user%2Cmonth&state=done%2Cfailed",
        "{\"items\":["
            + SUM
            + ","
            + previousMonth
            + "],\"incomplete\":[\"beta\"],\"notes\":[\"beta is away\"]}");
    assertThat(cli.run("mosq history --state done,failed --sum user,month"))
        .isEqualTo(
            new CliResult(
                0,
                """
                USER  MONTH    JOBS  TASKS  FAILED    CPU
                ann   2029-12     2     12       1   0.0s
                ann   2030-01     2     12       1  1m00s
                """,
                "mosq: beta is away\n"));
    node.on("GET /history?sum=user", "{\"items\":[" + SUM + "]}");
    assertThat(cli.run("mosq history --sum user -o json").out())
        .isEqualTo(
            "{\"items\":[{\"user\":\"ann\",\"jobs\":2,\"tasks\":12,\"failed\":1,"
                + "\"cpu_seconds\":60}]}\n");
    assertThat(cli.run("mosq history --sum user --limit 3").status()).isEqualTo(2);
  }

  @Test
  void exportsEveryRow() {
    String row =
        "{\"id\":\"alpha.3\",\"command\":[\"false\"],\"state\":\"failed\",\"exit\":{\"code\":7},"
            + "\"ended\":\"2030-01-05T00:00:00Z\",\"user\":\"ann\",\"cpu_seconds\":30.0}";
    node.on("GET /history?limit=500", "{\"items\":[" + row + "]}");
    assertThat(cli.run("mosq history --export").out())
        .startsWith("id,name,user,state,")
        .contains("alpha.3,,ann,failed,,,,,2030-01-05T00:00:00Z,30.0,,,7,,false\n");
  }

  @Test
  void filtersRowsAndTotalsByName() {
    node.on("GET /history?name=fit&limit=100", "{\"items\":[{\"id\":\"alpha.1\"}]}");
    node.on(
        "GET /history?sum=user%2Cname",
        """
        {"items": [{"keys": {"user": "ann", "name": "fit"}},
                   {"keys": {"user": "bob", "name": "other"}}]}
        """);
    assertThat(cli.run("mosq history --name fit -o quiet").out()).isEqualTo("alpha.1\n");
    assertThat(cli.run("mosq history --name fit --sum user -o quiet").out()).isEqualTo("ann\n");
  }
}
