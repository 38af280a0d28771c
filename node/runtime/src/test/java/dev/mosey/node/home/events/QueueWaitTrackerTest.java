package dev.mosey.node.home.events;

import static dev.mosey.node.home.TestHome.ALPHA;
import static dev.mosey.node.home.TestHome.spec;
import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.node.home.SpecVariants;
import dev.mosey.policy.home.books.Books;
import dev.mosey.policy.home.books.BooksLimits;
import dev.mosey.protocol.event.BooksEvent;
import dev.mosey.protocol.event.BooksEvent.Proof;
import dev.mosey.protocol.event.BooksEvent.Run;
import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.JobId;
import dev.mosey.protocol.job.After;
import dev.mosey.protocol.job.ArraySpec;
import dev.mosey.protocol.job.JobSpec;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

class QueueWaitTrackerTest {
  private static final JobSpec ARRAY = spec(new ArraySpec(0, 3, 1, 0), "true");

  private final Books books = new Books(ALPHA, BooksLimits.DEFAULTS);
  private long nowMillis = 1_000;
  private final QueueWaitTracker tracker = new QueueWaitTracker(books, () -> nowMillis);

  @BeforeEach
  void attachTracker() {
    books.setEventListener(tracker::beforeEvent);
  }

  private double[] place(int from, int to, long atMillis) {
    HostId host = new HostId(ALPHA, 1);
    books.apply(new BooksEvent.Placed(1, List.of(new Run(from, to)), host, 1, atMillis));
    return tracker.drainWaits().toArray();
  }

  @Test
  void measuresWaitFromSubmission() {
    books.apply(new BooksEvent.Submitted(1, ARRAY, null, false, 2_000));

    assertThat(place(0, 1, 2_500)).containsExactly(0.5, 0.5);
    assertThat(place(2, 2, 9_000)).containsExactly(7);
  }

  @Test
  void excludesTimeOnHold() {
    books.apply(new BooksEvent.Submitted(1, ARRAY, null, true, 2_000));
    books.apply(new BooksEvent.Released(1, 60_000));

    assertThat(place(3, 3, 61_000)).containsExactly(1);
  }

  @Test
  void measuresWaitFromWhenTaskDependencyWasMet() {
    After dependency = new After(After.Kind.EACH, new JobId(ALPHA, 9));
    books.apply(
        new BooksEvent.Submitted(
            1, SpecVariants.withDependency(ARRAY, dependency), null, false, 2_000));
    nowMillis = 10_000;
    books.apply(new BooksEvent.DependencyMet(1, 0, List.of(new Run(1, 2))));
    nowMillis = 15_000;
    books.apply(new BooksEvent.DependencyMet(1, 0, List.of(Run.of(0), Run.of(3))));

    assertThat(place(0, 3, 16_000)).containsExactly(1, 6, 6, 1);
  }

  @Test
  void measuresRequeuedTaskFromEndOfRetryDelay() {
    books.apply(new BooksEvent.Submitted(1, ARRAY, null, false, 2_000));
    place(0, 1, 2_000);
    books.apply(new BooksEvent.Requeued(1, 0, 1, Proof.HOST_WORD, null, "x", false, 5_000, 0, 0));
    books.apply(
        new BooksEvent.Requeued(1, 1, 1, Proof.HOST_WORD, null, "x", true, 5_000, 0, 8_000));

    assertThat(place(0, 1, 9_000)).containsExactly(4, 1);
  }

  @Test
  void measuresRecoveredJobFromRestart() {
    books.apply(new BooksEvent.Submitted(1, ARRAY, null, false, 1));

    assertThat(place(0, 0, 3_000)).containsExactly(2);
  }
}
