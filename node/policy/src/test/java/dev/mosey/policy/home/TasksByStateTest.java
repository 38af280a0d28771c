package dev.mosey.policy.home;

import static dev.mosey.policy.home.HomeMachineFixture.exited;
import static dev.mosey.policy.home.HomeMachineFixture.running;
import static dev.mosey.policy.home.JobFixtures.BETA;
import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.policy.home.books.Job;
import dev.mosey.policy.home.books.TaskRangeSet;
import dev.mosey.policy.home.message.BooksCommand;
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

  private Map<State, List<Run>> tasksByState(long jobNumber) {
    Job job = home.machine().books().job(jobNumber);
    Map<State, TaskRangeSet> tasks = home.machine().view().tasksByState(job, home.now());
    // The listed tasks must agree with the per-state counts.
    Map<State, Integer> sizes =
        tasks.entrySet().stream()
            .collect(Collectors.toMap(Map.Entry::getKey, entry -> entry.getValue().size()));
    assertThat(sizes).isEqualTo(home.machine().view().countByState(job, home.now()));
    return tasks.entrySet().stream()
        .collect(Collectors.toMap(Map.Entry::getKey, entry -> entry.getValue().ranges()));
  }

  private static Report.Guest guest(long jobNumber, int index, Report.GuestState state) {
    return Report.Guest.of(new ProcessId(JobFixtures.HOME, jobNumber, index), 1, state);
  }

  /** Returns the state of a task that was frozen manually and has an image. */
  private static Report.GuestState frozenState() {
    return new Report.GuestState.Left(
        JobFixtures.image(7, BETA.node()), Report.OutputEnds.NONE, "frozen", false, FrozenBy.HAND);
  }

  @Test
  void listsEachArrayTaskInExactlyOneState() {
    long jobNumber = home.submit(JobFixtures.job().array("1-100").spec());
    assertThat(tasksByState(jobNumber)).isEqualTo(Map.of(State.WAITING, List.of(new Run(0, 99))));
    for (int position = 0; position < 5; position++) {
      home.place(jobNumber, BETA, position);
    }
    home.report(
        BETA,
        guest(jobNumber, 1, exited(0)),
        guest(jobNumber, 2, exited(0)),
        guest(jobNumber, 3, exited(1)),
        guest(jobNumber, 4, running()));
    assertThat(tasksByState(jobNumber))
        .isEqualTo(
            Map.of(
                State.DONE, List.of(new Run(0, 1)),
                State.FAILED, List.of(new Run(2, 2)),
                State.RUNNING, List.of(new Run(3, 3)),
                State.STARTING, List.of(new Run(4, 4)),
                State.WAITING, List.of(new Run(5, 99))));
    home.run(new BooksCommand.Freeze(jobNumber, List.of(Run.of(3))));
    home.report(BETA, guest(jobNumber, 4, frozenState()));
    assertThat(tasksByState(jobNumber))
        .containsEntry(State.FROZEN, List.of(new Run(3, 3)))
        .containsEntry(State.WAITING, List.of(new Run(5, 99)));
    home.run(new BooksCommand.Hold(jobNumber));
    assertThat(tasksByState(jobNumber)).containsEntry(State.HELD, List.of(new Run(5, 99)));
  }
}
