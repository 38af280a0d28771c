package dev.mosey.policy.host;

import dev.mosey.policy.lease.ClockReading;
import dev.mosey.policy.lease.ExtensionLog;
import dev.mosey.policy.lease.SafetyRules;
import dev.mosey.protocol.id.BooksId;
import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.Resources;
import dev.mosey.protocol.wire.Report;
import java.util.Collection;
import java.util.Collections;
import java.util.List;
import java.util.Map;

/**
 * The state machine of a host. Handles one input at a time and returns the effects to execute. Only
 * spooled guests and the IDs of the homes' job records survive a restart. The host starts blocked
 * and without capacity until it receives {@code CapacityChanged}.
 *
 * <p>A guest runs only under a lease, which may be unbounded if its home is on the same node. The
 * durable state in each phase of a migration is:
 *
 * <ol>
 *   <li>OFFERING, PAUSING, PACKED: none. If the source dies, the task resumes from its last
 *       checkpoint. If the target dies, the source resumes the task.
 *   <li>ASKING: none on the source. If the source dies, the home may still commit the migration,
 *       because the target has the image.
 *   <li>LEFT: the image stays in the spool until the home drops it.
 * </ol>
 *
 * <p>Not thread-safe.
 */
public final class HostMachine {
  private final GuestTable table;

  /**
   * Creates a host for a new session.
   *
   * @param self this node and its new session; all workloads of earlier sessions must have been
   *     terminated
   * @param settings the limits and timeouts
   * @param rules {@link SafetyRules#SAFE}, except in tests
   * @param spooledGuests the guests stored by {@code SpoolPut} and not yet deleted by {@code
   *     SpoolDrop}
   * @param booksIds the latest ID that {@code RememberBooks} stored for each home
   */
  public HostMachine(
      HostId self,
      HostPolicySettings settings,
      SafetyRules rules,
      Collection<Guest> spooledGuests,
      Collection<BooksId> booksIds) {
    table = new GuestTable(self, settings, rules);
    booksIds.forEach(table::restoreConnection);
    for (Guest guest : spooledGuests) {
      GuestBuilder builder = guest.toBuilder().bodyThere(false);
      table.restore(builder.build());
      table.connection(guest.id().home());
    }
  }

  /**
   * Creates a host that takes over the running guests of the previous daemon.
   *
   * @param handoverState the state that the previous daemon handed over
   */
  public HostMachine(
      HostId self,
      HostPolicySettings settings,
      SafetyRules rules,
      Collection<Guest> spooledGuests,
      Collection<BooksId> booksIds,
      HandoverState handoverState) {
    this(self, settings, rules, spooledGuests, booksIds);
    table.oldestGuestSession = handoverState.oldestSession();
    for (Guest guest : handoverState.guests()) {
      table.restore(guest);
      table.connection(guest.id().home());
    }
  }

  private HostMachine(GuestTable table) {
    this.table = table;
  }

  /** Returns a deep copy. */
  public HostMachine copy() {
    return new HostMachine(table.copy());
  }

  /** Handles an input, and returns the effects to execute in order. */
  public List<HostEffect> handle(HostInput input, ClockReading now) {
    table.recordInput(now.bootMillis());
    HostTransition transition = new HostTransition(table, now);
    switch (input) {
      case HostInput.OrdersReceived(var orders) -> new OrdersHandler(transition).handle(orders);
      case HostInput.WitnessRequestReceived(var request) ->
          new LeaseExtension(transition).onRequest(request);
      case HostInput.WitnessReplyReceived(var reply) ->
          new LeaseExtension(transition).onReply(reply);
      case HostInput.Cancel request -> GuestCancellation.cancel(transition, request);
      case HostInput.HomeForgotten(var home) -> new OrdersHandler(transition).forgetHome(home);
      case HostInput.OfferReceived received -> new GuestMigrations(transition).onOffer(received);
      case HostInput.TakeImageReceived received ->
          new GuestMigrations(transition).onTakeImage(received);
      case HostInput.OfferWithdrawnReceived(var withdrawal) ->
          new GuestMigrations(transition).onOfferWithdrawn(withdrawal);
      case HostInput.MoveOut request -> new GuestMigrations(transition).startMigration(request);
      case HostInput.OfferAnswerReceived(var reply) ->
          new GuestMigrations(transition).onOfferAnswer(reply);
      case HostInput.ImageTakenReceived(var reply) ->
          new GuestMigrations(transition).onImageTaken(reply);
      case HostInput.MemoryEvent event -> new DirectMigrations(transition).handle(event);
      case HostInput.ImageFetched fetched ->
          new GuestMigrations(transition).onImageFetched(fetched);
      case HostInput.ImageFetchFailed failure ->
          new GuestMigrations(transition).onImageFetchFailed(failure);
      case HostInput.Freeze(var id, var frozenBy) ->
          new GuestFreezing(transition).freezeByHost(table.latestAttempt(id), frozenBy);
      case HostInput.NodeUnreachable(var node) ->
          new GuestMigrations(transition).onNodeUnreachable(node);
      case HostInput.WorkloadStarted e -> new WorkloadEventHandler(transition).onStarted(e);
      case HostInput.WorkloadStartFailed e -> new WorkloadEventHandler(transition).onStartFailed(e);
      case HostInput.BatchStopped e -> new Batches(transition).onStopped(e);
      case HostInput.BatchExited e -> new Batches(transition).onExited(e);
      case HostInput.WorkloadStaged e -> new GuestMigrations(transition).onStaged(e);
      case HostInput.LeaseConfirmed e -> new WorkloadEventHandler(transition).onLeaseConfirmed(e);
      case HostInput.WorkloadDumped e -> new GuestMigrations(transition).onImageWritten(e);
      case HostInput.WorkloadPaused e -> new WorkloadEventHandler(transition).onPaused(e);
      case HostInput.WorkloadPauseFailed e -> new WorkloadEventHandler(transition).onPauseFailed(e);
      case HostInput.CheckpointFailed e ->
          new WorkloadEventHandler(transition).onCheckpointFailed(e);
      case HostInput.WorkloadCheckpointed e ->
          new WorkloadEventHandler(transition).onCheckpointed(e);
      case HostInput.WorkloadExited e -> new WorkloadEventHandler(transition).onExited(e);
      case HostInput.WorkloadLost e -> new WorkloadEventHandler(transition).onLost(e);
      case HostInput.OutputAcknowledged e ->
          new WorkloadEventHandler(transition).onOutputAcknowledged(e);
      case HostInput.UsageSampled e -> new WorkloadEventHandler(transition).onUsageSampled(e);
      case HostInput.CapacityChanged(var capacity, var mode) ->
          transition.setCapacity(capacity, mode);
      case HostInput.GpuSampleAwaited() -> table.gpus.awaitSample(table.capacity, allGuests());
      case HostInput.GpusSampled sample -> transition.onGpusSampled(sample);
      case HostInput.OwnerActivityChanged(var isActive) ->
          new GuestFreezing(transition).setOwnerActive(isActive);
      case HostInput.ReservationChanged(var reservation) -> table.reservation = reservation;
      case HostInput.EvictAll(var reason) -> new ShutdownDrain(transition).evictAll(reason);
      case HostInput.HandOver request -> new ShutdownDrain(transition).handOver(request);
      case HostInput.ReportDue(var home) -> transition.sendReport(home);
      case HostInput.Tick() -> new HostTimeouts(transition).tick();
    }
    table.prefetchQueue.startQueuedGuests(transition);
    return transition.finish();
  }

  /**
   * The guests that a daemon hands over to its successor.
   *
   * @param oldestSession the oldest session to which any of the guests may belong
   * @param guests the guests whose workloads are running, suspended or stopping
   */
  public record HandoverState(long oldestSession, List<Guest> guests) {
    /** Copies the list. */
    public HandoverState {
      guests = List.copyOf(guests);
    }
  }

  /** True if a handover to another daemon has been requested. */
  public boolean isHandingOver() {
    return table.isHandingOver;
  }

  /**
   * True if a handover has been requested, all remaining workloads can be handed over, and no
   * migration awaits its commit.
   */
  public boolean isReadyToHandOver() {
    return table.isHandingOver
        && table.allGuests().stream()
            .allMatch(guest ->
                ShutdownDrain.isReadyForHandover(guest)
                    || !guest.bodyThere() && guest.phase() != Guest.Phase.ASKING);
  }

  /** Returns the state for the next daemon. Valid only if {@link #isReadyToHandOver}. */
  public HandoverState handoverState() {
    return new HandoverState(
        table.oldestGuestSession,
        table.allGuests().stream().filter(ShutdownDrain::isReadyForHandover).toList());
  }

  /** Returns the oldest session whose guests may still be on this host; see {@code Report}. */
  public long oldestGuestSession() {
    return table.oldestGuestSession;
  }

  /** Returns this node and its current session. */
  public HostId self() {
    return table.self;
  }

  /** Returns all guests, ordered by task and attempt. */
  public List<Guest> allGuests() {
    return table.allGuests();
  }

  /** Returns one attempt of a task, or null if it is not on this host. */
  public Guest guest(ProcessId id, int incarnation) {
    return table.guest(id, incarnation);
  }

  /** Returns the incoming migrations for which capacity is reserved. */
  public List<IncomingMigration> incomingMigrations() {
    return table.incomingMigrations();
  }

  /** True if capacity is reserved for an incoming migration of this task. */
  public boolean hasIncomingMigration(ProcessId id) {
    return table.incomingMigration(id) != null;
  }

  /** Returns the unallocated resources. Amounts may be negative after the capacity was lowered. */
  public Resources freeResources() {
    return table.freeResources();
  }

  /** Returns the latest measurements of the GPUs, and their tasks. */
  public GpuUse gpuUse() {
    return table.capacity.devices().isEmpty()
        ? GpuUse.NONE
        : table.gpus.view(table.capacity, allGuests());
  }

  /** Returns the number of free slots, or 0 if the host accepts no tasks. */
  public int freeSlots() {
    return table.isOpen() ? table.freeSlots() : 0;
  }

  /** Returns how long a change of free capacity may go unannounced without a slot becoming idle. */
  public long capacitySlackMillis() {
    return ReportSlack.ofCapacity(table);
  }

  /** Returns how many more guests the host will prefetch beyond its slots. */
  public int freePrefetchSlots() {
    return table.isOpen() ? table.prefetchQueue.remainingCapacity(table) : 0;
  }

  /**
   * Returns the number of attempts accepted from each home in this session; see {@code Invitation}.
   */
  public Map<NodeName, Long> acceptedByHome() {
    // Copied because the map is passed to other actors.
    return Map.copyOf(table.acceptedByHome());
  }

  /** Returns, for each home, the ID of the job records whose orders this host accepts. */
  public List<BooksId> knownBooksIds() {
    return table.connections().values().stream()
        .map(HomeConnection::booksId)
        .filter(booksId -> booksId != null)
        .toList();
  }

  /** Returns the entries that a report to this home would contain now. */
  public List<Report.Guest> reportEntries(NodeName home) {
    return table.guestsOf(home).stream()
        .map(guest -> HostTransition.toReportEntry(table, guest))
        .toList();
  }

  /** True if the guest is suspended because the machine's owner is active. */
  public boolean isSuspendedForOwner(Guest guest) {
    return table.isSuspendedForOwner(guest);
  }

  /** True if the guest has lent its cores, because it waits for an absent home. */
  public boolean isBlocked(Guest guest) {
    return table.blocked.contains(guest);
  }

  /** Returns the sequence number of the latest orders accepted from this home, or 0. */
  public long ordersSeq(NodeName home) {
    return table.connection(home).ordersSeq();
  }

  /**
   * Returns the send times of recent reports to this home by sequence number, in boot-time
   * milliseconds.
   */
  public Map<Long, Long> reportSendTimes(NodeName home) {
    return Collections.unmodifiableMap(table.connection(home).reportSendTimes());
  }

  /** True if {@link HostInput.Cancel} would leave the task cancelled. */
  public boolean canCancel(ProcessId id) {
    return GuestCancellation.canCancel(table.latestAttempt(id));
  }

  /** Returns the record of lease extensions, which the caller must not change. */
  public ExtensionLog extensionLog() {
    return table.extensionLog;
  }
}
