package dev.mosey.policy.host;

import dev.mosey.policy.lease.ClockReading;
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
   * @param spooled the guests stored by {@code SpoolPut} and not yet deleted by {@code SpoolDrop}
   * @param books the latest ID that {@code RememberBooks} stored for each home
   */
  public HostMachine(
      HostId self,
      GuestsSettings settings,
      SafetyRules rules,
      Collection<Guest> spooled,
      Collection<BooksId> books) {
    table = new GuestTable(self, settings, rules);
    books.forEach(table::remember);
    for (Guest guest : spooled) {
      GuestBuilder draft = GuestBuilder.of(guest);
      draft.bodyThere = false;
      table.put(draft.done());
      table.contact(guest.id().home());
    }
  }

  /**
   * Creates a host that takes over the running guests of the previous daemon.
   *
   * @param carried the state that the previous daemon handed over
   */
  public HostMachine(
      HostId self,
      GuestsSettings settings,
      SafetyRules rules,
      Collection<Guest> spooled,
      Collection<BooksId> books,
      Carried carried) {
    this(self, settings, rules, spooled, books);
    table.continues = carried.since();
    for (Guest guest : carried.guests()) {
      table.put(guest);
      table.contact(guest.id().home());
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
    table.awakeAt(now.bootMillis());
    HostTransition handling = new HostTransition(table, now);
    switch (input) {
      case HostInput.OrdersIn(var orders) -> new OrdersHandler(handling).take(orders);
      case HostInput.HomeForgotten(var home) -> new OrdersHandler(handling).forget(home);
      case HostInput.OfferIn in -> new GuestMigrations(handling).offer(in);
      case HostInput.TakeImageIn in -> new GuestMigrations(handling).takeImage(in);
      case HostInput.OfferWithdrawnIn(var withdrawn) ->
          new GuestMigrations(handling).withdrawn(withdrawn);
      case HostInput.MoveOut out -> new GuestMigrations(handling).out(out);
      case HostInput.OfferAnswerIn(var answer) -> new GuestMigrations(handling).answered(answer);
      case HostInput.ImageTakenIn(var taken) -> new GuestMigrations(handling).taken(taken);
      case HostInput.ImageFetched fetched -> new GuestMigrations(handling).fetched(fetched);
      case HostInput.ImageFetchFailed failed -> new GuestMigrations(handling).fetchFailed(failed);
      case HostInput.Freeze(var id, var by) ->
          new GuestFreezing(handling).byHost(table.newest(id), by);
      case HostInput.NodeAway(var node) -> new GuestMigrations(handling).away(node);
      case HostInput.BodyStarted e -> new WorkloadEventHandler(handling).started(e);
      case HostInput.BodyFailedToStart e -> new WorkloadEventHandler(handling).failedToStart(e);
      case HostInput.BodyPacked e -> new GuestMigrations(handling).packing(e);
      case HostInput.BodyPaused e -> new WorkloadEventHandler(handling).paused(e);
      case HostInput.BodyPauseFailed e -> new WorkloadEventHandler(handling).pauseFailed(e);
      case HostInput.CheckpointFailed e -> new WorkloadEventHandler(handling).checkpointFailed(e);
      case HostInput.BodyCheckpointed e -> new WorkloadEventHandler(handling).checkpointed(e);
      case HostInput.BodyEnded e -> new WorkloadEventHandler(handling).ended(e);
      case HostInput.BodyLost e -> new WorkloadEventHandler(handling).lost(e);
      case HostInput.OutputTakenAll e -> new WorkloadEventHandler(handling).outputTaken(e);
      case HostInput.Measured e -> new WorkloadEventHandler(handling).measured(e);
      case HostInput.CapacityChanged(var capacity, var mode) -> {
        table.capacity = capacity;
        table.mode = mode;
        handling.changed();
      }
      case HostInput.OwnerNeeds(var all) -> new GuestFreezing(handling).ownerNeeds(all);
      case HostInput.RoomKept(var wish) -> table.kept = wish;
      case HostInput.LeaveAll(var why) -> new ShutdownDrain(handling).leaveAll(why);
      case HostInput.HandOver(var why) -> new ShutdownDrain(handling).handOver(why);
      case HostInput.ReportDue(var home) -> handling.report(home);
      case HostInput.Tick() -> new HostTimeouts(handling).tick();
    }
    table.ahead.next(handling);
    return handling.effects();
  }

  /**
   * The guests that a daemon hands over to its successor.
   *
   * @param since the oldest session to which any of the guests may belong
   * @param guests the guests whose workloads are running, suspended or stopping
   */
  public record Carried(long since, List<Guest> guests) {
    /** Copies the list. */
    public Carried {
      guests = List.copyOf(guests);
    }
  }

  /** True if a handover to another daemon has been requested. */
  public boolean handsOver() {
    return table.handsOver;
  }

  /**
   * True if a handover has been requested, all remaining workloads can be handed over, and no
   * migration awaits its commit.
   */
  public boolean isReadyToHandOver() {
    return table.handsOver
        && table.all().stream()
            .allMatch(
                guest ->
                    ShutdownDrain.isCarried(guest)
                        || !guest.bodyThere() && guest.phase() != Guest.Phase.ASKING);
  }

  /** Returns the state for the next daemon. Valid only if {@link #isReadyToHandOver}. */
  public Carried carried() {
    return new Carried(
        table.continues, table.all().stream().filter(ShutdownDrain::isCarried).toList());
  }

  /** Returns the oldest session whose guests may still be on this host; see {@code Report}. */
  public long continues() {
    return table.continues;
  }

  /** Returns this node and its current session. */
  public HostId self() {
    return table.self;
  }

  /** Returns all guests, ordered by task and attempt. */
  public List<Guest> all() {
    return table.all();
  }

  /** Returns one attempt of a task, or null if it is not on this host. */
  public Guest guest(ProcessId id, int incarnation) {
    return table.guest(id, incarnation);
  }

  /** Returns the incoming migrations for which capacity is reserved. */
  public List<IncomingMigration> arrivals() {
    return table.arrivals();
  }

  /** True if capacity is reserved for an incoming migration of this task. */
  public boolean expects(ProcessId id) {
    return table.arrival(id) != null;
  }

  /** Returns the unallocated resources. Amounts may be negative after the capacity was lowered. */
  public Resources free() {
    return table.free();
  }

  /** Returns the number of free slots, or 0 if the host accepts no tasks. */
  public int freeSlots() {
    return table.open() ? table.freeSlots() : 0;
  }

  /** True if prefetched guests are waiting for a slot. */
  public boolean waitsAhead() {
    return !table.ahead.isEmpty();
  }

  /** Returns how many more guests the host will prefetch beyond its slots. */
  public int ahead() {
    return table.open() ? table.ahead.free(table.capacity, table.settings) : 0;
  }

  /**
   * Returns the number of attempts accepted from each home in this session; see {@code Invitation}.
   */
  public Map<NodeName, Long> acceptedByHome() {
    // Copied because the map is passed to other actors.
    return Map.copyOf(table.accepted());
  }

  /** Returns, for each home, the ID of the job records whose orders this host accepts. */
  public List<BooksId> obeyed() {
    return table.contacts().values().stream()
        .map(HomeConnection::books)
        .filter(books -> books != null)
        .toList();
  }

  /** Returns the entries that a report to this home would contain now. */
  public List<Report.Guest> reported(NodeName home) {
    return table.of(home).stream().map(guest -> HostTransition.reported(table, guest)).toList();
  }

  /** True if the guest is suspended because the machine's owner is active. */
  public boolean rests(Guest guest) {
    return table.rests(guest);
  }

  /** Returns the sequence number of the latest orders accepted from this home, or 0. */
  public long ordersSeq(NodeName home) {
    return table.contact(home).ordersSeq();
  }

  /**
   * Returns the send times of recent reports to this home by sequence number, in boot-time
   * milliseconds.
   */
  public Map<Long, Long> sends(NodeName home) {
    return Collections.unmodifiableMap(table.contact(home).sends());
  }
}
