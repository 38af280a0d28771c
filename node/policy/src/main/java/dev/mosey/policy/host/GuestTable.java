package dev.mosey.policy.host;

import dev.mosey.policy.lease.ExtensionLog;
import dev.mosey.policy.lease.SafetyRules;
import dev.mosey.policy.place.BackfillReservation;
import dev.mosey.policy.place.BackfillReservation.RunningTask;
import dev.mosey.protocol.id.BooksId;
import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.Resources;
import dev.mosey.protocol.wire.RoomWish;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.OptionalLong;
import java.util.Set;
import java.util.TreeMap;

/**
 * The mutable state of a host: its guests, incoming migrations, connections to homes and free
 * capacity.
 */
final class GuestTable {
  private static final int REQUEST_IDS_MAX = 1_000;

  /**
   * Ticks arrive about once per report interval. A gap of this many intervals means that the daemon
   * was stalled.
   */
  private static final int STALL_INTERVALS = 5;

  final HostId self;
  final HostPolicySettings settings;
  final SafetyRules rules;
  Capacity capacity = new Capacity(Resources.NONE, 0);
  HostInput.Mode mode = HostInput.Mode.BLOCKED;

  /** True while the machine's owner is active, which suspends the guests of other homes. */
  boolean isOwnerActive;

  /** The job for which capacity is reserved, or null. */
  RoomWish reservation;

  /** The nodes that have become unreachable, and have sent no orders since. */
  final Set<NodeName> unreachableHomes = new HashSet<>();

  final BlockedGuests blocked = new BlockedGuests();
  final FailureStreak failures = new FailureStreak();
  final LaneHistory lanes = new LaneHistory();
  final GpuOccupancy gpus = new GpuOccupancy();

  /** Guests that were accepted before a slot was free. */
  final PrefetchQueue prefetchQueue;

  /** The oldest session whose guests may still be on this host. */
  long oldestGuestSession;

  /** True while this daemon is handing over to its successor. */
  boolean isHandingOver;

  /** How long the homes should wait for the next daemon; 0 unless a handover is under way. */
  long restartMillis;

  /** Empty unless this host can receive direct migrations. */
  OptionalLong freeMemoryBytes = OptionalLong.empty();

  /** When the last input was handled, in boot-time milliseconds. */
  long lastInputMillis = Long.MIN_VALUE;

  /** When this daemon started or last recovered from a stall, in boot-time milliseconds. */
  long awakeSinceMillis = Long.MAX_VALUE;

  /** When unanswered migration messages were last resent, in boot-time milliseconds. */
  long lastResendMillis;

  /** Null until the first input, which supplies the start time. */
  ExtensionLog extensionLog;

  private final TreeMap<ProcessId, NavigableMap<Integer, Guest>> guests = new TreeMap<>();
  private final TreeMap<ProcessId, IncomingMigration> incomingMigrations = new TreeMap<>();
  private final TreeMap<NodeName, HomeConnection> connections = new TreeMap<>();
  private final TreeMap<NodeName, Long> acceptedByHome = new TreeMap<>();
  private final LinkedHashMap<String, Set<ProcessId>> tasksByRequestId = new LinkedHashMap<>();
  private Resources allocatedResources = Resources.NONE;
  private int usedSlots;
  private int batchedCount;

  /** True if the host accepts at least its own node's tasks. */
  boolean isOpen() {
    return mode.admitsLocalTasks();
  }

  /** True if the host accepts tasks from this home. */
  boolean admits(NodeName home) {
    return isOpen() && (mode == HostInput.Mode.OPEN || home.equals(self.node()));
  }

  /**
   * True if the guest must be suspended because the machine's owner is active. A slot ends instead,
   * and must run to send its process home.
   */
  boolean isSuspendedForOwner(Guest guest) {
    return isOwnerActive && !guest.id().home().equals(self.node()) && !guest.isSlot();
  }

  GuestTable(HostId self, HostPolicySettings settings, SafetyRules rules) {
    this(self, settings, rules, new PrefetchQueue());
  }

  private GuestTable(
      HostId self, HostPolicySettings settings, SafetyRules rules, PrefetchQueue prefetchQueue) {
    this.self = self;
    this.settings = settings;
    this.rules = rules;
    this.prefetchQueue = prefetchQueue;
    this.oldestGuestSession = self.session();
  }

  GuestTable copy() {
    GuestTable copy = new GuestTable(self, settings, rules, prefetchQueue.copy());
    copy.capacity = capacity;
    copy.mode = mode;
    copy.blocked.copyFrom(blocked);
    copy.failures.copyFrom(failures);
    copy.gpus.copyFrom(gpus);
    copy.lanes.copyFrom(lanes);
    copy.unreachableHomes.addAll(unreachableHomes);
    copy.extensionLog = extensionLog == null ? null : extensionLog.copy();
    copy.isOwnerActive = isOwnerActive;
    copy.reservation = reservation;
    copy.oldestGuestSession = oldestGuestSession;
    copy.isHandingOver = isHandingOver;
    copy.restartMillis = restartMillis;
    copy.freeMemoryBytes = freeMemoryBytes;
    copy.lastResendMillis = lastResendMillis;
    copy.lastInputMillis = lastInputMillis;
    copy.awakeSinceMillis = awakeSinceMillis;
    guests.forEach((id, byIncarnation) -> copy.guests.put(id, new TreeMap<>(byIncarnation)));
    copy.incomingMigrations.putAll(incomingMigrations);
    connections.forEach((home, connection) -> copy.connections.put(home, connection.copy()));
    copy.acceptedByHome.putAll(acceptedByHome);
    tasksByRequestId.forEach(
        (requestId, tasks) -> copy.tasksByRequestId.put(requestId, new HashSet<>(tasks)));
    copy.allocatedResources = allocatedResources;
    copy.usedSlots = usedSlots;
    copy.batchedCount = batchedCount;
    return copy;
  }

  /** Records the time of an input. A long gap since the previous input counts as a stall. */
  void recordInput(long bootMillis) {
    boolean isFirstInput = awakeSinceMillis == Long.MAX_VALUE;
    if (isFirstInput) {
      extensionLog = new ExtensionLog(bootMillis);
    }
    if (isFirstInput
        || bootMillis - lastInputMillis > STALL_INTERVALS * settings.reportIntervalMillis()) {
      awakeSinceMillis = bootMillis;
    }
    lastInputMillis = bootMillis;
  }

  Guest guest(ProcessId id, int incarnation) {
    NavigableMap<Integer, Guest> byIncarnation = guests.get(id);
    return byIncarnation == null ? null : byIncarnation.get(incarnation);
  }

  /** Returns the task's attempts on this host, oldest first. */
  Collection<Guest> guests(ProcessId id) {
    NavigableMap<Integer, Guest> byIncarnation = guests.get(id);
    return byIncarnation == null ? List.of() : byIncarnation.values();
  }

  /** Returns the task's latest attempt on this host, or null. */
  Guest latestAttempt(ProcessId id) {
    NavigableMap<Integer, Guest> byIncarnation = guests.get(id);
    return byIncarnation == null ? null : byIncarnation.lastEntry().getValue();
  }

  /** Selects devices for a request. Returns null if too few are free. */
  Map<String, List<String>> freeDevices(Resources request) {
    return capacity.devices().isEmpty()
        ? Map.of()
        : DeviceAllocator.allocate(
            DeviceAllocator.withoutGpus(capacity.devices(), gpus.withheld(allGuests())),
            request,
            allGuests(),
            awaitedRequests());
  }

  /** True if another program has taken a GPU that an accepted request counted on. */
  boolean lacksUnoccupiedGpus(Resources request) {
    Resources free = freeResources();
    return !gpus.withheld(allGuests()).isEmpty()
        && request.amounts().keySet().stream()
            .anyMatch(name -> DeviceAllocator.isGpu(name) && free.get(name) < 0);
  }

  /** Returns the requests that will need devices next. */
  private List<Resources> awaitedRequests() {
    List<Resources> requests = new ArrayList<>();
    for (Guest guest : allGuests()) {
      if (guest.phase() == Guest.Phase.PREPARING) {
        requests.add(guest.spec().resources());
      }
    }
    if (reservation != null) {
      requests.add(reservation.request());
    }
    return requests;
  }

  List<Guest> allGuests() {
    List<Guest> result = new ArrayList<>();
    guests.values().forEach(byIncarnation -> result.addAll(byIncarnation.values()));
    return result;
  }

  List<Guest> guestsOf(NodeName home) {
    ProcessId firstId = new ProcessId(home, 1, ProcessId.SINGLE);
    List<Guest> result = new ArrayList<>();
    for (var entry : guests.tailMap(firstId, true).entrySet()) {
      if (!entry.getKey().home().equals(home)) {
        break;
      }
      result.addAll(entry.getValue().values());
    }
    return result;
  }

  void put(Guest guest) {
    GuestLifeCycle.check(guest(guest.id(), guest.incarnation()), guest);
    restore(guest);
  }

  /** Adds a guest of an earlier daemon, which may be in any phase. */
  void restore(Guest guest) {
    NavigableMap<Integer, Guest> byIncarnation =
        guests.computeIfAbsent(guest.id(), id -> new TreeMap<>());
    Guest previous = byIncarnation.put(guest.incarnation(), guest);
    batchedCount += countIfBatched(guest) - countIfBatched(previous);
    // The request of an attempt never changes.
    boolean usedCapacity = previous != null && previous.phase().usesCapacity();
    if (usedCapacity != guest.phase().usesCapacity()) {
      updateAllocation(true, guest.spec(), usedCapacity ? -1 : 1);
      if (usedCapacity) {
        onSlotReleased(guest.id());
      }
    }
  }

  private static int countIfBatched(Guest guest) {
    return guest != null && guest.phase() == Guest.Phase.BATCHED ? 1 : 0;
  }

  int batchedCount() {
    return batchedCount;
  }

  /** True if guests wait for a slot, or for their turn in a lane. */
  boolean hasBacklog() {
    return batchedCount > 0 || !prefetchQueue.isEmpty();
  }

  /** True if another attempt of the task may still be running here. */
  boolean hasOtherWorkload(Guest guest) {
    for (Guest other : guests(guest.id())) {
      if (other.incarnation() != guest.incarnation() && other.bodyThere()) {
        return true;
      }
    }
    return false;
  }

  void remove(Guest guest) {
    NavigableMap<Integer, Guest> byIncarnation = guests.get(guest.id());
    Guest previous = byIncarnation.remove(guest.incarnation());
    if (byIncarnation.isEmpty()) {
      guests.remove(guest.id());
    }
    updateAllocation(previous.phase().usesCapacity(), previous.spec(), -1);
    failures.onDropped(guest.id());
    if (previous.phase().usesCapacity()) {
      onSlotReleased(guest.id());
    }
  }

  private void onSlotReleased(ProcessId id) {
    blocked.onSlotReleased(id);
    prefetchQueue.onSlotReleased(id);
  }

  IncomingMigration incomingMigration(ProcessId id) {
    return incomingMigrations.get(id);
  }

  List<IncomingMigration> incomingMigrations() {
    return List.copyOf(incomingMigrations.values());
  }

  void put(IncomingMigration incoming) {
    IncomingMigration previous = incomingMigrations.put(incoming.id(), incoming);
    updateAllocation(previous != null, previous == null ? null : previous.spec(), -1);
    updateAllocation(true, incoming.spec(), 1);
  }

  void remove(IncomingMigration incoming) {
    if (incomingMigrations.remove(incoming.id()) != null) {
      updateAllocation(true, incoming.spec(), -1);
    }
  }

  private void updateAllocation(boolean usesCapacity, JobSpec spec, int sign) {
    if (usesCapacity) {
      usedSlots += sign;
      Resources request = spec == null ? Resources.NONE : spec.resources();
      allocatedResources =
          sign > 0 ? allocatedResources.plus(request) : allocatedResources.minus(request);
    }
  }

  Resources freeResources() {
    Resources free = capacity.resources().minus(blocked.subtractFrom(allocatedResources));
    return capacity.devices().isEmpty()
        ? free
        : free.minus(DeviceAllocator.unrequestedTypes(capacity.devices(), allGuests()))
            .minus(
                DeviceAllocator.unassignedPart(
                    capacity.devices(), gpus.withheld(allGuests()), allGuests()));
  }

  int freeSlots() {
    return Math.max(0, capacity.slots() - unavailableSlots());
  }

  private int unavailableSlots() {
    return usedSlots - blocked.count() + failures.withheldSlots();
  }

  boolean hasCapacity(JobSpec spec) {
    Resources request = spec.resources().sizedFor(capacity.resources());
    int slots =
        request.exclusive() || blocked.subtractFrom(allocatedResources).exclusive()
            ? 1
            : capacity.slots();
    return unavailableSlots() < slots
        && request.consumable().fits(freeResources())
        && request.lackedBy(capacity.resources()) == null;
  }

  /** True if a task that needs neither a free slot nor free cores can join the guests. */
  boolean canOverload(JobSpec spec) {
    return !spec.resources().exclusive()
        && !blocked.subtractFrom(allocatedResources).exclusive()
        && spec.resources()
            .consumable()
            .with(Resources.CORES, 0)
            .fits(freeResources().with(Resources.CORES, 0));
  }

  /** True if the task fits without delaying the job for which capacity is reserved. */
  boolean canBackfill(JobSpec spec, long epochMillis) {
    if (reservation == null) {
      return true;
    }
    List<RunningTask> running = new ArrayList<>();
    for (Guest guest : allGuests()) {
      if (guest.phase().usesCapacity() && !blocked.contains(guest)) {
        running.add(RunningTask.of(guest.spec(), guest.arrivedAtMillis(), epochMillis));
      }
    }
    incomingMigrations
        .values()
        .forEach(
            incoming -> running.add(RunningTask.of(incoming.spec(), epochMillis, epochMillis)));
    return BackfillReservation.backfillOffer(reservation, freeResources(), freeSlots(), running)
        .canBackfill(spec);
  }

  /**
   * Returns why this host can never run the job (no slots, or a missing named resource), or null if
   * it can.
   */
  String unsuitableReason(JobSpec spec) {
    if (capacity.slots() == 0) {
      return self.node() + " does not run tasks";
    }
    String missingResource = spec.resources().lackedBy(capacity.resources());
    return missingResource == null ? null : self.node() + " lacks " + missingResource;
  }

  HomeConnection connection(NodeName home) {
    return connections.computeIfAbsent(home, key -> new HomeConnection(null));
  }

  Map<NodeName, HomeConnection> connections() {
    return connections;
  }

  /** True if an administrator has declared that the home will not return. */
  boolean isForgotten(NodeName home) {
    BooksId booksId = connection(home).booksId();
    return booksId != null && booksId.isForgotten();
  }

  void restoreConnection(BooksId booksId) {
    connections.put(booksId.home(), new HomeConnection(booksId));
  }

  void recordAccepted(NodeName home) {
    acceptedByHome.merge(home, 1L, Long::sum);
  }

  Map<NodeName, Long> acceptedByHome() {
    return acceptedByHome;
  }

  /**
   * Records that a signal or checkpoint request has reached a task. Returns false if it already
   * had. A request for an array has the same ID for all its tasks.
   */
  boolean markRequestSeen(String requestId, ProcessId task) {
    boolean isNew = tasksByRequestId.computeIfAbsent(requestId, _ -> new HashSet<>()).add(task);
    if (tasksByRequestId.size() > REQUEST_IDS_MAX) {
      tasksByRequestId.pollFirstEntry();
    }
    return isNew;
  }
}
