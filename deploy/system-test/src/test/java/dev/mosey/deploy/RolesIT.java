package dev.mosey.deploy;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import dev.mosey.deploy.Installation.CommandResult;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;

/** Tests a cluster of one queue-only node and one host-only node. */
class RolesIT {
  private static Installation mosey;

  @BeforeAll
  static void start() {
    mosey = new Installation();
    mosey.run("qmd", "start", "--name", "alpha").ok();
    mosey
        .run("remoted", "start", "--name", "beta", "--", "--label", "ssd", "--resource", "gpu=2")
        .ok();
  }

  @AfterAll
  static void stop() {
    mosey.close();
  }

  @Test
  void jobFromQueueNodeRunsOnHostNode() {
    String id = mosey.run("mosq", "submit", "--wait", "--", "true").ok().line();
    assertThat(id).startsWith("alpha.");
    JsonNode job = mosey.json("mosq", "show", id);
    assertThat(job.path("host").asText()).isEqualTo("beta");
  }

  @Test
  void submitToHostNodeIsStoredByQueueNode() {
    String hostUrl = mosey.url("beta");
    CommandResult result =
        mosey.run("mosq", "--node", hostUrl, "submit", "--wait", "--", "true").ok();
    assertThat(result.line()).startsWith("alpha.");
    assertThat(mosey.run("mosrun", "--node", hostUrl, "echo", "attached").ok().line())
        .isEqualTo("attached");
    String authorization =
        "Authorization: Bearer " + mosey.run("moskey", "show", "--token").ok().line();
    String job = "{\"command\":[\"true\"],\"cwd\":\"/tmp\"}";
    String contentType = "Content-Type: application/json";
    String url = hostUrl + "/mosey/v1/jobs";
    assertThat(
            mosey
                .run("curl", "-sfL", "-H", authorization, "-H", contentType, "-d", job, url)
                .ok()
                .out())
        .contains("\"home\":\"alpha\"");
  }

  @Test
  void unsatisfiableRequestStaysPendingWithReason() {
    mosey.await(
        "beta's slots and labels to be reported",
        () -> mosey.json("mosctl", "status", "beta").at("/items/0"),
        beta -> beta.has("slots") && beta.has("labels"));
    CommandResult result =
        mosey
            .run("mosq", "submit", "--wait", "--need", "gpu=2", "--where", "ssd", "--", "true")
            .ok();
    assertThat(result.err()).doesNotContain("no node can currently run this job");
    JsonNode job = mosey.json("mosq", "show", result.line());
    assertThat(job.path("resources").path("gpu").asInt()).isEqualTo(2);
    assertThat(job.path("where")).extracting(JsonNode::asText).containsExactly("ssd");
    CommandResult tapeResult =
        mosey.run("mosq", "submit", "--where", "ssd,tape", "--", "true").ok();
    assertThat(tapeResult.err())
        .contains("no node can currently run this job: ")
        .contains("lacks the label tape");
    assertThat(mosey.run("mosq", "why", tapeResult.line(), "beta").ok().out())
        .contains("lacks the label tape");
    CommandResult gpuResult = mosey.run("mosq", "submit", "--need", "gpu=3", "--", "true").ok();
    assertThat(gpuResult.err()).contains("needs 3 GPUs; the node has 2");
    mosey.run("mosq", "cancel", tapeResult.line(), gpuResult.line()).ok();
    assertThat(mosey.run("mosctl", "status", "-o", "wide").ok().out()).contains("gpu=2 live ssd");
    assertThat(mosey.run("features").ok().out()).contains("gpu=2 live ssd");
  }

  @Test
  void featuresListsNodeAndClusterCapabilities() {
    JsonNode features = mosey.json("features");
    assertThat(features.path("items")).hasSize(2);
    JsonNode queueNode = features.path("items").path(0);
    JsonNode host = features.path("items").path(1);
    assertThat(queueNode.path("node").asText()).isEqualTo("alpha");
    assertThat(queueNode.path("kinds")).isEmpty();
    assertThat(queueNode.path("store").asText()).isEqualTo("embedded");
    assertThat(host.path("kinds")).extracting(JsonNode::asText).contains("command", "java");
    assertThat(host.path("supervision").asText()).isEqualTo("native");
    assertThat(host.has("store")).isFalse();
    assertThat(features.path("cluster").path("kinds")).isEqualTo(host.path("kinds"));
    assertThat(mosey.run("features", "beta").ok().out()).startsWith("beta\n").contains("slots: ");
    CommandResult unknownNodeResult = mosey.run("features", "delta");
    assertThat(unknownNodeResult.status()).isEqualTo(1);
    assertThat(unknownNodeResult.err()).startsWith("features: no such node: delta\nhint: ");
  }

  @Test
  void checkconfValidatesConfigurationFile() throws Exception {
    Path file = Files.createTempFile("mosey", ".conf");
    try {
      Files.writeString(file, "mosd.slots = many\nmosd.stream.attempts = 0\n");
      CommandResult result = mosey.run("mos_checkconf", file.toString());
      assertThat(result.status()).isEqualTo(1);
      assertThat(result.err().lines().filter(line -> line.startsWith("mos_checkconf: ")))
          .hasSize(2);
      Files.writeString(file, "mosd.slots = 3\n");
      assertThat(mosey.run("mos_checkconf", file.toString()).ok().line()).endsWith(" is valid");
    } finally {
      Files.delete(file);
    }
  }
}
