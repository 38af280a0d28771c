package dev.mosey.policy.schedule;

import dev.mosey.policy.gossip.ClusterUsage;
import dev.mosey.policy.host.GuestActivity;
import dev.mosey.policy.host.GuestView;
import dev.mosey.policy.host.Guests;
import dev.mosey.policy.lease.ClockReading;
import dev.mosey.policy.place.BackfillReservation;
import dev.mosey.policy.place.FreeCapacity;
import dev.mosey.policy.place.HomeFairShare;
import dev.mosey.policy.place.HomeFairShare.Allocation;
import dev.mosey.policy.place.HomeFairShare.Claim;
import dev.mosey.policy.place.HomeFairShare.Share;
import dev.mosey.policy.place.OfferRecipients;
import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.Resources;
import dev.mosey.protocol.load.LoadReport;
import dev.mosey.protocol.wire.Invitation;
import dev.mosey.protocol.wire.NextJob;
import dev.mosey.protocol.wire.RoomWish;
import dev.mosey.protocol.wire.WireMessage;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/** Creates the capacity offers that this node's host sends to homes. */
final class ResourceOffers {
  private final HostId self;
  private final PlacementSettings settings;
  private final BackfillReservation backfill;
  private final HomeFairShare fairShare;
  private Guests guests = new Guests(List.of(), Resources.NONE, 0, 0, Map.of());
  private boolean hasHostReported;
  private @Nullable NextJob localNextJob;
  private long localPendingTasks;
  private boolean holdsCapacity;
  private @Nullable RoomWish publishedReservation;
  private boolean resendAll;
  private final Map<NodeName, Invitation> lastOffers = new HashMap<>();
  private Set<NodeName> recipients = Set.of();
  private long seq;
  private long sentCount;

  ResourceOffers(HostId self, PlacementSettings settings) {
    this.self = self;
    this.settings = settings;
    this.backfill = new BackfillReservation(settings.invitationAgeMax().toMillis());
    this.fairShare = new HomeFairShare(self.node(), backfill);
  }

  void setGuests(Guests newGuests) {
    guests = newGuests;
    hasHostReported = true;
  }

  /**
   * Sets a home's reservation request, or withdraws it if null. Returns true if the reserved job
   * changed.
   */
  boolean setReservationRequest(NodeName home, @Nullable RoomWish request, ClockReading now) {
    return backfill.setRequest(home, request, now.bootMillis());
  }

  /** Sets the local home's next job (null if none) and its number of pending tasks. */
  void setLocalQueue(@Nullable NextJob nextJob, long pendingTasks) {
    localNextJob = nextJob;
    localPendingTasks = pendingTasks;
  }

  /** True if capacity is held for the home that is next in fair-share order. */
  boolean isHoldingCapacity() {
    return holdsCapacity;
  }

  private Allocation allocate(
      List<LoadReport> peerReports, ClusterUsage usage, int admissionLimit, ClockReading now) {
    List<Claim> claims = new ArrayList<>();
    if (localNextJob != null) {
      claims.add(
          new Claim(self.node(), localNextJob, localPendingTasks, acceptedCount(self.node())));
    }
    for (LoadReport report : peerReports) {
      NodeName home = report.host().node();
      NextJob nextJob = usage.nextJob(report);
      if (nextJob != null) {
        claims.add(new Claim(home, nextJob, report.waiting(), acceptedCount(home)));
      }
    }
    FreeCapacity capacity =
        new FreeCapacity(
            offeredSlots(admissionLimit), guests.free(), prefetchSlots(admissionLimit));
    Allocation allocation =
        admissionLimit > 0
            ? fairShare.allocate(capacity, () -> runningTasks(now), claims, usage, now.bootMillis())
            : Allocation.CLOSED;
    holdsCapacity = allocation.holdsCapacity();
    return allocation;
  }

  private static List<LoadReport> admittedPeers(
      ClusterView cluster, Predicate<NodeName> isAdmitted) {
    return cluster.peerReports().stream()
        .filter(report -> isAdmitted.test(report.host().node()))
        .toList();
  }

  private long acceptedCount(NodeName home) {
    return guests.placedByHome().getOrDefault(home, 0L);
  }

  private List<BackfillReservation.RunningTask> runningTasks(ClockReading now) {
    return guests.guests().stream()
        .filter(guest -> guest.phase().usesSlot())
        .map(guest ->
            BackfillReservation.RunningTask.of(
                guest.spec(), arrivalMillis(guest, now), now.epochMillis()))
        .toList();
  }

  private static long arrivalMillis(GuestView guest, ClockReading now) {
    return guest.phase() == GuestActivity.ARRIVING ? now.epochMillis() : guest.arrivedAtMillis();
  }

  /** Sends the active reservation to the host if it has changed. */
  void publishReservation(Consumer<@Nullable RoomWish> host, ClockReading now) {
    RoomWish reservation =
        backfill
            .activeRequest(now.bootMillis())
            .map(request -> new RoomWish(request.job(), request.request(), request.priority(), 0))
            .orElse(null);
    if (!Objects.equals(reservation, publishedReservation)) {
      publishedReservation = reservation;
      host.accept(reservation);
    }
  }

  /** Makes the next round resend all offers, even unchanged ones. */
  void requestResend() {
    resendAll = true;
  }

  long sentCount() {
    return sentCount;
  }

  /**
   * Responds to a home's probe. Does nothing until this node's guests and load are known.
   *
   * @param admissionLimit as for {@link #nextOffers}
   */
  void respondToProbe(
      NodeName home,
      ClusterView cluster,
      int admissionLimit,
      Predicate<NodeName> isAdmitted,
      ClockReading now,
      BiConsumer<NodeName, WireMessage> sender) {
    LoadReport localReport = cluster.localReport(now.bootMillis());
    if (!hasHostReported || localReport == null) {
      return;
    }
    Allocation allocation =
        isAdmitted.test(home)
            ? allocate(admittedPeers(cluster, isAdmitted), cluster.usage(), admissionLimit, now)
            : Allocation.CLOSED;
    Invitation response = createInvitation(home, allocation.shareOf(home), localReport);
    lastOffers.computeIfPresent(home, (name, lastOffer) -> response);
    sender.accept(home, response);
  }

  private Invitation createInvitation(NodeName home, Share share, @Nullable LoadReport load) {
    sentCount++;
    return new Invitation(
        self,
        ++seq,
        acceptedCount(home),
        share.free(),
        share.slots(),
        share.prefetchSlots(),
        load,
        share.reservation());
  }

  private int offeredSlots(int admissionLimit) {
    return guests.diskFull() ? 0 : Math.min(admissionLimit, guests.freeSlots());
  }

  /** Prefetching is disabled while an admission limit applies or the disk is full. */
  private int prefetchSlots(int admissionLimit) {
    return admissionLimit == Integer.MAX_VALUE && !guests.diskFull() ? guests.prefetchSlots() : 0;
  }

  /**
   * Returns the offers to send now, by home; empty until the host has reported its free capacity.
   * An idle home whose last offer is still adequate gets none, unless {@link #requestResend} was
   * called.
   *
   * @param admissionLimit the maximum number of tasks to offer regardless of free capacity; {@link
   *     Integer#MAX_VALUE} for no limit
   * @param isAdmitted selects the homes that may receive offers
   */
  Map<NodeName, Invitation> nextOffers(
      ClusterView cluster,
      int admissionLimit,
      Predicate<NodeName> isAdmitted,
      ClockReading now,
      RandomGenerator random) {
    if (!hasHostReported) {
      return Map.of();
    }
    List<LoadReport> peerReports = admittedPeers(cluster, isAdmitted);
    Allocation allocation = allocate(peerReports, cluster.usage(), admissionLimit, now);
    List<NodeName> names = peerReports.stream().map(report -> report.host().node()).toList();
    Map<NodeName, Share> shares =
        OfferRecipients.choose(
            self.node(), allocation, names, recipients, settings.offerRecipientsMax(), random);
    Map<NodeName, Invitation> invitations = new LinkedHashMap<>();
    Set<NodeName> newRecipients = new TreeSet<>();
    shares.forEach((home, share) -> {
      boolean isLocal = home.equals(self.node());
      if (resendAll
          || isLocal
          || needsUpdate(home, share, allocation.sharesByHome().containsKey(home))) {
        invitations.put(home, createInvitation(home, share, /* load= */ null));
      }
      if (!share.isEmpty() && !isLocal) {
        newRecipients.add(home);
      }
    });
    recipients = newRecipients;
    lastOffers.putAll(invitations);
    lastOffers.keySet().retainAll(shares.keySet());
    resendAll = false;
    return invitations;
  }

  /**
   * True if the home needs a new offer. An idle home only needs to know whether any capacity is
   * free.
   */
  private boolean needsUpdate(NodeName home, Share share, boolean hasPendingWork) {
    Invitation lastOffer = lastOffers.get(home);
    return lastOffer == null
        || lastOffer.placed() != acceptedCount(home)
        || share.reservation() != null
        || lastOffer.kept() != null
        || share.isEmpty() != (lastOffer.slots() + lastOffer.ahead() == 0)
        || hasPendingWork && !share.isEmpty();
  }
}
