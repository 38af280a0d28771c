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

/** The invitations that this node's host gives to homes. */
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

  /** For what a home wishes room to be kept here, or null; whether others are offered less now. */
  boolean wish(NodeName home, RoomWish wish, SchedulerTime now) {
    return keeping.wish(home, wish, now.boot());
  }

  /** What this node's home would start next, or null, and how many tasks wait there. */
  void queue(NextJob next, long waiting) {
    nextHere = next;
    waitingHere = waiting;
  }

  /** Whether room is held back for the home whose turn it is. */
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

  /** Tells the host for what room is kept, if that is another wish than it was told last. */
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

  /** The next round tells all who are invited, news or not. */
  void repeat() {
    repeat = true;
  }

  long sent() {
    return sent;
  }

  /**
   * Answers a home that asks, as soon as this node knows itself.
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

  /** Beyond the slots nobody is let in where load matters. */
  private int ahead(int room) {
    return room == Integer.MAX_VALUE && !guests.diskFull() ? guests.ahead() : 0;
  }

  /**
   * The invitations to send now, by home; empty until the host has said what is free. Where nothing
   * waits and the last one is as good, none is sent unless {@link #repeat} was asked for.
   *
   * @param room no more processes than these are invited, whatever is free; {@link
   *     Integer#MAX_VALUE} = any number
   * @param admits which homes are invited at all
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

  /** To a home where nothing waits it only matters whether there is any room. */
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
