package dev.mosey.node.home;

import static dev.mosey.node.home.TestHome.spec;
import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.sun.net.httpserver.HttpServer;
import dev.mosey.protocol.api.JobView;
import dev.mosey.protocol.id.JobId;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.ArraySpec;
import dev.mosey.protocol.job.Exit;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.json.Json;
import dev.mosey.protocol.wire.Report.OutputEnds;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests the commands and webhooks that {@code --notify} runs when a job finishes. */
class CompletionNotifierTest {
  @TempDir Path directory;
  private FakeHost beta;

  private TestHome home() {
    return new TestHome(directory.resolve("data"));
  }

  /** Submits a job and finishes its tasks with the given exit codes. */
  private JobId ends(TestHome home, String notice, ArraySpec array, int... codes) {
    home.awaitOpen();
    if (beta == null) {
      beta = home.host("beta", 1, false);
      home.placeAt(beta.id());
    }
    JobSpec spec = SpecVariants.withAfterwards(spec(array, "x"), directory, null, notice);
    JobId job = home.submit(spec);
    ConditionWait.until(() -> beta.guests().size() == codes.length);
    for (int task = 0; task < codes.length; task++) {
      int index = array == null ? ProcessId.SINGLE : task + 1;
      beta.end(job.process(index), Exit.code(codes[task]), OutputEnds.NONE);
    }
    return job;
  }

  /** Waits until the job has no pending notification, then returns its history entry. */
  private static JobView told(TestHome home, JobId job) {
    ProcessId process = job.process(ProcessId.SINGLE);
    ConditionWait.until(
        () -> home.history().find(process).filter(row -> row.notice() == null).isPresent());
    return home.history().find(process).get();
  }

  private List<String> log() throws IOException {
    Path log = directory.resolve("log");
    return Files.exists(log) ? Files.readAllLines(log) : List.of();
  }

  @Test
  void aCommandRunsWhereTheJobCameFromAndKnowsHowItEnded() throws IOException {
    try (TestHome home = home()) {
      String command = "echo $MOSEY_ID $MOSEY_JOB $MOSEY_STATE $MOSEY_EXIT >>log";
      assertThat(told(home, ends(home, command, null, 3)).note()).isNull();
      assertThat(log()).containsExactly("alpha.1 alpha.1 failed 3");
      told(home, ends(home, command, ArraySpec.parse("1-3"), 0, 7, 2));
      assertThat(log())
          .as("one notification per array, with the highest exit code")
          .containsExactly("alpha.1 alpha.1 failed 3", "alpha.2 alpha.2 failed 7");
    }
  }

  @Test
  void whatFailsIsTriedAgainAndThenNoted() throws IOException {
    try (TestHome home = home()) {
      JobView job = told(home, ends(home, "echo tried >>log; exit 9", null, 0));
      assertThat(job.note()).isEqualTo("--notify failed: the command exited with code 9");
      assertThat(job.state()).isEqualTo("done");
      assertThat(log()).containsExactly("tried", "tried", "tried");
    }
  }

  @Test
  void whoWasNotToldWhenTheHomeEndedIsToldAfterItsNextStart() throws IOException {
    JobId job;
    try (TestHome home = home()) {
      job = ends(home, "echo begun >>log; while [ ! -e go ]; do sleep 0.02; done", null, 0);
      ConditionWait.until(() -> directory.resolve("log").toFile().length() > 0);
      home.stop();
    }
    Files.createFile(directory.resolve("go"));
    try (TestHome home = home()) {
      assertThat(told(home, job).note()).isNull();
      assertThat(log()).containsExactly("begun", "begun");
    }
  }

  @Test
  void anAddressGetsTheJobAsJsonUntilItSaysThatItHasIt() throws Exception {
    LinkedBlockingQueue<byte[]> bodies = new LinkedBlockingQueue<>();
    HttpServer server =
        HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 5);
    server.createContext(
        "/ended",
        exchange -> {
          try (exchange) {
            bodies.add(exchange.getRequestBody().readAllBytes());
            exchange.sendResponseHeaders(bodies.size() == 1 ? 500 : 204, -1);
          }
        });
    server.start();
    try (TestHome home = home()) {
      String address = "http://127.0.0.1:" + server.getAddress().getPort() + "/ended";
      assertThat(told(home, ends(home, address, null, 0)).note()).isNull();
      assertThat(bodies).hasSize(2);
      JsonNode job = Json.MAPPER.readTree(bodies.poll(1, TimeUnit.SECONDS));
      assertThat(job.path("id").asText()).isEqualTo("alpha.1");
      assertThat(job.path("state").asText()).isEqualTo("done");
    } finally {
      server.stop(0);
    }
  }
}
