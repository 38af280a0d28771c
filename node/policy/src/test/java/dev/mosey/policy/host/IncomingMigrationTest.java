package dev.mosey.policy.host;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.policy.home.JobFixtures;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.Image;
import dev.mosey.protocol.wire.Offer;
import org.junit.jupiter.api.Test;

class IncomingMigrationTest {
  private static final NodeName SOURCE = JobFixtures.GAMMA.node();
  private static final Image IMAGE = JobFixtures.image(1, SOURCE);
  private static final Image LOCAL_COPY = JobFixtures.image(1, JobFixtures.BETA.node());

  private final IncomingMigration reserved =
      IncomingMigration.reserved(
          new Offer(ProcessId.parse("alpha.1"), 1, 1, JobFixtures.job().spec(), 0), SOURCE, 100);
  private final IncomingMigration fetching = reserved.fetching(IMAGE, 200);
  private final IncomingMigration fetched = fetching.fetched(LOCAL_COPY);

  @Test
  void isAcknowledgedOnlyAfterTransfer() {
    assertThat(reserved.isAcknowledged()).isFalse();
    assertThat(fetching.isAcknowledged()).isFalse();
    assertThat(fetching.hasImage(IMAGE)).isFalse();
    assertThat(fetched.isAcknowledged()).isTrue();
    assertThat(fetched.hasImage(IMAGE)).isTrue();
    assertThat(fetched.expiresAtMillis()).isEqualTo(200);
  }

  @Test
  void repeatedRequestKeepsLocalCopyAndExtendsReservation() {
    IncomingMigration repeated = fetched.acknowledged(IMAGE, 300);
    assertThat(repeated.image()).isEqualTo(LOCAL_COPY);
    assertThat(repeated.expiresAtMillis()).isEqualTo(300);
  }

  @Test
  void newTransferSupersedesFetchedImage() {
    IncomingMigration refetching = fetched.fetching(JobFixtures.image(2, SOURCE), 300);
    assertThat(refetching.image()).isNull();
    assertThat(refetching.isAcknowledged()).isFalse();
  }

  @Test
  void restartingTaskNeedsNoTransfer() {
    assertThat(reserved.hasImage(null)).isTrue();
    assertThat(reserved.acknowledged(null, 200).isAcknowledged()).isTrue();
  }
}
