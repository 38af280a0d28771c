package dev.mosey.node.host.command;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.policy.balance.WriteRate;
import java.util.Optional;
import org.junit.jupiter.api.Test;

class WriteRateMeterTest {
  private final WriteRateMeter meter = new WriteRateMeter();

  private Optional<String> commandAt(long seconds, long rssBytes) {
    return meter.nextCommand(rssBytes, seconds * 1_000_000_000);
  }

  private Optional<WriteRate> compareAt(long seconds, long changedBytes) {
    assertThat(commandAt(seconds, 1_000)).contains("compare");
    return meter.onReply(new HelperStatus.Changed(changedBytes, 1_000, 5));
  }

  @Test
  void extrapolatesOnlyUntilBothIntervalsAreMeasured() {
    assertThat(commandAt(0, 1_000)).contains("sample");
    assertThat(compareAt(1, 10)).contains(new WriteRate(1_000, 10, 80, 5));
    assertThat(commandAt(7, 1_000)).isEmpty();
    assertThat(compareAt(8, 12)).contains(new WriteRate(1_000, 10, 12, 5));
    assertThat(commandAt(59, 1_000)).isEmpty();
    assertThat(commandAt(60, 1_000)).contains("sample");
    assertThat(compareAt(61, 10)).isEmpty();
  }

  @Test
  void samplesAgainWhenTheJobGrows() {
    commandAt(0, 1_000);
    compareAt(1, 10);
    assertThat(commandAt(2, 2_000)).contains("sample");
  }

  @Test
  void ignoresAComparisonAcrossAPause() {
    commandAt(0, 1_000);
    commandAt(1, 1_000);
    meter.restart();
    assertThat(meter.onReply(new HelperStatus.Changed(0, 1_000, 0))).isEmpty();
  }
}
