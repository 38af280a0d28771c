package dev.mosey.node.schedule;

import static dev.mosey.node.schedule.SchedulerFixture.BETA;
import static dev.mosey.node.schedule.SchedulerFixture.WALL_START_MILLIS;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.within;

import dev.mosey.node.host.MoveOutcome;
import dev.mosey.node.host.ProcessHost.MoveOut;
import dev.mosey.node.load.GuestSamples;
import dev.mosey.node.store.disk.AtomicFile;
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
  void retainsMeasuredCostsForOneWeek() {
    MigrationCostFile costs = new MigrationCostFile(directory);
    costs.recordMigration(BETA, 0.2, NOW);
    costs.recordMigration(BETA, 0.1, NOW.plusSeconds(60));
    costs.write();
    MigrationCostFile reloaded = new MigrationCostFile(directory);
    assertThat(reloaded.setupTimes(NOW.plus(Duration.ofDays(7)))).isEqualTo(Map.of(BETA, 0.1));
    assertThat(directory.resolve("costs.json"))
        .content()
        .contains("2026-03-01T12:01:00Z", "\"moves\":2");
    assertThat(reloaded.setupTimes(NOW.plus(Duration.ofDays(8)))).isEmpty();
  }

  @Test
  void expiresLinkMeasurementsIndependentlyOfCosts() {
    LinkMeasurement link = new LinkMeasurement(0.001, 0.002, 1e8, 2e8, 3e8);
    MigrationCostFile costs = new MigrationCostFile(directory);
    costs.recordLink(BETA, link, NOW);
    assertThat(costs.setupTimes(NOW)).as("a link measurement is not a migration").isEmpty();
    costs.recordMigration(BETA, 0.2, NOW.plus(Duration.ofDays(2)));
    costs.write();
    MigrationCostFile reloaded = new MigrationCostFile(directory);
    assertThat(reloaded.links(NOW)).isEqualTo(Map.of(BETA, link));
    assertThat(reloaded.setupTimes(NOW)).isEqualTo(Map.of(BETA, 0.2));
    Instant afterEightDays = NOW.plus(Duration.ofDays(8));
    assertThat(reloaded.links(afterEightDays)).isEmpty();
    assertThat(reloaded.setupTimes(afterEightDays)).isEqualTo(Map.of(BETA, 0.2));
  }

  @Test
  void readsFileOfPreviousVersion() {
    new AtomicFile(directory.resolve("costs.json"))
        .writeText(
            "{\"beta\":{\"setup_seconds\":0.25,\"moves\":3,"
                + "\"measured\":\"2026-03-01T12:00:00Z\"}}");
    assertThat(new MigrationCostFile(directory).setupTimes(NOW)).isEqualTo(Map.of(BETA, 0.25));
  }

  @Test
  void treatsCorruptFileAsEmpty() throws IOException {
    for (String content : new String[] {"{", "{\"beta\":{}}", "{\"No Node\":{}}", "[]"}) {
      Files.writeString(directory.resolve("costs.json"), content);
      assertThat(new MigrationCostFile(directory).setupTimes(NOW)).as(content).isEmpty();
    }
  }

  @Test
  void usesMeasuredCostsAfterRestart() {
    try (SchedulerFixture fixture = new SchedulerFixture(directory).start()) {
      assertThat(migrateTask(fixture, 1, 0.5, 0, 120)).isEqualTo(BETA);
      fixture.testKit.stop(fixture.scheduler);
      fixture.start();
      assertThat(migrateTask(fixture, 2, 0.12, 0, 120))
          .as("the cheaper of the two targets")
          .isEqualTo(BETA);
    }
  }

  @Test
  void setupCostExcludesTransferTimeOfActualImage() {
    try (SchedulerFixture fixture = new SchedulerFixture(directory).start()) {
      long imageBytes = 50L << 20; // one second of transfer at cost.bandwidth
      migrateTask(fixture, 1, 0.5, imageBytes, 1_120);
      fixture.testKit.stop(fixture.scheduler);
      fixture.start();
      assertThat(migrateTask(fixture, 2, 0.12, 0, 120)).isEqualTo(BETA);
    }
  }

  /** Migrates one task, checks the cost estimate used for the decision, and returns the target. */
  private static NodeName migrateTask(
      SchedulerFixture fixture,
      int guestCount,
      double expectedCostSeconds,
      long imageBytes,
      double pauseMillis) {
    fixture.withMembers(3, 0, 0);
    fixture.publishGuests(GuestSamples.running(guestCount, 0, WALL_START_MILLIS - 600_000));
    fixture.advanceTime(1_000);
    MoveOut move = fixture.drainMoves().getFirst();
    HostId target = new HostId(move.target(), 1);
    move.replyTo().tell(new MoveOutcome(move.id(), target, null, pauseMillis, imageBytes));
    assertThat(fixture.read(view -> view.moves(null, 1)).getFirst().figures().get("cost_seconds"))
        .isCloseTo(expectedCostSeconds, within(0.01)); // transferring the image adds a little
    return move.target();
  }
}
