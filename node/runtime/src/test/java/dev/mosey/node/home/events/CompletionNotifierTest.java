package dev.mosey.node.home.events;

import static dev.mosey.node.home.TestHome.spec;
import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.sun.net.httpserver.HttpServer;
import dev.mosey.node.home.ConditionWait;
import dev.mosey.node.home.FakeHost;
import dev.mosey.node.home.SpecVariants;
import dev.mosey.node.home.TestHome;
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

  private TestHome startHome() {
    return new TestHome(directory.resolve("data"));
  }

  /** Submits a job and finishes its tasks with the given exit codes. */
  private JobId runJob(TestHome home, String notifyTarget, ArraySpec array, int... exitCodes) {
    home.awaitOpen();
    if (beta == null) {
      beta = home.addHost("beta", 1, false);
      home.placeOn(beta.id());
    }
    JobSpec spec =
        SpecVariants.withStagingAndNotify(spec(array, "x"), directory, null, notifyTarget);
    JobId job = home.submit(spec);
    ConditionWait.until(() -> beta.guests().size() == exitCodes.length);
    for (int task = 0; task < exitCodes.length; task++) {
      int index = array == null ? ProcessId.SINGLE : task + 1;
      beta.reportExit(job.process(index), Exit.code(exitCodes[task]), OutputEnds.NONE);
    }
    return job;
  }

  /** Waits until the job has no pending notification, then returns its history entry. */
  private static JobView awaitNotified(TestHome home, JobId job) {
    ProcessId processId = job.process(ProcessId.SINGLE);
    ConditionWait.until(
        () -> home.history().find(processId).filter(row -> row.notice() == null).isPresent());
    return home.history().find(processId).get();
  }

  private List<String> readLog() throws IOException {
    Path log = directory.resolve("log");
    return Files.exists(log) ? Files.readAllLines(log) : List.of();
  }

  @Test
  void runsCommandInSubmitDirectoryWithJobResultInEnvironment() throws IOException {
    try (TestHome home = startHome()) {
      String command = "echo $MOSEY_ID $MOSEY_JOB $MOSEY_STATE $MOSEY_EXIT >>log";
      assertThat(awaitNotified(home, runJob(home, command, null, 3)).note()).isNull();
      assertThat(readLog()).containsExactly("alpha.1 alpha.1 failed 3");
      awaitNotified(home, runJob(home, command, ArraySpec.parse("1-3"), 0, 7, 2));
      assertThat(readLog())
          .as("one notification per array, with the highest exit code")
          .containsExactly("alpha.1 alpha.1 failed 3", "alpha.2 alpha.2 failed 7");
    }
  }

  @Test
  void retriesFailedNotificationAndRecordsNote() throws IOException {
    try (TestHome home = startHome()) {
      JobView job = awaitNotified(home, runJob(home, "echo tried >>log; exit 9", null, 0));
      assertThat(job.note()).isEqualTo("--notify failed: the command exited with code 9");
      assertThat(job.state()).isEqualTo("done");
      assertThat(readLog()).containsExactly("tried", "tried", "tried");
    }
  }

  @Test
  void resendsPendingNotificationAfterRestart() throws IOException {
    JobId job;
    try (TestHome home = startHome()) {
      job = runJob(home, "echo begun >>log; while [ ! -e go ]; do sleep 0.02; done", null, 0);
      ConditionWait.until(() -> directory.resolve("log").toFile().length() > 0);
      home.stop();
    }
    Files.createFile(directory.resolve("go"));
    try (TestHome home = startHome()) {
      assertThat(awaitNotified(home, job).note()).isNull();
      assertThat(readLog()).containsExactly("begun", "begun");
    }
  }

  @Test
  void postsJobAsJsonUntilWebhookSucceeds() throws Exception {
    LinkedBlockingQueue<byte[]> requestBodies = new LinkedBlockingQueue<>();
    HttpServer server =
        HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 5);
    server.createContext(
        "/ended",
        exchange -> {
          try (exchange) {
            requestBodies.add(exchange.getRequestBody().readAllBytes());
            exchange.sendResponseHeaders(requestBodies.size() == 1 ? 500 : 204, -1);
          }
        });
    server.start();
    try (TestHome home = startHome()) {
      String url = "http://127.0.0.1:" + server.getAddress().getPort() + "/ended";
      assertThat(awaitNotified(home, runJob(home, url, null, 0)).note()).isNull();
      assertThat(requestBodies).hasSize(2);
      JsonNode job = Json.MAPPER.readTree(requestBodies.poll(1, TimeUnit.SECONDS));
      assertThat(job.path("id").asText()).isEqualTo("alpha.1");
      assertThat(job.path("state").asText()).isEqualTo("done");
    } finally {
      server.stop(0);
    }
  }
}
