package dev.mosey.policy.home;

import static dev.mosey.policy.home.HomeMachineFixture.ended;
import static dev.mosey.policy.home.HomeMachineFixture.running;
import static dev.mosey.policy.home.HomeSamples.BETA;
import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.protocol.api.JobView.State;
import dev.mosey.protocol.event.BooksEvent.Run;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.FrozenBy;
import dev.mosey.protocol.wire.Report;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Test;

class TasksByStateTest {
  private final HomeMachineFixture home = new HomeMachineFixture();

  private Map<State, List<Run>> tasks(long number) {
    Job job = home.machine.books().job(number);
    Map<State, TaskRangeSet> tasks = home.machine.view().tasks(job, home.now());
    // The listed tasks must agree with the per-state counts.
    Map<State, Integer> sizes =
        tasks.entrySet().stream()
            .collect(Collectors.toMap(Map.Entry::getKey, entry -> entry.getValue().size()));
    assertThat(sizes).isEqualTo(home.machine.view().states(job, home.now()));
    return tasks.entrySet().stream()
        .collect(Collectors.toMap(Map.Entry::getKey, entry -> entry.getValue().runs()));
  }

  private static Report.Guest guest(long number, int index, Report.GuestState state) {
    return Report.Guest.of(new ProcessId(HomeSamples.HOME, number, index), 1, state);
  }

  /** Returns the state of a task that was frozen manually and has an image. */
  private static Report.GuestState packed() {
    return new Report.GuestState.Left(
        HomeSamples.image(7, BETA.node()), Report.OutputEnds.NONE, "frozen", false, FrozenBy.HAND);
  }

  @Test
  void eachTaskOfAnArrayIsInOneState() {
    long number = home.submit(HomeSamples.job().array("1-100").spec());
    assertThat(tasks(number)).isEqualTo(Map.of(State.WAITING, List.of(new Run(0, 99))));
    for (int position = 0; position < 5; position++) {
      home.place(number, BETA, position);
    }
    home.report(
        BETA,
        guest(number, 1, ended(0)),
        guest(number, 2, ended(0)),
        guest(number, 3, ended(1)),
        guest(number, 4, running()));
    assertThat(tasks(number))
        .isEqualTo(
            Map.of(
                State.DONE, List.of(new Run(0, 1)),
                State.FAILED, List.of(new Run(2, 2)),
                State.RUNNING, List.of(new Run(3, 3)),
                State.STARTING, List.of(new Run(4, 4)),
                State.WAITING, List.of(new Run(5, 99))));
    home.run(new BooksCommand.Freeze(number, List.of(Run.of(3))));
    home.report(BETA, guest(number, 4, packed()));
    assertThat(tasks(number))
        .containsEntry(State.FROZEN, List.of(new Run(3, 3)))
        .containsEntry(State.WAITING, List.of(new Run(5, 99)));
    home.run(new BooksCommand.Hold(number));
    assertThat(tasks(number)).containsEntry(State.HELD, List.of(new Run(5, 99)));
  }
}
