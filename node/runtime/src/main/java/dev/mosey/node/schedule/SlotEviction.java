package dev.mosey.node.schedule;

import dev.mosey.policy.host.GuestActivity;
import dev.mosey.policy.host.GuestView;
import dev.mosey.policy.lease.ClockReading;
import dev.mosey.policy.load.Loads;
import dev.mosey.policy.schedule.ClusterView;
import dev.mosey.policy.spread.Slots;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.load.LoadReport;
import java.util.Collection;
import java.util.List;
import java.util.stream.Stream;
import org.jspecify.annotations.NullMarked;

/** Finds the slots of {@code mosrun --spread} that this node ends in a balancing round. */
@NullMarked
final class SlotEviction {
  private SlotEviction() {}

  /**
   * Applies {@link Slots#selectToEnd} to this node.
   *
   * @param isOpen false if the node takes no guests, which ends all slots
   */
  static List<ProcessId> select(
      Collection<GuestView> guests, ClusterView cluster, boolean isOpen, ClockReading now) {
    List<Slots.Running> slots =
        guests.stream()
            .filter(guest ->
                guest.phase() == GuestActivity.RUNNING && guest.spec().options().isSpread())
            .map(
                guest -> new Slots.Running(guest.id(), now.epochMillis() - guest.arrivedAtMillis()))
            .toList();
    LoadReport own = slots.isEmpty() ? null : cluster.localReport(now.bootMillis());
    if (own == null || !isOpen) {
      return isOpen ? List.of() : slots.stream().map(Slots.Running::id).toList();
    }
    List<LoadReport> reports =
        Stream.concat(Stream.of(own), cluster.peerReports().stream())
            .filter(report -> cluster.isAllowed(report.host().node(), own.host().node()))
            .toList();
    double usedCores =
        guests.stream()
            .filter(guest -> guest.phase().usesSlot())
            .mapToDouble(guest -> Loads.demand(guest.spec().resources()))
            .sum();
    return Slots.selectToEnd(slots, (int) Math.ceil(usedCores - own.slots()), reports);
  }
}
