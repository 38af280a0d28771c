package dev.mosey.node.schedule;

import dev.mosey.node.cluster.Transport;
import dev.mosey.node.host.ProcessHost;
import dev.mosey.node.host.ProcessHost.GuestView;
import dev.mosey.node.host.ProcessHost.Guests;
import dev.mosey.node.host.ProcessHost.Phase;
import dev.mosey.policy.gossip.ClusterUsage;
import dev.mosey.policy.place.BackfillReservation;
import dev.mosey.policy.place.FreeCapacity;
import dev.mosey.policy.place.HomeFairShare;
import dev.mosey.policy.place.HomeFairShare.Claim;
import dev.mosey.policy.place.HomeFairShare.Division;
import dev.mosey.policy.place.HomeFairShare.Share;
import dev.mosey.policy.place.OfferRecipients;
import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.load.LoadReport;
import dev.mosey.protocol.wire.Invitation;
import dev.mosey.protocol.wire.NextJob;
import dev.mosey.protocol.wire.RoomWish;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.random.RandomGenerator;

/** Creates the capacity offers that this node's host sends to homes. */
final class ResourceOffers {
  private final HostId self;
  private final ScheduleSettings settings;
  private final BackfillReservation keeping;
  private final HomeFairShare turns;
  private Guests guests;
  private NextJob nextHere;
  private long waitingHere;
  private boolean held;
  private RoomWish kept;
  private boolean repeat;
  private final Map<NodeName, Invitation> told = new HashMap<>();
  private Set<NodeName> invited = Set.of();
  private long seq;
  private long sent;

  ResourceOffers(HostId self, ScheduleSettings settings) {
    this.self = self;
    this.settings = settings;
    this.keeping = new BackfillReservation(settings.invitationAgeMax().toMillis());
    this.turns = new HomeFairShare(self.node(), keeping);
  }

  void guests(Guests changed) {
    guests = changed;
  }

  /**
   * Sets a home's reservation request, or withdraws it if null. Returns true if the reserved job
   * changed.
   */
  boolean wish(NodeName home, RoomWish wish, SchedulerTime now) {
    return keeping.wish(home, wish, now.boot());
  }

  /** Sets the local home's next job (null if none) and its number of pending tasks. */
  void queue(NextJob next, long waiting) {
    nextHere = next;
    waitingHere = waiting;
  }

  /** True if capacity is held for the home that is next in fair-share order. */
  boolean isHeld() {
    return held;
  }

  private Division divide(List<LoadReport> others, ClusterUsage use, int room, SchedulerTime now) {
    List<Claim> claims = new ArrayList<>();
    if (nextHere != null) {
      claims.add(new Claim(self.node(), nextHere, waitingHere, placed(self.node())));
    }
    for (LoadReport report : others) {
      NodeName home = report.host().node();
      NextJob next = use.next(report);
      if (next != null) {
        claims.add(new Claim(home, next, report.waiting(), placed(home)));
      }
    }
    FreeCapacity free = new FreeCapacity(slots(room), guests.free(), ahead(room));
    Division division =
        room > 0
            ? turns.divide(free, () -> running(now), claims, use, now.boot())
            : Division.CLOSED;
    held = division.held();
    return division;
  }

  private static List<LoadReport> admitted(ClusterView picture, Predicate<NodeName> admits) {
    return picture.others().stream().filter(report -> admits.test(report.host().node())).toList();
  }

  private long placed(NodeName home) {
    return guests.placedByHome().getOrDefault(home, 0L);
  }

  private List<BackfillReservation.Running> running(SchedulerTime now) {
    return guests.guests().stream()
        .filter(guest -> guest.phase() != Phase.LEFT)
        .map(guest -> BackfillReservation.Running.of(guest.spec(), cameAt(guest, now), now.wall()))
        .toList();
  }

  private static long cameAt(GuestView guest, SchedulerTime now) {
    return guest.phase() == Phase.ARRIVING ? now.wall() : guest.arrivedAtMillis();
  }

  /** Sends the active reservation to the host if it has changed. */
  void tell(Consumer<ProcessHost.Command> host, SchedulerTime now) {
    RoomWish first =
        keeping
            .first(now.boot())
            .map(wish -> new RoomWish(wish.job(), wish.request(), wish.priority(), 0))
            .orElse(null);
    if (!Objects.equals(first, kept)) {
      kept = first;
      host.accept(new ProcessHost.KeepRoom(first));
    }
  }

  /** Makes the next round resend all offers, even unchanged ones. */
  void repeat() {
    repeat = true;
  }

  long sent() {
    return sent;
  }

  /**
   * Responds to a home's probe. Does nothing until this node's guests and load are known.
   *
   * @param room as for {@link #round}
   */
  void answer(
      NodeName home,
      ClusterView picture,
      int room,
      Predicate<NodeName> admits,
      SchedulerTime now,
      Transport post) {
    LoadReport own = picture.own(now.boot());
    if (guests == null || own == null) {
      return;
    }
    Division division =
        admits.test(home)
            ? divide(admitted(picture, admits), picture.use(), room, now)
            : Division.CLOSED;
    Invitation answer = invitation(home, division.of(home), own);
    told.computeIfPresent(home, (name, last) -> answer);
    post.send(home, answer);
  }

  private Invitation invitation(NodeName home, Share share, LoadReport load) {
    sent++;
    return new Invitation(
        self, ++seq, placed(home), share.free(), share.slots(), share.ahead(), load, share.kept());
  }

  private int slots(int room) {
    return guests.diskFull() ? 0 : Math.min(room, guests.freeSlots());
  }

  /** Prefetching is disabled while an admission limit applies or the disk is full. */
  private int ahead(int room) {
    return room == Integer.MAX_VALUE && !guests.diskFull() ? guests.ahead() : 0;
  }

  /**
   * Returns the offers to send now, by home; empty until the host has reported its free capacity.
   * An idle home whose last offer is still adequate gets none, unless {@link #repeat} was called.
   *
   * @param room the maximum number of tasks to offer regardless of free capacity; {@link
   *     Integer#MAX_VALUE} for no limit
   * @param admits selects the homes that may receive offers
   */
  Map<NodeName, Invitation> round(
      ClusterView picture,
      int room,
      Predicate<NodeName> admits,
      SchedulerTime now,
      RandomGenerator random) {
    if (guests == null) {
      return Map.of();
    }
    List<LoadReport> others = admitted(picture, admits);
    Division division = divide(others, picture.use(), room, now);
    List<NodeName> names = others.stream().map(report -> report.host().node()).toList();
    Map<NodeName, Share> shares =
        OfferRecipients.choose(
            self.node(), division, names, invited, settings.invitations(), random);
    Map<NodeName, Invitation> invitations = new LinkedHashMap<>();
    Set<NodeName> inviting = new TreeSet<>();
    shares.forEach(
        (home, share) -> {
          boolean own = home.equals(self.node());
          if (repeat || own || isNews(home, share, division.claimed().containsKey(home))) {
            invitations.put(home, invitation(home, share, null));
          }
          if (!share.isEmpty() && !own) {
            inviting.add(home);
          }
        });
    invited = inviting;
    told.putAll(invitations);
    told.keySet().retainAll(shares.keySet());
    repeat = false;
    return invitations;
  }

  /**
   * True if the home needs a new offer. An idle home only needs to know whether any capacity is
   * free.
   */
  private boolean isNews(NodeName home, Share share, boolean claims) {
    Invitation last = told.get(home);
    return last == null
        || last.placed() != placed(home)
        || share.kept() != null
        || last.kept() != null
        || share.isEmpty() != (last.slots() + last.ahead() == 0)
        || claims && !share.isEmpty();
  }
}
