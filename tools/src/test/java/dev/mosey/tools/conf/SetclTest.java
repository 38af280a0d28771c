package dev.mosey.tools.conf;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.tools.CliRunner;
import dev.mosey.tools.CliRunner.CliResult;
import dev.mosey.tools.FakeNode;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class SetclTest {
  private static final String MAIN =
      "{'name':'main','nodes':'','own':true,'may_go':true,'may_come':true,'goes':true,"
          + "'comes':true}";
  private static final String BIO =
      "{'name':'bio','nodes':'bio1..bio38','own':false,'priority':45,'may_go':true,"
          + "'may_come':false,'their_priority':7,'goes':true,'comes':false}";

  @TempDir Path directory;
  private FakeNode node;
  private CliRunner cli;

  @BeforeEach
  void start() {
    node = new FakeNode();
    cli = new CliRunner(directory).withNode(node);
  }

  @AfterEach
  void stop() {
    node.close();
  }

  private static String page(String... items) {
    return ("{'items':[" + String.join(",", items) + "]}").replace('\'', '"');
  }

  @Test
  void listsClustersAndMarksLocalCluster() {
    node.on("GET /partners", page(MAIN, BIO));
    CliResult result = cli.run("setcl");
    assertThat(result.status()).isZero();
    assertThat(result.out().lines().map(line -> line.strip().split("  +")))
        .containsExactly(
            "CLUSTER,NODES,PRIORITY,MAY-GO,MAY-COME,GOES,COMES,THEIR-PRIORITY".split(","),
            "main *,all others,-,-,-,-,-,-".split(","),
            "bio,bio1..bio38,45,yes,no,yes,no,7".split(","));
    assertThat(cli.run("setcl -o quiet").out()).isEqualTo("main\nbio\n");
    assertThat(cli.run("setcl -o json").out()).contains("\"their_priority\":7");
  }

  @Test
  void sendsOnlySpecifiedFields() {
    node.on("PUT /partners/bio", page(MAIN, BIO));
    assertThat(cli.run("setcl bio --nodes bio1..bio38 -p 45 --no-come").status()).isZero();
    assertThat(node.requests().getLast().body())
        .isEqualTo("{\"nodes\":\"bio1..bio38\",\"priority\":45,\"may_come\":false}");
    assertThat(cli.run("setcl bio --go").status()).isZero();
    assertThat(node.requests().getLast().body()).isEqualTo("{\"may_go\":true}");
  }

  @Test
  void removesPartnerWithEitherOffSpelling() {
    node.on("DELETE /partners/bio", page(MAIN));
    assertThat(cli.run("setcl bio -off").status()).isZero();
    assertThat(cli.run("setcl bio --off").status()).isZero();
    assertThat(node.requestLines()).containsExactly("DELETE /partners/bio", "DELETE /partners/bio");
  }

  @Test
  void validatesAllFilesBeforeSendingRequests() throws IOException {
    Files.writeString(directory.resolve("bio"), "Biology\n45 1 1 1\nmos1 38 1 1 1\n");
    Files.writeString(directory.resolve("chem"), "Chemistry\n45 1 x\n");
    CliResult result = cli.run("setcl -f bio -f chem");
    assertThat(result.status()).isEqualTo(1);
    assertThat(result.err()).contains("chem:2: ").doesNotContain("Exception");
    assertThat(node.requests()).isEmpty();

    Files.writeString(directory.resolve("chem"), "Chemistry\n50 1 0 1\nx1 2\n");
    node.on("PUT /partners/bio", page(MAIN)).on("PUT /partners/chem", page(MAIN, BIO));
    assertThat(cli.run("setcl -f bio -f chem").status()).isZero();
    assertThat(node.requests())
        .extracting(FakeNode.RecordedRequest::body)
        .containsExactly(
            "{\"nodes\":\"mos1..mos38\",\"priority\":45,\"may_go\":true,\"may_come\":true}",
            "{\"nodes\":\"x1..x2\",\"priority\":50,\"may_go\":true,\"may_come\":false}");
  }

  @Test
  void rejectsConflictingOrMissingArguments() {
    for (String line :
        List.of(
            "setcl --priority 3",
            "setcl bio",
            "setcl bio --go --no-go",
            "setcl bio chem --go",
            "setcl Bio! --go",
            "setcl bio -off --go",
            "setcl -off",
            "setcl bio -p 0",
            "setcl bio -f x --go")) {
      CliResult result = cli.run(line);
      assertThat(result.status()).as(line).isEqualTo(2);
      assertThat(result.err().lines().findFirst()).as(line).get().asString().startsWith("setcl: ");
    }
    assertThat(node.requests()).isEmpty();
  }
}
