package dev.mosey.node.home;

import static dev.mosey.node.home.TestHome.spec;
import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.protocol.api.JobView;
import dev.mosey.protocol.id.JobId;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.ArraySpec;
import dev.mosey.protocol.job.Blob;
import dev.mosey.protocol.job.Cause;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.json.Json;
import dev.mosey.protocol.wire.Orders.Order;
import dev.mosey.protocol.wire.Report.RefusalCode;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests that a job fails when one of its input blobs is corrupt or missing on the home's disk. */
class DamagedInputsTest {
  private static final String[] LINES = {"one", "two", "three"};

  @TempDir Path directory;

  /** Flips one bit inside a string, so that the blob still parses as a list. */
  private static void corrupt(TestHome home, Blob blob) throws IOException {
    Path file = home.store.blobs().path(blob.sha256());
    byte[] bytes = Files.readAllBytes(file);
    bytes[bytes.length / 2] ^= 1;
    Files.write(file, bytes);
  }

  private static JobSpec eachLineSpec(Blob lines) {
    return SpecVariants.withEntries(spec(ArraySpec.parse("1-3"), "echo", "{}"), lines);
  }

  private static void awaitFailed(TestHome home, JobId job, int task, String expectedReason) {
    ConditionWait.until(() -> home.stateOf(job).equals("failed"));
    JobView failedTask = home.read(view -> view.find(job.number(), task)).orElseThrow();
    assertThat(failedTask.cause()).isEqualTo(Cause.INPUT_LOST);
    assertThat(failedTask.reason()).contains(expectedReason);
    assertThat(failedTask.exit().code()).isEqualTo(125);
    assertThat(home.find(job).orElseThrow().reason())
        .as("reason of the job")
        .isEqualTo(failedTask.reason());
    ProcessId jobRowId = job.process(ProcessId.SINGLE);
    ConditionWait.until(() -> home.history().contains(jobRowId));
    assertThat(home.history().find(jobRowId).orElseThrow().reason()).isEqualTo(failedTask.reason());
  }

  private static final String LIST_LOST_REASON = "list (--each-line)";

  @Test
  void failsJobWithoutStartingTasksWhenEntryListIsCorrupt() throws IOException {
    try (TestHome home = new TestHome(directory)) {
      FakeHost beta = home.addHost("beta", 1, false);
      home.awaitOpen();
      Blob lines = home.store.blobs().put(Json.bytes(LINES));
      JobId job = home.submit(eachLineSpec(lines));
      corrupt(home, lines);
      home.placeOn(beta.id());
      awaitFailed(home, job, 2, LIST_LOST_REASON);
      assertThat(beta.receivedOrders()).noneMatch(Order.Start.class::isInstance);
    }
  }

  @Test
  void failsJobWhenEntryListIsMissing() throws IOException {
    try (TestHome home = new TestHome(directory)) {
      FakeHost beta = home.addHost("beta", 1, false);
      home.awaitOpen();
      Blob lines = home.store.blobs().put(Json.bytes(LINES));
      JobId job = home.submit(eachLineSpec(lines));
      Files.delete(home.store.blobs().path(lines.sha256()));
      home.placeOn(beta.id());
      awaitFailed(home, job, 2, LIST_LOST_REASON);
    }
  }

  @Test
  void failsJobWhenEnvironmentBlobIsCorrupt() throws IOException {
    try (TestHome home = new TestHome(directory)) {
      FakeHost beta = home.addHost("beta", 1, false);
      home.awaitOpen();
      Blob env = home.store.blobs().put(Json.bytes(List.of("PATH=/bin")));
      JobId job = home.submit(SpecVariants.withOutputFiles(spec("true"), null, null, env));
      corrupt(home, env);
      beta.refusalCode = RefusalCode.NO_IMAGE;
      home.placeOn(beta.id());
      awaitFailed(home, job, ProcessId.SINGLE, "environment");
    }
  }
}
