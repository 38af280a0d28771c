package dev.mosey.node.schedule;

import static dev.mosey.node.schedule.SchedulerFixture.WALL_START_MILLIS;
import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.node.host.MoveOutcome;
import dev.mosey.node.host.ProcessHost.MoveOut;
import dev.mosey.node.load.GuestSamples;
import dev.mosey.policy.balance.StayReason;
import dev.mosey.policy.host.GuestActivity;
import dev.mosey.policy.host.GuestView;
import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.MoveMode;
import dev.mosey.protocol.job.Resources;
import dev.mosey.protocol.json.Json;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests how the scheduler selects guests to migrate, based on the usage that the host reports. */
class SchedulerVictimSelectionTest {
  private static final long GUEST_AGE_MILLIS = 600_000;
  private static final JobSpec CHECKPOINTABLE =
      GuestSamples.spec(MoveMode.CHECKPOINT, Resources.NONE);

  @TempDir private Path directory;
  private SchedulerFixture fixture;

  @BeforeEach
  void start() {
    fixture = new SchedulerFixture(directory).start();
  }

  @AfterEach
  void stop() {
    fixture.close();
  }

  /** Returns a long-running guest with the given CPU time and resident memory. */
  private static GuestView guest(int number, JobSpec spec, long cpuSeconds, long rssMb) {
    return new GuestView(
        GuestSamples.id(number),
        1,
        spec,
        GuestActivity.RUNNING,
        WALL_START_MILLIS - GUEST_AGE_MILLIS,
        GuestSamples.using(cpuSeconds * 1_000.0 / GUEST_AGE_MILLIS),
        rssMb << 20,
        1 << 16);
  }

  private void publishGuests(GuestView... guests) {
    fixture.publishGuests(GuestSamples.of(List.of(guests), 4));
  }

  /**
   * Runs one balancing round per second with constant loads, and returns the migrations started.
   */
  private List<MoveOut> runRounds(int seconds, double... loads) {
    List<MoveOut> moves = new ArrayList<>();
    for (int second = 0; second < seconds; second++) {
      fixture.publishLoads(loads);
      fixture.advanceTime(1_000);
      moves.addAll(fixture.drainMoves());
    }
    return moves;
  }

  private static void completeMove(MoveOut move) {
    HostId target = new HostId(move.target(), 1);
    move.replyTo().tell(new MoveOutcome(move.id(), target, null, 100, 1 << 16));
  }

  @Test
  void migratesCpuBoundTaskBeforeIdleTasks() {
    fixture.withMembers(2, 0, 1);
    publishGuests(
        guest(1, CHECKPOINTABLE, 3, 10),
        guest(2, CHECKPOINTABLE, 290, 10),
        guest(3, CHECKPOINTABLE, 4, 10));
    assertThat(runRounds(1, 2, 0, 1)).extracting(MoveOut::id).containsExactly(GuestSamples.id(2));
  }

  @Test
  void neverMigratesAttachedTask() {
    String json =
        """
        {"kind": "command", "command": ["vi"], "cwd": "/", "move": "checkpoint",
         "node_loss": "fail", "attached": {"now": true}}
        """;
    JobSpec attachedSpec = Json.parse(json.getBytes(StandardCharsets.UTF_8), JobSpec.class);
    assertThat(attachedSpec.move()).isEqualTo(MoveMode.CHECKPOINT);
    fixture.withMembers(9, 0, 0);
    publishGuests(guest(1, attachedSpec, 500, 10));
    assertThat(runRounds(2, 9, 0, 0)).isEmpty();
    assertThat(fixture.read(view -> view.stayDecision(GuestSamples.id(1))).orElseThrow().reason())
        .isEqualTo(StayReason.CANNOT_MOVE);
  }

  @Test
  void countsInFlightMigrationAgainstMemoryShortage() {
    fixture.withMemory(300, 0).withMembers(1, 1, 1); // 500 MiB below the threshold
    publishGuests(
        guest(1, CHECKPOINTABLE, 0, 600),
        guest(2, CHECKPOINTABLE, 0, 600),
        guest(3, CHECKPOINTABLE, 0, 600));
    List<MoveOut> moves = runRounds(4, 1, 1, 1);
    assertThat(moves).hasSize(1).allMatch(move -> move.reason().equals("memory"));
    completeMove(moves.getFirst());
    publishGuests(guest(2, CHECKPOINTABLE, 0, 600), guest(3, CHECKPOINTABLE, 0, 600));
    assertThat(runRounds(1, 1, 1, 1))
        .as("other processes have used up the freed memory")
        .hasSize(1);
  }

  @Test
  void waitsForMemoryPressureToSettleAfterMigration() {
    fixture.withMemory(4_000, 30).withMembers(1, 1, 1);
    publishGuests(guest(1, CHECKPOINTABLE, 0, 600), guest(2, CHECKPOINTABLE, 0, 600));
    List<MoveOut> moves = runRounds(3, 1, 1, 1);
    assertThat(moves).hasSize(1).allMatch(move -> move.reason().equals("memory"));
    completeMove(moves.getFirst());
    publishGuests(guest(2, CHECKPOINTABLE, 0, 600));
    assertThat(runRounds(9, 1, 1, 1)).isEmpty();
    assertThat(runRounds(2, 1, 1, 1)).hasSize(1);
  }
}
