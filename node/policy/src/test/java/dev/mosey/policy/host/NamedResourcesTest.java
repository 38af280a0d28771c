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

  private Guest start(long job, Resources request, boolean now) {
    ProcessId id = new ProcessId(HOME, job, ProcessId.SINGLE);
    handle(
        new HostInput.OrdersReceived(
            new Orders(
                new BooksId(HOME, "store", 1, 1),
                ++seq,
                JobFixtures.BETA,
                0,
                List.of(new Order.Start(id, 1, null, 0, 0, null, now)),
                Map.of(job, JobFixtures.job().resources(request).spec()))));
    return host.guest(id, 1);
  }

  private void openWithMixedGpus() {
    Resources total =
        Resources.of(
            Map.of(
                "cores",
                4.0,
                Resources.NODE_CORES,
                4.0,
                Resources.EXCLUSIVE,
                1.0,
                "gpu",
                2.0,
                "gpu:t4",
                1.0,
                "gpu:a100",
                1.0));
    Map<String, List<String>> devices =
        Map.of("gpu", List.of("0", "1"), "gpu:t4", List.of("0"), "gpu:a100", List.of("1"));
    handle(new HostInput.CapacityChanged(new Capacity(total, 4, devices), HostInput.Mode.OPEN));
  }

  @Test
  void exclusiveGuestGetsAllCoresAndNoNeighbour() {
    openWithMixedGpus();
    assertThat(
            start(1, Resources.of(1, 0).with(Resources.EXCLUSIVE, 1), false)
                .spec()
                .resources()
                .cores())
        .isEqualTo(4);
    assertThat(start(2, Resources.NONE, false).phase()).isEqualTo(Guest.Phase.REFUSED);
  }

  @Test
  void refusesEvenForcedExclusiveStartNextToAnotherGuest() {
    openWithMixedGpus();
    start(1, Resources.NONE, false);
    assertThat(start(2, Resources.of(1, 0).with(Resources.EXCLUSIVE, 1), true).phase())
        .isEqualTo(Guest.Phase.REFUSED);
  }

  @Test
  void assignsGpuOfRequestedTypeAndCountsUntypedUse() {
    openWithMixedGpus();
    assertThat(start(1, Resources.of(Map.of("gpu", 1.0, "gpu:a100", 1.0)), false).devices())
        .isEqualTo(Map.of("gpu", List.of("1")));
    start(2, Resources.of(Map.of("gpu", 0.5)), false);
    assertThat(host.freeResources().get("gpu:t4")).isEqualTo(0.5);
    assertThat(host.freeResources().get("gpu:a100")).isZero();
  }
}
