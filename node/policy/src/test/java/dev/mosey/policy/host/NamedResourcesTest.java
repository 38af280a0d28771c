package dev.mosey.policy.host;

import static dev.mosey.policy.home.JobFixtures.HOME;
import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.policy.home.JobFixtures;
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
      JobFixtures.job()
          .resources(Resources.of(Map.of("gpu", 1.0)).withLabels(List.of("ssd"), 1))
          .spec();

  private final HostMachine host =
      new HostMachine(
          JobFixtures.BETA, HostPolicySettings.DEFAULTS, SafetyRules.SAFE, List.of(), List.of());
  private long seq;

  private List<HostEffect> handle(HostInput input) {
    return host.handle(input, new ClockReading(1_000_000, 1_000));
  }

  private void setResources(double gpus, String... labels) {
    Resources resources =
        Resources.of(Map.of("cores", 2.0, "gpu", gpus))
            .withLabels(List.of(labels), Resources.PLENTY);
    handle(new HostInput.CapacityChanged(new Capacity(resources, 2), HostInput.Mode.OPEN));
  }

  private String declineReason() {
    NodeName gamma = JobFixtures.GAMMA.node();
    return handle(new HostInput.OfferReceived(gamma, new Offer(ID, 1, 1, SPEC, 0), null)).stream()
        .filter(effect -> effect instanceof HostEffect.Send send && send.to().equals(gamma))
        .map(effect -> ((OfferAnswer) ((HostEffect.Send) effect).message()).declined())
        .findFirst()
        .orElse("");
  }

  /** Orders an immediate start, which ignores the load, and returns the resulting guest. */
  private Guest startImmediately(int incarnation) {
    Order start = new Order.Start(ID, incarnation, null, 0, 0, null, true);
    BooksId books = new BooksId(HOME, "store", 1, 1);
    handle(
        new HostInput.OrdersReceived(
            new Orders(books, ++seq, JobFixtures.BETA, 0, List.of(start), Map.of(1L, SPEC))));
    return host.guest(ID, incarnation);
  }

  @Test
  void refusesOfferAndImmediateStartWhenResourceIsMissing() {
    setResources(1, "old");
    assertThat(declineReason()).isEqualTo("beta lacks the label ssd");
    setResources(0, "ssd");
    assertThat(declineReason()).isEqualTo("beta lacks gpu");
    assertThat(startImmediately(1).phase()).isEqualTo(Guest.Phase.REFUSED);
    assertThat(startImmediately(1).why().text()).isEqualTo("beta lacks gpu");
    setResources(1, "ssd");
    assertThat(startImmediately(2).phase()).isEqualTo(Guest.Phase.STARTING);
  }
}
