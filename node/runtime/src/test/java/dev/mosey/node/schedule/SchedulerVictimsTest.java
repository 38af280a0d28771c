package dev.mosey.node.schedule;

import static dev.mosey.node.schedule.SchedulerFixture.WALL;
import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.node.host.ProcessHost.GuestView;
import dev.mosey.node.host.ProcessHost.MoveOut;
import dev.mosey.node.host.ProcessHost.MoveOutcome;
import dev.mosey.node.host.ProcessHost.Phase;
import dev.mosey.node.load.GuestSamples;
import dev.mosey.policy.balance.StayReason;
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
class SchedulerVictimsTest {
  private static final long HERE_MILLIS = 600_000;
  private static final JobSpec SAVES = GuestSamples.spec(MoveMode.CHECKPOINT, Resources.NONE);

  @TempDir private Path directory;
  private SchedulerFixture bench;

  @BeforeEach
  void start() {
    bench = new SchedulerFixture(directory).start();
  }

  @AfterEach
  void stop() {
    bench.close();
  }

  /** Returns a long-running guest with the given CPU time and resident memory. */
  private static GuestView guest(int number, JobSpec spec, long cpuSeconds, long rssMb) {
    return new GuestView(
        GuestSamples.id(number),
        1,
        spec,
        Phase.RUNNING,
        WALL - HERE_MILLIS,
        cpuSeconds * 1_000,
        rssMb << 20,
        1 << 16);
  }

  private void guests(GuestView... guests) {
    bench.guests(GuestSamples.of(List.of(guests), 4));
  }

  /**
   * Runs one balancing round per second with constant loads, and returns the migrations started.
   */
  private List<MoveOut> rounds(int seconds, double... loads) {
    List<MoveOut> moves = new ArrayList<>();
    for (int second = 0; second < seconds; second++) {
      bench.loads(loads);
      bench.pass(1_000);
      moves.addAll(bench.moves());
    }
    return moves;
  }

  private static void done(MoveOut move) {
    HostId target = new HostId(move.target(), 1);
    move.replyTo().tell(new MoveOutcome(move.id(), target, null, 100, 1 << 16));
  }

  @Test
  void whatComputesLeavesBeforeWhatSleeps() {
    bench.members(2, 0, 1);
    guests(guest(1, SAVES, 3, 10), guest(2, SAVES, 290, 10), guest(3, SAVES, 4, 10));
    assertThat(rounds(1, 2, 0, 1)).extracting(MoveOut::id).containsExactly(GuestSamples.id(2));
  }

  @Test
  void whatIsAttachedStaysWhateverItWasSubmittedWith() {
    String json =
        """
        {"kind": "command", "command": ["vi"], "cwd": "/", "move": "checkpoint",
         "node_loss": "fail", "attached": {"now": true}}
        """;
    JobSpec attached = Json.parse(json.getBytes(StandardCharsets.UTF_8), JobSpec.class);
    assertThat(attached.move()).isEqualTo(MoveMode.CHECKPOINT);
    bench.members(9, 0, 0);
    guests(guest(1, attached, 500, 10));
    assertThat(rounds(2, 9, 0, 0)).isEmpty();
    assertThat(bench.read(view -> view.stay(GuestSamples.id(1))).orElseThrow().reason())
        .isEqualTo(StayReason.CANNOT_MOVE);
  }

  @Test
  void whatIsOnItsWayOutForMemoryIsNotFollowedByMore() {
    bench.memory(300, 0).members(1, 1, 1); // 500 MiB below the threshold
    guests(guest(1, SAVES, 0, 600), guest(2, SAVES, 0, 600), guest(3, SAVES, 0, 600));
    List<MoveOut> moves = rounds(4, 1, 1, 1);
    assertThat(moves).hasSize(1).allMatch(move -> move.reason().equals("memory"));
    done(moves.getFirst());
    guests(guest(2, SAVES, 0, 600), guest(3, SAVES, 0, 600));
    assertThat(rounds(1, 1, 1, 1)).as("other processes have used up the freed memory").hasSize(1);
  }

  @Test
  void pressureHasItsTimeToShowWhatAMoveHasBrought() {
    bench.memory(4_000, 30).members(1, 1, 1);
    guests(guest(1, SAVES, 0, 600), guest(2, SAVES, 0, 600));
    List<MoveOut> moves = rounds(3, 1, 1, 1);
    assertThat(moves).hasSize(1).allMatch(move -> move.reason().equals("memory"));
    done(moves.getFirst());
    guests(guest(2, SAVES, 0, 600));
    assertThat(rounds(9, 1, 1, 1)).isEmpty();
    assertThat(rounds(2, 1, 1, 1)).hasSize(1);
  }
}
