package dev.mosey.policy.schedule;

import dev.mosey.policy.balance.BalancePolicy;
import dev.mosey.policy.home.message.Assignment;
import dev.mosey.policy.home.message.BooksCommand;
import dev.mosey.policy.home.queue.QueueHead;
import dev.mosey.policy.host.Guests;
import dev.mosey.policy.lease.ClockReading;
import dev.mosey.policy.place.HomeFairShare;
import dev.mosey.policy.place.OfferedCapacity;
import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.JobId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.Resources;
import dev.mosey.protocol.wire.Enquiry;
import dev.mosey.protocol.wire.Invitation;
import dev.mosey.protocol.wire.NextJob;
import dev.mosey.protocol.wire.RoomWish;
import dev.mosey.protocol.wire.WireMessage;
import java.util.EnumSet;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.function.Function;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/**
 * Runs one node's placement and offer loops. Not thread-safe.
 *
 * <p><em>Placement</em>: a queue change or an offer triggers a round, whose assignments go to the
 * home. <em>Offers</em>: homes are notified when free capacity changes, and periodically.
 */
public final class PlacementLoop {
  /** The work that the loop defers. */
  public enum Timer {
    PLACE,
    OFFER,
    HOLD_EXPIRED
  }

  /** The node around the loop. No method may call back into the loop before it returns. */
  public interface Environment {
    /** Reads the clocks. */
    ClockReading now();

    /** Returns the policy that prices the hosts. */
    BalancePolicy policy();

    /** Returns how many more tasks are admitted; {@link Integer#MAX_VALUE} means as many as fit. */
    default int admissionLimit() {
      return Integer.MAX_VALUE;
    }

    /** True if the home may receive offers. */
    default boolean admits(NodeName home) {
      return true;
    }

    /** Sends a message, which may be lost, to another node's loop. */
    void send(NodeName recipient, WireMessage message);

    /** Passes a decision to the local home. */
    void tellHome(BooksCommand command);

    /** Tells the local host for which job to reserve capacity, or null for none. */
    void reserve(@Nullable RoomWish reservation);

    /** Publishes the job that the local home would start next, or null for none. */
    void publishNextJob(@Nullable NextJob nextJob);

    /**
     * Arranges a call of {@link PlacementLoop#onTimer}. A delay of 0 means after the messages that
     * are already waiting. A positive delay replaces an earlier positive one.
     */
    void schedule(Timer timer, long delayMillis);
  }

  private final NodeName self;
  private final PlacementSettings settings;
  private final RandomGenerator random;
  private final Environment environment;
  private final ClusterView cluster;
  private final JobPlacement placement;
  private final ResourceOffers offers;
  private final Set<Timer> scheduledTimers = EnumSet.noneOf(Timer.class);
  private @Nullable NextJob nextJob;
  private long offerPauseEndMillis;

  /**
   * Creates a loop that knows no tasks and no other nodes.
   *
   * @param resourceLookup returns a node's labels and named resources
   */
  public PlacementLoop(
      HostId self,
      PlacementSettings settings,
      Function<NodeName, Resources> resourceLookup,
      RandomGenerator random,
      Environment environment) {
    this.self = self.node();
    this.settings = settings;
    this.random = random;
    this.environment = environment;
    this.cluster = new ClusterView(self.node(), settings, resourceLookup);
    this.placement = new JobPlacement(self.node(), settings);
    this.offers = new ResourceOffers(self, settings);
  }

  /** Returns the view of the cluster, which the balancer shares. */
  public ClusterView cluster() {
    return cluster;
  }

  /**
   * Applies the state of the local home's queue.
   *
   * @param heads a bounded prefix of the queue, in order
   * @param unresponsiveHosts the hosts whose offers are no longer valid
   */
  public void onQueueChanged(
      List<QueueHead> heads, long pendingTasks, Set<NodeName> unresponsiveHosts) {
    placement.onQueueChanged(heads, unresponsiveHosts);
    NextJob previousJob = nextJob;
    nextJob = placement.nextJob();
    offers.setLocalQueue(nextJob, pendingTasks);
    if (!Objects.equals(nextJob, previousJob)) {
      environment.publishNextJob(nextJob);
      scheduleOffers();
    }
    schedulePlacement();
  }

  /** Applies the state of the local host. */
  public void onGuestsChanged(Guests guests) {
    offers.setGuests(guests);
    placement.onGuestsChanged(guests, cluster);
    scheduleOffers();
  }

  /**
   * Applies the current members and which of them are unreachable. The sets must not change later.
   */
  public void onMembersChanged(Set<NodeName> members, Set<NodeName> unreachable) {
    cluster.setMembers(members, unreachable);
    scheduleOffers();
    schedulePlacement();
  }

  /** Handles an offer or a probe. Returns false for any other message. */
  public boolean onMessage(NodeName sender, WireMessage message) {
    switch (message) {
      case Invitation invitation when invitation.host().node().equals(sender) ->
          onOffer(invitation);
      case Enquiry enquiry -> {
        int limit = environment.admissionLimit();
        onReservationRequest(
            sender, environment.admits(sender) && limit > 0 ? enquiry.wish() : null);
        offers.respondToProbe(
            sender, cluster, limit, environment::admits, environment.now(), environment::send);
      }
      case WireMessage _ -> {
        return false;
      }
    }
    return true;
  }

  private void onOffer(Invitation invitation) {
    if (placement.onInvitation(invitation, cluster, bootMillis())) {
      schedulePlacement();
    }
  }

  private void onReservationRequest(NodeName home, @Nullable RoomWish request) {
    if (offers.setReservationRequest(home, request, environment.now())) {
      scheduleOffers();
    }
  }

  /**
   * Resends all offers and retries the queue. Call this once per {@link
   * PlacementSettings#invitationInterval}, and when the node opens or closes.
   *
   * @return a job that does not start although a node has capacity, if a warning is due
   */
  public Optional<JobId> refresh() {
    Optional<JobId> stalledJob = placement.resetIfStalled(cluster, bootMillis()).map(QueueHead::id);
    placement.refreshReservation();
    offerPauseEndMillis = 0;
    offers.requestResend();
    scheduleOffers();
    schedulePlacement();
    return stalledJob;
  }

  /** Requests one placement round for all the messages that are already waiting. */
  public void schedulePlacement() {
    scheduleOnce(Timer.PLACE, 0);
  }

  /** Requests a round of offers, as soon as the rate limit allows. */
  public void scheduleOffers() {
    scheduleOnce(Timer.OFFER, Math.max(0, offerPauseEndMillis - bootMillis()));
  }

  private void scheduleOnce(Timer timer, long delayMillis) {
    if (scheduledTimers.add(timer)) {
      environment.schedule(timer, delayMillis);
    }
  }

  /** Runs deferred work. */
  public void onTimer(Timer timer) {
    scheduledTimers.remove(timer);
    switch (timer) {
      case PLACE -> place();
      case OFFER -> sendOffers();
      case HOLD_EXPIRED -> scheduleOffers();
    }
  }

  private void place() {
    long now = bootMillis();
    BalancePolicy policy = environment.policy();
    if (placement.sendProbes(environment::send, cluster, policy, random, now)) {
      environment.schedule(Timer.PLACE, settings.probeTimeout().toMillis());
    }
    if (placement.isAwaitingProbes(now)) {
      return; // The last probe response or the timeout triggers the next round.
    }
    List<Assignment> assignments = placement.runRound(cluster, policy, random, now);
    if (!assignments.isEmpty()) {
      environment.tellHome(new BooksCommand.Place(assignments));
    }
    placement.findUnschedulable(cluster).forEach(environment::tellHome);
    placement.findUnrestorable(cluster).forEach(environment::tellHome);
    placement
        .reservationUpdates(cluster, environment.now())
        .forEach((host, enquiry) -> {
          if (host.equals(self)) {
            onReservationRequest(self, enquiry.wish());
          } else {
            environment.send(host, enquiry);
          }
        });
  }

  private void sendOffers() {
    ClockReading now = environment.now();
    offers.publishReservation(environment::reserve, now);
    offers
        .nextOffers(cluster, environment.admissionLimit(), environment::admits, now, random)
        .forEach((home, invitation) -> {
          offerPauseEndMillis = now.bootMillis() + settings.invitationPause().toMillis();
          if (home.equals(self)) {
            onOffer(invitation);
          } else {
            environment.send(home, invitation);
          }
        });
    if (offers.isHoldingCapacity()) {
      scheduleOnce(Timer.HOLD_EXPIRED, HomeFairShare.HOLD_TIMEOUT_MILLIS);
    }
  }

  /** Returns each known host with the capacity that this home may use there. */
  public List<OfferedCapacity> capacities() {
    return placement.capacities(cluster, bootMillis());
  }

  /** Returns the jobs that no host could take in the last round. */
  public List<QueueHead> blockedHeads() {
    return placement.blockedHeads();
  }

  /** Returns how long the job has been stalled at the head of the queue, or 0. */
  public long stalledMillis(JobId job) {
    return placement.stalledMillis(job, bootMillis());
  }

  /** Returns the counters and gauges by their Prometheus names. */
  public Map<String, Double> metrics() {
    Map<String, Double> metrics = new HashMap<>(placement.metrics());
    metrics.put("mosey_invitations_sent_total", (double) offers.sentCount());
    return metrics;
  }

  private long bootMillis() {
    return environment.now().bootMillis();
  }
}
