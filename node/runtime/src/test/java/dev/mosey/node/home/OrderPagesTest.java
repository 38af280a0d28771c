package dev.mosey.node.home;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.protocol.id.BooksId;
import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.JobOptions;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.SlurmSpec;
import dev.mosey.protocol.json.Json;
import dev.mosey.protocol.wire.Orders;
import dev.mosey.protocol.wire.Orders.Order;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicLong;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import net.jqwik.api.constraints.IntRange;
import org.junit.jupiter.api.Test;

class OrderPagesTest {
  private static final NodeName ALPHA = TestHome.ALPHA;
  private static final BooksId BOOKS = new BooksId(ALPHA, "store", 1, 2);
  private static final HostId BETA = new HostId(NodeName.of("beta"), 3);

  @Property(seed = "1", tries = 60)
  void pagesAreBoundedCompleteAndOrdered(
      @ForAll @IntRange(min = 0, max = 400) int startCount,
      @ForAll @IntRange(min = 1, max = 50) int jobCount,
      @ForAll @IntRange(min = 0, max = 9_000) int entryLength,
      @ForAll @IntRange(min = 0, max = 9_000) int commandLength) {
    List<Order> orders = new ArrayList<>();
    Map<Long, JobSpec> specs = new HashMap<>();
    for (int i = 0; i < startCount; i++) {
      long job = 1L + i % jobCount;
      specs.computeIfAbsent(job, number -> TestHome.spec("ü".repeat(commandLength)));
      orders.add(
          new Order.Start(
              new ProcessId(ALPHA, job, i), 1, null, 0, 10_000, "€".repeat(entryLength)));
      orders.add(new Order.Renew(new ProcessId(ALPHA, 1_000 + i, -1), 1, 10_000));
    }
    AtomicLong sequence = new AtomicLong(100);

    List<Orders> pages =
        OrderPages.split(
            new Orders(BOOKS, 7, BETA, 9, orders, specs), 60 * 1024, sequence::incrementAndGet);

    assertThat(pages.stream().flatMap(page -> page.orders().stream()).toList()).isEqualTo(orders);
    long lastSeq = 100;
    for (Orders page : pages) {
      assertThat(page.seq()).isEqualTo(++lastSeq);
      assertThat(page.answers()).isEqualTo(9);
      assertThat(page.to()).isEqualTo(BETA);
      assertThat(Json.bytes(page).length).isLessThan(64 * 1024);
      for (Order order : page.orders()) {
        if (order instanceof Order.Start start) {
          assertThat(page.specs()).containsKey(start.id().job());
        }
      }
    }
  }

  @Test
  void countsSlurmSettings() {
    SlurmSpec slurm =
        Json.MAPPER.convertValue(
            Map.of("comment", "€".repeat(SlurmSpec.TEXT_LENGTH_MAX)), SlurmSpec.class);
    assertPagesAreBounded(TestHome.spec("true").toBuilder().slurm(slurm).build());
  }

  @Test
  void countsOptions() {
    JobOptions options = new JobOptions(Map.of("stable", "/a".repeat(2_000)));
    assertPagesAreBounded(TestHome.spec("true").toBuilder().options(options).build());
  }

  private static void assertPagesAreBounded(JobSpec spec) {
    List<Order> orders = new ArrayList<>();
    Map<Long, JobSpec> specs = new HashMap<>();
    for (long job = 1; job <= 64; job++) {
      specs.put(job, spec);
      orders.add(new Order.Start(new ProcessId(ALPHA, job, -1), 1, null, 0, 10_000, null));
    }
    assertThat(OrderPages.split(new Orders(BOOKS, 7, BETA, 9, orders, specs), 60 * 1024, () -> 1))
        .map(page -> Json.bytes(page).length)
        .allMatch(bytes -> bytes < 64 * 1024);
  }
}
