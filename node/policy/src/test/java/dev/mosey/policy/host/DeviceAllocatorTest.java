package dev.mosey.policy.host;

import static dev.mosey.policy.home.JobFixtures.HOME;
import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.policy.home.JobFixtures;
import dev.mosey.policy.lease.ClockReading;
import dev.mosey.policy.lease.SafetyRules;
import dev.mosey.protocol.api.GpuView;
import dev.mosey.protocol.id.BooksId;
import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.Exit;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.Resources;
import dev.mosey.protocol.wire.Orders;
import dev.mosey.protocol.wire.Orders.Order;
import dev.mosey.protocol.wire.Report;
import dev.mosey.protocol.wire.Report.OutputEnds;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;

class DeviceAllocatorTest {
  private static final HostId BETA = JobFixtures.BETA;
  private static final BooksId BOOKS = new BooksId(HOME, "store", 1, 1);
  private static final Map<String, List<String>> FOUR_GPUS =
      Map.of("gpu", List.of("a", "b", "c", "d"));

  private final List<Guest> guests = new ArrayList<>();

  private static JobSpec spec(double gpus) {
    return JobFixtures.job().resources(Resources.of(Map.of("cores", 1.0, "gpu", gpus))).spec();
  }

  private List<String> allocate(double gpus) {
    Map<String, List<String>> allocation =
        DeviceAllocator.allocate(FOUR_GPUS, spec(gpus).resources(), guests, List.of());
    if (allocation == null) {
      return null;
    }
    ProcessId id = new ProcessId(HOME, guests.size() + 1, ProcessId.SINGLE);
    GuestBuilder builder =
        Guest.arriving(id, 1, 0).spec(spec(gpus)).bodyThere(true).devices(allocation);
    guests.add(builder.build());
    return allocation.get("gpu");
  }

  @Test
  void allocatesExclusiveDevicesUntilExhausted() {
    assertThat(allocate(0)).as("needs none").isNull();
    assertThat(allocate(1)).containsExactly("a");
    assertThat(allocate(2)).containsExactly("b", "c");
    assertThat(allocate(2)).isNull();
    assertThat(allocate(1)).containsExactly("d");
    guests.removeIf(guest -> guest.devices().get("gpu") != null && guest.id().job() == 3);
    assertThat(allocate(2)).containsExactly("b", "c");
  }

  @Test
  void fractionalRequestsShareDevice() {
    assertThat(allocate(0.5)).containsExactly("a");
    assertThat(allocate(1)).containsExactly("b");
    assertThat(allocate(0.3)).containsExactly("a");
    assertThat(allocate(0.3)).containsExactly("c");
    assertThat(allocate(0.2)).containsExactly("a");
    assertThat(allocate(0.7)).containsExactly("c");
    assertThat(allocate(1.5)).as("needs two whole devices").isNull();
  }

  @Test
  void neverOversubscribesDevice() {
    Random random = new Random(7);
    for (int step = 0; step < 2_000; step++) {
      if (!guests.isEmpty() && random.nextBoolean()) {
        guests.remove(random.nextInt(guests.size()));
      } else {
        allocate(random.nextInt(1, 25) / 8.0);
      }
      Map<String, Double> usageByDevice = new TreeMap<>();
      for (Guest guest : guests) {
        double sharePerDevice = Math.min(1, guest.spec().resources().get("gpu"));
        guest
            .devices()
            .getOrDefault("gpu", List.of())
            .forEach(id -> usageByDevice.merge(id, sharePerDevice, Double::sum));
      }
      assertThat(usageByDevice.values()).allMatch(amount -> amount < 1.001);
    }
  }

  @Test
  void reassignsDeviceOnlyAfterWorkloadExits() {
    HostMachine host =
        new HostMachine(BETA, HostPolicySettings.DEFAULTS, SafetyRules.SAFE, List.of(), List.of());
    ClockReading now = new ClockReading(1_001_000_000, 1_000_000);
    Capacity capacity =
        new Capacity(
            Resources.of(Map.of("cores", 4.0, "gpu", 1.0)), 4, Map.of("gpu", List.of("a")));
    host.handle(new HostInput.CapacityChanged(capacity, HostInput.Mode.OPEN), now);
    ProcessId first = new ProcessId(HOME, 1, ProcessId.SINGLE);
    ProcessId second = new ProcessId(HOME, 2, ProcessId.SINGLE);
    assertThat(start(host, now, 1, first)).containsExactly(Map.of("gpu", List.of("a")));
    host.handle(new HostInput.WorkloadStarted(first, 1, 5), now);
    ClockReading later = new ClockReading(1_001_020_000, 1_020_000);
    host.handle(new HostInput.Tick(), later);
    assertThat(host.guest(first, 1).phase()).isEqualTo(Guest.Phase.LEFT);
    // The lease has expired, but a process in uninterruptible I/O cannot be killed and still holds
    // the GPU.
    assertThat(start(host, later, 2, second)).isEmpty();
    Exit killExit = Exit.signal(9);
    List<HostEffect> effects =
        host.handle(
            new HostInput.WorkloadExited(first, 1, killExit, OutputEnds.NONE, 6, true), later);
    assertThat(assignedDevices(effects)).containsExactly(Map.of("gpu", List.of("a")));
  }

  private static List<Map<String, List<String>>> start(
      HostMachine host, ClockReading now, int seq, ProcessId id) {
    Report report =
        host.handle(new HostInput.ReportDue(HOME), now).stream()
            .filter(HostEffect.Send.class::isInstance)
            .map(effect -> (Report) ((HostEffect.Send) effect).message())
            .findFirst()
            .orElseThrow();
    List<Order> orders = new ArrayList<>();
    orders.add(new Order.Start(id, 1, null, 0, 10_000, null));
    Orders message = new Orders(BOOKS, seq, BETA, report.seq(), orders, Map.of(id.job(), spec(1)));
    return assignedDevices(host.handle(new HostInput.OrdersReceived(message), now));
  }

  private static List<Map<String, List<String>>> assignedDevices(List<HostEffect> effects) {
    return effects.stream()
        .filter(HostEffect.StartWorkload.class::isInstance)
        .map(effect -> ((HostEffect.StartWorkload) effect).devices())
        .toList();
  }

  private static HostInput sample(long usedMb, long outsideMb) {
    return new HostInput.GpusSampled(
        Map.of("a", new GpuReading(0, 0L, usedMb, 100L, outsideMb, usedMb - outsideMb)),
        Map.of(),
        0.5);
  }

  @Test
  void withholdsGpuOnlyForOtherPrograms() {
    HostMachine host =
        new HostMachine(BETA, HostPolicySettings.DEFAULTS, SafetyRules.SAFE, List.of(), List.of());
    ClockReading now = new ClockReading(1_001_000_000, 1_000_000);
    Resources totals = Resources.of(Map.of("cores", 4.0, "gpu", 2.0, "gpu:t4", 1.0));
    host.handle(
        new HostInput.CapacityChanged(
            new Capacity(totals, 4, Map.of("gpu", List.of("a", "b"), "gpu:t4", List.of("a"))),
            HostInput.Mode.OPEN),
        now);
    host.handle(new HostInput.GpuSampleAwaited(), now);
    assertThat(host.freeResources().get("gpu")).isZero();
    host.handle(sample(90, 0), now);
    assertThat(host.freeResources().get("gpu:t4")).isZero();
    assertThat(start(host, now, 1, new ProcessId(HOME, 1, ProcessId.SINGLE)))
        .containsExactly(Map.of("gpu", List.of("b")));
    host.handle(sample(20, 20), now);
    ProcessId id = new ProcessId(HOME, 2, ProcessId.SINGLE);
    assertThat(start(host, now, 2, id)).containsExactly(Map.of("gpu", List.of("a")));
    host.handle(sample(90, 60), now);
    assertThat(host.gpuUse().measured()).singleElement().matches(GpuView::occupied);
    assertThat(host.freeResources().get("gpu")).as("not subtracted twice").isZero();
    assertThat(host.gpuUse().withheld()).as("a task holds it").isZero();
    host.handle(
        new HostInput.WorkloadExited(id, 1, Exit.code(0), Report.OutputEnds.NONE, 1, true), now);
    host.handle(sample(90, 0), now);
    assertThat(host.freeResources().get("gpu")).as("may predate the exit").isOne();
    ProcessId next = new ProcessId(HOME, 3, ProcessId.SINGLE);
    start(host, now, 3, next);
    host.handle(
        new HostInput.GpusSampled(
            Map.of("a", new GpuReading(0, 0L, 90L, 100L, 0, 0)), Map.of(), 0.5),
        now);
    host.handle(
        new HostInput.WorkloadExited(next, 1, Exit.code(0), Report.OutputEnds.NONE, 1, true), now);
    assertThat(host.freeResources().get("gpu")).as("the memory's owner is unknown").isZero();
    assertThat(host.gpuUse().withheld()).isOne();
    host.handle(sample(0, 0), now);
    assertThat(host.freeResources().get("gpu")).isOne();
    host.handle(sample(90, 0), now);
    assertThat(host.freeResources().get("gpu")).isZero();
  }
}
