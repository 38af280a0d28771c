package dev.mosey.policy.host;

import static dev.mosey.policy.home.HomeSamples.HOME;
import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.policy.home.HomeSamples;
import dev.mosey.policy.lease.ClockReading;
import dev.mosey.policy.lease.SafetyRules;
import dev.mosey.protocol.id.BooksId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.Resources;
import dev.mosey.protocol.wire.Offer;
import dev.mosey.protocol.wire.OfferAnswer;
import dev.mosey.protocol.wire.Orders;
import dev.mosey.protocol.wire.Orders.Order;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

/** Tests a host's admission of jobs that request named resources and labels. */
class NamedResourcesTest {
  private static final ProcessId ID = new ProcessId(HOME, 1, ProcessId.SINGLE);
  private static final JobSpec SPEC =
      HomeSamples.job()
          .resources(Resources.of(Map.of("gpu", 1.0)).withLabels(List.of("ssd"), 1))
          .spec();

  private final HostMachine guests =
      new HostMachine(
          HomeSamples.BETA, GuestsSettings.USUAL, SafetyRules.SAFE, List.of(), List.of());
  private long seq;

  private List<HostEffect> handle(HostInput input) {
    return guests.handle(input, new ClockReading(1_000_000, 1_000));
  }

  private void has(double gpus, String... labels) {
    Resources all =
        Resources.of(Map.of("cores", 2.0, "gpu", gpus))
            .withLabels(List.of(labels), Resources.PLENTY);
    handle(new HostInput.CapacityChanged(new Capacity(all, 2), HostInput.Mode.OPEN));
  }

  private String declined() {
    NodeName gamma = HomeSamples.GAMMA.node();
    return handle(new HostInput.OfferIn(gamma, new Offer(ID, 1, 1, SPEC, 0), null)).stream()
        .filter(effect -> effect instanceof HostEffect.Send send && send.to().equals(gamma))
        .map(effect -> ((OfferAnswer) ((HostEffect.Send) effect).message()).declined())
        .findFirst()
        .orElse("");
  }

  /** Orders an immediate start, which ignores the load, and returns the resulting guest. */
  private Guest started(int incarnation) {
    Order start = new Order.Start(ID, incarnation, null, 0, 0, null, true);
    BooksId books = new BooksId(HOME, "store", 1, 1);
    handle(
        new HostInput.OrdersIn(
            new Orders(books, ++seq, HomeSamples.BETA, 0, List.of(start), Map.of(1L, SPEC))));
    return guests.guest(ID, incarnation);
  }

  @Test
  void whatThisNodeLacksIsNeitherTakenInNorStartedNotEvenNow() {
    has(1, "old");
    assertThat(declined()).isEqualTo("beta lacks the label ssd");
    has(0, "ssd");
    assertThat(declined()).isEqualTo("beta lacks gpu");
    assertThat(started(1).phase()).isEqualTo(Guest.Phase.REFUSED);
    assertThat(started(1).why().text()).isEqualTo("beta lacks gpu");
    has(1, "ssd");
    assertThat(started(2).phase()).isEqualTo(Guest.Phase.STARTING);
  }
}
