package dev.mosey.node.schedule;

import static dev.mosey.node.schedule.SchedulerFixture.BETA;
import static dev.mosey.node.schedule.SchedulerFixture.WALL;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.within;

import dev.mosey.node.host.ProcessHost.MoveOut;
import dev.mosey.node.host.ProcessHost.MoveOutcome;
import dev.mosey.node.load.GuestSamples;
import dev.mosey.node.store.AtomicFile;
import dev.mosey.policy.balance.LinkMeasurement;
import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.NodeName;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests that measured migration costs survive a restart of the node. */
class MigrationCostFileTest {
  private static final Instant NOW = Instant.parse("2026-03-01T12:00:00Z");

  @TempDir private Path directory;

  @Test
  void measuredCostsAreKeptWithTheirDateForAWeek() {
    MigrationCostFile costs = new MigrationCostFile(directory);
    costs.measured(BETA, 0.2, NOW);
    costs.measured(BETA, 0.1, NOW.plusSeconds(60));
    costs.write();
    MigrationCostFile again = new MigrationCostFile(directory);
    assertThat(again.setups(NOW.plus(Duration.ofDays(7)))).isEqualTo(Map.of(BETA, 0.1));
    assertThat(directory.resolve("costs.json"))
        .content()
        .contains("2026-03-01T12:01:00Z", "\"moves\":2");
    assertThat(again.setups(NOW.plus(Duration.ofDays(8)))).isEmpty();
  }

  @Test
  void measuredLinksAreKeptBesideThemWithADateOfTheirOwn() {
    LinkMeasurement link = new LinkMeasurement(0.001, 0.002, 1e8, 2e8, 3e8);
    MigrationCostFile costs = new MigrationCostFile(directory);
    costs.linked(BETA, link, NOW);
    assertThat(costs.setups(NOW)).as("a link measurement is not a migration").isEmpty();
    costs.measured(BETA, 0.2, NOW.plus(Duration.ofDays(2)));
    costs.write();
    MigrationCostFile again = new MigrationCostFile(directory);
    assertThat(again.links(NOW)).isEqualTo(Map.of(BETA, link));
    assertThat(again.setups(NOW)).isEqualTo(Map.of(BETA, 0.2));
    Instant later = NOW.plus(Duration.ofDays(8));
    assertThat(again.links(later)).isEmpty();
    assertThat(again.setups(later)).isEqualTo(Map.of(BETA, 0.2));
  }

  @Test
  void whatTheVersionBeforeHasKeptIsRead() {
    new AtomicFile(directory.resolve("costs.json"))
        .writeText(
            "{\"beta\":{\"setup_seconds\":0.25,\"moves\":3,"
                + "\"measured\":\"2026-03-01T12:00:00Z\"}}");
    assertThat(new MigrationCostFile(directory).setups(NOW)).isEqualTo(Map.of(BETA, 0.25));
  }

  @Test
  void aFileThatIsDamagedCostsNoMoreThanItsContent() throws IOException {
    for (String content : new String[] {"{", "{\"beta\":{}}", "{\"No Node\":{}}", "[]"}) {
      Files.writeString(directory.resolve("costs.json"), content);
      assertThat(new MigrationCostFile(directory).setups(NOW)).as(content).isEmpty();
    }
  }

  @Test
  void whatMovesHaveCostCountsAfterARestart() {
    try (SchedulerFixture bench = new SchedulerFixture(directory).start()) {
      assertThat(moved(bench, 1, 0.5, 0, 120)).isEqualTo(BETA);
      bench.kit.stop(bench.scheduler);
      bench.start();
      assertThat(moved(bench, 2, 0.12, 0, 120))
          .as("the cheaper of the two targets")
          .isEqualTo(BETA);
    }
  }

  @Test
  void setUpIsWhatAMoveTookBesideTheImageThatWasCarriedWhateverItsSizeWasTakenToBe() {
    try (SchedulerFixture bench = new SchedulerFixture(directory).start()) {
      long oneSecond = 50L << 20; // one second of transfer at cost.bandwidth
      moved(bench, 1, 0.5, oneSecond, 1_120);
      bench.kit.stop(bench.scheduler);
      bench.start();
      assertThat(moved(bench, 2, 0.12, 0, 120)).isEqualTo(BETA);
    }
  }

  /** Migrates one task, checks the cost estimate used for the decision, and returns the target. */
  private static NodeName moved(
      SchedulerFixture bench, int number, double cost, long imageBytes, double pauseMillis) {
    bench.members(3, 0, 0);
    bench.guests(GuestSamples.running(number, 0, WALL - 600_000));
    bench.pass(1_000);
    MoveOut move = bench.moves().getFirst();
    HostId target = new HostId(move.target(), 1);
    move.replyTo().tell(new MoveOutcome(move.id(), target, null, pauseMillis, imageBytes));
    assertThat(bench.read(view -> view.moves(null, 1)).getFirst().figures().get("cost_seconds"))
        .isCloseTo(cost, within(0.01)); // transferring the image adds a little
    return move.target();
  }
}
