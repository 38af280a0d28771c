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
  private static void damage(TestHome home, Blob blob) throws IOException {
    Path file = home.store.blobs().path(blob.sha256());
    byte[] bytes = Files.readAllBytes(file);
    bytes[bytes.length / 2] ^= 1;
    Files.write(file, bytes);
  }

  private static JobSpec eachLine(Blob lines) {
    return SpecVariants.withEntries(spec(ArraySpec.parse("1-3"), "echo", "{}"), lines);
  }

  private static void awaitFailed(TestHome home, JobId job, int task, String why) {
    ConditionWait.until(() -> home.stateOf(job).equals("failed"));
    JobView ended = home.read(view -> view.find(job.number(), task)).orElseThrow();
    assertThat(ended.cause()).isEqualTo(Cause.INPUT_LOST);
    assertThat(ended.reason()).contains(why);
    assertThat(ended.exit().code()).isEqualTo(125);
    assertThat(home.find(job).orElseThrow().reason())
        .as("reason of the job")
        .isEqualTo(ended.reason());
    ProcessId whole = job.process(ProcessId.SINGLE);
    ConditionWait.until(() -> home.history().knows(whole));
    assertThat(home.history().find(whole).orElseThrow().reason()).isEqualTo(ended.reason());
  }

  private static final String NO_LIST = "list (--each-line)";

  @Test
  void noTaskGetsALineOfADamagedListAndAllEnd() throws IOException {
    try (TestHome home = new TestHome(directory)) {
      FakeHost beta = home.host("beta", 1, false);
      home.awaitOpen();
      Blob lines = home.store.blobs().put(Json.bytes(LINES));
      JobId job = home.submit(eachLine(lines));
      damage(home, lines);
      home.placeAt(beta.id());
      awaitFailed(home, job, 2, NO_LIST);
      assertThat(beta.obeyed()).noneMatch(Order.Start.class::isInstance);
    }
  }

  @Test
  void theSameWhenTheListIsGone() throws IOException {
    try (TestHome home = new TestHome(directory)) {
      FakeHost beta = home.host("beta", 1, false);
      home.awaitOpen();
      Blob lines = home.store.blobs().put(Json.bytes(LINES));
      JobId job = home.submit(eachLine(lines));
      Files.delete(home.store.blobs().path(lines.sha256()));
      home.placeAt(beta.id());
      awaitFailed(home, job, 2, NO_LIST);
    }
  }

  @Test
  void whatNoHostCanGetFromItsHomeAnyMoreEnds() throws IOException {
    try (TestHome home = new TestHome(directory)) {
      FakeHost beta = home.host("beta", 1, false);
      home.awaitOpen();
      Blob env = home.store.blobs().put(Json.bytes(List.of("PATH=/bin")));
      JobId job = home.submit(SpecVariants.withFiles(spec("true"), null, null, env));
      damage(home, env);
      beta.refuses = RefusalCode.NO_IMAGE;
      home.placeAt(beta.id());
      awaitFailed(home, job, ProcessId.SINGLE, "environment");
    }
  }
}
