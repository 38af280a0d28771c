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
 * A host's guests: takes one input at a time and says what to do. What it holds is volatile, but
 * for what the spool and the remembered books give back at the start. It begins blocked and without
 * room, until {@code CapacityChanged}.
 *
 * <p>A guest runs only under a lease, or without end for a home on the same node. What is durable
 * after each step of a move, and where a restart goes on:
 *
 * <ol>
 *   <li>OFFERING, PAUSING, PACKED: nothing. If the source dies, the process is lost with it and
 *       goes on from its last checkpoint; if the target dies, the source resumes.
 *   <li>ASKING: nothing here; the home decides. If the source dies, the home may still journal the
 *       move: the target has the image.
 *   <li>LEFT: the image is in the spool, until the home says that it is of no use any more.
 * </ol>
 *
 * <p>Not safe for threads.
 */
public final class HostMachine {
  private final GuestTable table;

  /**
   * A host in a new session.
   *
   * @param self this node in its new session; everything of earlier sessions has been ended
   * @param settings bounds and times
   * @param rules {@link SafetyRules#SAFE}
   * @param spooled what {@code SpoolPut} remembered and {@code SpoolDrop} did not forget
   * @param books what {@code RememberBooks} remembered, the newest of each home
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
   * The same, after a daemon that has handed its guests over.
   *
   * @param carried what it had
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

  /** An independent copy. */
  public HostMachine copy() {
    return new HostMachine(table.copy());
  }

  /** Takes an input and says what to do because of it, in order. */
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
   * What one daemon hands to the next.
   *
   * @param since the oldest session of which a guest may be among them
   * @param guests whose bodies run on, or were asked to end
   */
  public record Carried(long since, List<Guest> guests) {
    /** Copies the list. */
    public Carried {
      guests = List.copyOf(guests);
    }
  }

  /** Whether another daemon is to take over. */
  public boolean handsOver() {
    return table.handsOver;
  }

  /**
   * Whether nothing but what can be handed over has a body here, after {@code HandOver}, and no
   * home is still asked for a commit.
   */
  public boolean isReadyToHandOver() {
    return table.handsOver
        && table.all().stream()
            .allMatch(
                guest ->
                    ShutdownDrain.isCarried(guest)
                        || !guest.bodyThere() && guest.phase() != Guest.Phase.ASKING);
  }

  /** What the next daemon is to have; only when {@link #isReadyToHandOver}. */
  public Carried carried() {
    return new Carried(
        table.continues, table.all().stream().filter(ShutdownDrain::isCarried).toList());
  }

  /** The oldest session of this node whose guests may be here: see {@code Report}. */
  public long continues() {
    return table.continues;
  }

  /** This node in its present session. */
  public HostId self() {
    return table.self;
  }

  /** All guests, by process and incarnation. */
  public List<Guest> all() {
    return table.all();
  }

  /** One incarnation of a process, or null when it is not here. */
  public Guest guest(ProcessId id, int incarnation) {
    return table.guest(id, incarnation);
  }

  /** Room reserved for moves to here that have not come yet. */
  public List<IncomingMigration> arrivals() {
    return table.arrivals();
  }

  /** Whether room is reserved for a move of this process to here. */
  public boolean expects(ProcessId id) {
    return table.arrival(id) != null;
  }

  /** Resources that are not reserved; may be negative after the capacity was lowered. */
  public Resources free() {
    return table.free();
  }

  /** How many guests more there is a slot for; 0 unless open. */
  public int freeSlots() {
    return table.open() ? table.freeSlots() : 0;
  }

  /** Whether guests wait for room, so that no slot is empty. */
  public boolean waitsAhead() {
    return !table.ahead.isEmpty();
  }

  /** How many guests more are taken beyond the slots, because those here end within moments. */
  public int ahead() {
    return table.open() ? table.ahead.free(table.capacity, table.settings) : 0;
  }

  /** How many incarnations of each home were accepted in this session: see {@code Invitation}. */
  public Map<NodeName, Long> acceptedByHome() {
    // A copy: it goes to other actors.
    return Map.copyOf(table.accepted());
  }

  /** The books that are obeyed, the newest of each home. */
  public List<BooksId> obeyed() {
    return table.contacts().values().stream()
        .map(HomeConnection::books)
        .filter(books -> books != null)
        .toList();
  }

  /** What a report to this home would hold now. */
  public List<Report.Guest> reported(NodeName home) {
    return table.of(home).stream().map(guest -> HostTransition.reported(table, guest)).toList();
  }

  /** Whether it stands still because the owner of this machine needs that. */
  public boolean rests(Guest guest) {
    return table.rests(guest);
  }

  /** Number of the newest orders obeyed of this home, 0 = none. */
  public long ordersSeq(NodeName home) {
    return table.contact(home).ordersSeq();
  }

  /** When which report to this home was sent, boot-time milliseconds by number; the newest ones. */
  public Map<Long, Long> sends(NodeName home) {
    return Collections.unmodifiableMap(table.contact(home).sends());
  }
}
