package dev.mosey.node.host;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.node.cluster.Transport;
import dev.mosey.policy.host.HostEffect.StartBody;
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
  private final List<Image> saved = new ArrayList<>();
  private long wallMillis = 1_000_000;

  private PauseTracker pausing() {
    GuestProcess.Shared shared =
        new GuestProcess.Shared(
            new Nowhere(),
            input -> saved.add(((HostInput.BodyCheckpointed) input).image()),
            () -> Instant.ofEpochMilli(wallMillis),
            HostSettings.defaults(),
            new OomKillDetector(Path.of("/proc/vmstat")),
            new OutputBufferPool(0));
    StartBody start = new StartBody(ProcessFixture.ID, 1, null, null, null, 0, Map.of());
    Outbox outbox = new Outbox(ProcessFixture.ID, 1, OutputEnds.NONE, 1_000, 100);
    return new PauseTracker(shared, start, OutputEnds.NONE, outbox);
  }

  private Image saves(PauseTracker pausing) {
    Blob blob = new Blob("%064x".formatted(saved.size()), 100);
    pausing.saved(
        new WorkloadEvent.Checkpointed(new WorkloadEvent.Packed(blob, "directory/1", 0, 0)));
    return saved.getLast();
  }

  @Test
  void theNewerCheckpointBearsTheLaterTimeAlsoWhenTheWallClockIsSetBack() {
    PauseTracker pausing = pausing();
    Image first = saves(pausing);
    assertThat(first.takenAtMillis()).isEqualTo(wallMillis);
    wallMillis -= 3_600;
    Image second = saves(pausing);
    assertThat(second.takenAtMillis()).isGreaterThan(first.takenAtMillis());
    PauseTracker nextDaemon = pausing();
    nextDaemon.adopt(second, false);
    assertThat(saves(nextDaemon).takenAtMillis()).isGreaterThan(second.takenAtMillis());
    wallMillis += 7_200;
    assertThat(saves(nextDaemon).takenAtMillis()).isEqualTo(wallMillis);
  }

  private static final class Nowhere implements Transport {
    @Override
    public HostId self() {
      return ProcessFixture.SELF;
    }

    @Override
    public void send(NodeName to, WireMessage message) {}
  }
}
