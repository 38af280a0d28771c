package dev.mosey.node.schedule;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.node.host.ProcessHost;
import dev.mosey.node.load.GuestSamples;
import dev.mosey.policy.host.GuestActivity;
import dev.mosey.policy.host.GuestView;
import dev.mosey.policy.host.HostInput.Mode;
import dev.mosey.policy.owner.PowerEvent;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.MoveMode;
import dev.mosey.protocol.job.Resources;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests a node whose machine is about to sleep or shut down. */
class SchedulerPowerTest {
  @TempDir Path directory;
  private final CompletableFuture<Void> done = new CompletableFuture<>();
  private SchedulerFixture fixture;

  @BeforeEach
  void start() {
    fixture = new SchedulerFixture(directory).start().withMembers(0, 0, 0);
  }

  @AfterEach
  void stop() {
    fixture.close();
  }

  private static GuestView guest(String id, MoveMode mode, GuestActivity phase) {
    return new GuestView(
        ProcessId.parse(id),
        1,
        GuestSamples.spec(mode, Resources.NONE),
        phase,
        SchedulerFixture.WALL_START_MILLIS,
        GuestSamples.using(0),
        1 << 20,
        1 << 16);
  }

  private void publish(GuestView... guests) {
    fixture.publishGuests(GuestSamples.of(List.of(guests), 5));
    fixture.advanceTime(200);
  }

  private void prepare(PowerEvent event, GuestView... guests) {
    fixture.scheduler.tell(new Scheduler.PreparePowerDown(event, Duration.ofSeconds(5), done));
    publish(guests);
  }

  private List<String> requests() {
    List<String> requests = new ArrayList<>();
    for (ProcessHost.Command command : fixture.drainHostCommands()) {
      if (command instanceof ProcessHost.Freeze freeze) {
        requests.add("freeze " + freeze.id());
      } else if (command instanceof ProcessHost.MoveOut move) {
        requests.add("migrate " + move.id());
      }
    }
    return requests;
  }

  private Set<ProcessId> unsaved() {
    return fixture.read(SchedulerView::unsavedAtLastSleep).keySet();
  }

  @Test
  void savesGuestsButLetsOwnTasksSleep() {
    prepare(
        PowerEvent.SLEEP,
        guest("alpha.1", MoveMode.CHECKPOINT, GuestActivity.RUNNING),
        guest("beta.1", MoveMode.CHECKPOINT, GuestActivity.SUSPENDED),
        guest("beta.2", MoveMode.RESTART, GuestActivity.RUNNING),
        guest("beta.3", MoveMode.NEVER, GuestActivity.RUNNING),
        guest("beta.4", MoveMode.CHECKPOINT, GuestActivity.OFFERED));
    assertThat(requests()).containsExactly("freeze beta.1", "migrate beta.2", "freeze beta.4");
  }

  @Test
  void savesOwnTasksBeforeShutdownAndGivesUpAfterThreeFailures() {
    prepare(PowerEvent.SHUTDOWN, guest("alpha.1", MoveMode.CHECKPOINT, GuestActivity.RUNNING));
    fixture.advanceTime(3_800);
    assertThat(requests()).hasSize(3).containsOnly("freeze alpha.1");
    assertThat(done).isDone();
  }

  @Test
  void waitsUntilHomeHasCheckpointAndReportsTheRest() {
    GuestView pinned = guest("beta.2", MoveMode.NEVER, GuestActivity.RUNNING);
    prepare(PowerEvent.SLEEP, guest("beta.1", MoveMode.CHECKPOINT, GuestActivity.LEFT), pinned);
    assertThat(done).isNotDone();
    publish(pinned);
    assertThat(done).isDone();
    assertThat(unsaved()).containsExactly(pinned.id());
  }

  @Test
  void doesNotWaitForUnreachableHome() {
    prepare(PowerEvent.SLEEP, guest("laptop.1", MoveMode.CHECKPOINT, GuestActivity.LEFT));
    assertThat(done).isDone();
    assertThat(unsaved()).hasSize(1);
  }

  @Test
  void stopsWaitingAtTimeLimit() {
    prepare(PowerEvent.SLEEP, guest("beta.1", MoveMode.CHECKPOINT, GuestActivity.MOVING));
    fixture.advanceTime(4_500);
    assertThat(done).isNotDone();
    fixture.advanceTime(600);
    assertThat(done).isDone();
    assertThat(unsaved()).hasSize(1);
  }

  @Test
  void staysClosedUntilResumedAndThenRestoresOperatorsMode() {
    fixture.drainModes();
    prepare(PowerEvent.SLEEP);
    fixture.scheduler.tell(
        new Scheduler.SetMode(
            Mode.ISOLATED, null, null, null, fixture.testKit.system().ignoreRef()));
    assertThat(fixture.drainModes()).containsOnly(Mode.DRAINING);
    fixture.scheduler.tell(new Scheduler.PowerResumed());
    assertThat(fixture.drainModes()).containsExactly(Mode.ISOLATED);
  }
}
