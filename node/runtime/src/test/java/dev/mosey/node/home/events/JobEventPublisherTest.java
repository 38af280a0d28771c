package dev.mosey.node.home.events;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.node.home.TestHome;
import dev.mosey.policy.home.books.Books;
import dev.mosey.policy.home.books.BooksLimits;
import dev.mosey.protocol.api.EventView;
import dev.mosey.protocol.event.BooksEvent;
import dev.mosey.protocol.job.ArraySpec;
import dev.mosey.protocol.job.JobSpec;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class JobEventPublisherTest {
  @Test
  void reportsOnlyTheCountOfManyScatteredIndices() {
    String indices =
        IntStream.range(2, 100)
            .mapToObj(i -> Integer.toString(i * i))
            .collect(Collectors.joining(","));
    JobSpec spec = TestHome.spec("true").toBuilder().array(ArraySpec.parse(indices)).build();
    Books books = new Books(TestHome.ALPHA, BooksLimits.DEFAULTS);
    books.apply(new BooksEvent.Submitted(1, spec, null, false, 1));
    JobEventPublisher publisher = new JobEventPublisher(books);
    for (int last : List.of(1, 50)) {
      publisher.beforeEvent(
          new BooksEvent.CancelAsked(1, List.of(new BooksEvent.Run(0, last)), "ann", 2));
    }
    List<EventView> events = publisher.drainEvents();
    assertThat(events).map(EventView::count).containsExactly(2, 51);
    assertThat(events).map(EventView::tasks).containsExactly("4,9", null);
  }
}
