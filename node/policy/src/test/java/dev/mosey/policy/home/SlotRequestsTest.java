package dev.mosey.policy.home;

import static dev.mosey.policy.home.JobFixtures.BETA;
import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.policy.home.books.Job;
import dev.mosey.policy.home.message.BooksCommand;
import dev.mosey.policy.home.message.BooksReply;
import dev.mosey.protocol.event.BooksEvent.Outcome;
import dev.mosey.protocol.job.JobOptions;
import dev.mosey.protocol.job.OptionKey;
import dev.mosey.protocol.job.Resources;
import java.util.List;
import org.junit.jupiter.api.Test;

class SlotRequestsTest {
  private final HomeMachineFixture home = new HomeMachineFixture();
  private final long number =
      home.submit(
          JobFixtures.job().array("1-2").resources(Resources.of(0, 256)).spec().toBuilder()
              .options(JobOptions.NONE.with(OptionKey.SPREAD_SLOTS, true))
              .build());

  private BooksReply request(int count, double memoryMb) {
    return home.run(new BooksCommand.SetSlots(number, count, memoryMb, List.of()));
  }

  private Job job() {
    return home.machine().books().job(number);
  }

  @Test
  void newSlotsGetMoreMemoryWhileRunningOnesKeepTheirs() {
    home.place(number, BETA, 0);
    request(4, 512);

    assertThat(job().waiting().size()).isEqualTo(3);
    assertThat(job().specOf(0).resources().memoryMb()).isEqualTo(256);
    assertThat(job().specOf(3).resources().memoryMb()).isEqualTo(512);
  }

  @Test
  void repeatedRequestWritesNothing() {
    request(3, 256);

    assertThat(home.runForEvents(new BooksCommand.SetSlots(number, 3, 256, List.of()))).isEmpty();
  }

  @Test
  void withdrawnSlotsCountAsDoneAndRunningOnesStay() {
    home.place(number, BETA, 0);
    request(0, 256);

    assertThat(job().placedCount()).isEqualTo(1);
    assertThat(job().exitOf(1).outcome()).isEqualTo(Outcome.DONE);
  }

  @Test
  void finishedJobGetsNewSlotsThatSurviveARestart() {
    request(0, 256);
    assertThat(job().isEnded()).isTrue();

    request(1, 256);
    home.restart();
    home.place(number, BETA, 2);

    assertThat(job().size()).isEqualTo(3);
    assertThat(home.task(number, 2).isPlaced()).isTrue();
    assertThat(home.machine().books().liveTasks()).isEqualTo(1);
    assertThat(home.machine().books().liveJobs()).isEqualTo(1);
  }

  @Test
  void otherArraysCannotBeExtended() {
    long other = home.submit(JobFixtures.job().array("1-2").spec());

    assertThat(home.run(new BooksCommand.SetSlots(other, 3, 256, List.of())))
        .isInstanceOf(BooksReply.Refused.class);
  }
}
