package dev.mosey.policy.balance;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.protocol.id.NodeName;
import java.util.Map;
import org.junit.jupiter.api.Test;

class WriteRateTest {
  private static final long MIB = 1 << 20;

  private static double pauseSeconds(long memory, long perSecond, long inEightSeconds, long other) {
    WriteRate rate =
        new WriteRate(memory * MIB, perSecond * MIB, inEightSeconds * MIB, other * MIB);
    return new MoveCosts(0, 100 * MIB, Map.of())
        .estimateSeconds(
            BalanceFixtures.writing(BalanceFixtures.candidate(1, 60), rate), NodeName.of("beta"));
  }

  @Test
  void slowWriterHardlyPauses() {
    assertThat(pauseSeconds(30_000, 20, 160, 0)).isLessThan(0.1);
  }

  @Test
  void jobThatOutrunsTheLinkPausesForOneTransfer() {
    assertThat(pauseSeconds(2_000, 2_000, 2_000, 0)).isEqualTo(20);
    assertThat(pauseSeconds(2_000, 150, 1_200, 0)).isEqualTo(20);
  }

  @Test
  void jobThatRewritesOnePartPausesForThatPart() {
    assertThat(pauseSeconds(8_000, 200, 200, 0)).isEqualTo(2);
  }

  @Test
  void sharedMemoryIsTransferredDuringThePause() {
    assertThat(pauseSeconds(8_000, 0, 0, 500)).isEqualTo(5);
  }
}
