package dev.mosey.node.host.guest;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.node.cluster.Transport;
import dev.mosey.node.host.ProcessFixture;
import dev.mosey.node.host.output.Outbox;
import dev.mosey.node.host.output.Outboxes;
import dev.mosey.node.host.output.OutputBufferPool;
import dev.mosey.node.host.workload.EarlierUsage;
import dev.mosey.node.host.workload.HostSettings;
import dev.mosey.node.host.workload.WorkloadEvent;
import dev.mosey.policy.host.HostEffect.StartWorkload;
import dev.mosey.policy.host.HostInput;
import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.Blob;
import dev.mosey.protocol.job.Image;
import dev.mosey.protocol.wire.Report.OutputEnds;
import dev.mosey.protocol.wire.WireMessage;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

/** Tests the metadata that a host reports for checkpoint images. */
class PauseTrackerTest {
  private final List<Image> images = new ArrayList<>();
  private long wallMillis = 1_000_000;

  private PauseTracker newTracker() {
    GuestProcess.Dependencies dependencies =
        new GuestProcess.Dependencies(
            new NoOpTransport(),
            input -> images.add(((HostInput.WorkloadCheckpointed) input).image()),
            () -> Instant.ofEpochMilli(wallMillis),
            () -> 0,
            HostSettings.defaults(),
            new OomKillDetector(Path.of("/proc/vmstat")),
            new OutputBufferPool(0),
            new Outboxes());
    StartWorkload start = new StartWorkload(ProcessFixture.ID, 1, null, null, null, 0, Map.of());
    Outbox outbox = new Outbox(ProcessFixture.ID, 1, OutputEnds.NONE, 1_000, 100);
    return new PauseTracker(dependencies, start, OutputEnds.NONE, outbox, () -> EarlierUsage.NONE);
  }

  private Image checkpoint(PauseTracker tracker) {
    Blob blob = new Blob("%064x".formatted(images.size()), 100);
    tracker.onCheckpointed(
        new WorkloadEvent.Checkpointed(
            new WorkloadEvent.StoredImage(blob, "directory/1", 0, 0), /* pausedMillis= */ 0));
    return images.getLast();
  }

  @Test
  void checkpointTimesIncreaseWhenClockGoesBackwards() {
    PauseTracker tracker = newTracker();
    Image first = checkpoint(tracker);
    assertThat(first.takenAtMillis()).isEqualTo(wallMillis);
    wallMillis -= 3_600;
    Image second = checkpoint(tracker);
    assertThat(second.takenAtMillis()).isGreaterThan(first.takenAtMillis());
    PauseTracker successor = newTracker();
    successor.adopt(second, false);
    assertThat(checkpoint(successor).takenAtMillis()).isGreaterThan(second.takenAtMillis());
    wallMillis += 7_200;
    assertThat(checkpoint(successor).takenAtMillis()).isEqualTo(wallMillis);
  }

  private static final class NoOpTransport implements Transport {
    @Override
    public HostId self() {
      return ProcessFixture.SELF;
    }

    @Override
    public void send(NodeName recipient, WireMessage message) {}
  }
}
