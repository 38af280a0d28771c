package dev.mosey.policy.host;

import static dev.mosey.policy.home.JobFixtures.BETA;
import static dev.mosey.policy.home.JobFixtures.GAMMA;
import static dev.mosey.policy.home.JobFixtures.HOME;
import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.policy.home.JobFixtures;
import dev.mosey.policy.lease.ClockReading;
import dev.mosey.policy.lease.SafetyRules;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.Blob;
import dev.mosey.protocol.job.Image;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.Resources;
import dev.mosey.protocol.wire.Offer;
import dev.mosey.protocol.wire.TakeImage;
import java.util.List;
import org.junit.jupiter.api.Test;

/** Tests an incoming migration of more than a gigabyte over a slow link. */
class LargeImageTest {
  private static final ProcessId ID = new ProcessId(HOME, 1, ProcessId.SINGLE);
  private static final long IMAGE_BYTES = 1_200_000_000;

  private final HostMachine target =
      new HostMachine(BETA, HostPolicySettings.DEFAULTS, SafetyRules.SAFE, List.of(), List.of());

  private void handle(HostInput input, long millis) {
    target.handle(input, new ClockReading(millis + 1_000_000_000, millis + 1_000_000));
  }

  @Test
  void reservationLastsForACheckpointThatTakesTheWholeGracePeriod() {
    Capacity capacity = new Capacity(Resources.of(2, 0), 2);
    handle(new HostInput.CapacityChanged(capacity, HostInput.Mode.OPEN), 0);
    JobSpec spec = JobFixtures.job().graceMillis(600_000).spec();
    handle(new HostInput.OfferReceived(GAMMA.node(), new Offer(ID, 1, 1, spec, 0), null), 0);

    handle(new HostInput.Tick(), 610_000);
    assertThat(target.incomingMigrations()).hasSize(1);
    handle(new HostInput.Tick(), 700_000);
    assertThat(target.incomingMigrations()).isEmpty();
  }

  /**
   * At 10 MB/s the transfer takes two minutes, so it would never finish within the default timeout.
   */
  @Test
  void reservationTimeoutScalesWithImageSize() {
    Capacity capacity = new Capacity(Resources.of(2, 0), 2);
    handle(new HostInput.CapacityChanged(capacity, HostInput.Mode.OPEN), 0);
    Offer offer = new Offer(ID, 1, 1, JobFixtures.job().spec(), 0);
    handle(new HostInput.OfferReceived(GAMMA.node(), offer, null), 0);
    Image image = new Image(new Blob("a".repeat(64), IMAGE_BYTES), "java/1", GAMMA.node(), 0, 0, 0);
    handle(new HostInput.TakeImageReceived(GAMMA.node(), new TakeImage(ID, 1, 1, image, null)), 0);

    handle(new HostInput.Tick(), 10 * HostPolicySettings.DEFAULTS.reservationMillis());
    assertThat(target.incomingMigrations()).hasSize(1);
    handle(new HostInput.Tick(), 15 * HostPolicySettings.DEFAULTS.reservationMillis());
    assertThat(target.incomingMigrations()).isEmpty();
  }
}
