package dev.mosey.policy.host;

import dev.mosey.policy.lease.SafetyRules;
import dev.mosey.policy.place.BackfillReservation;
import dev.mosey.policy.place.BackfillReservation.Running;
import dev.mosey.protocol.id.BooksId;
import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.Resources;
import dev.mosey.protocol.wire.RoomWish;
import java.util.ArrayList;
import java.util.Collection;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.TreeMap;

/**
 * The mutable state of a host: its guests, incoming migrations, connections to homes and free
 * capacity.
 */
final class GuestTable {
  private static final int SIGNALS_KEPT = 1_000;

  /**
   * Ticks arrive about once per report interval. A gap of this many intervals means that the daemon
   * was stalled.
   */
  private static final int STILL_REPORTS = 5;

  final HostId self;
  final GuestsSettings settings;
  final SafetyRules rules;
  Capacity capacity = new Capacity(Resources.NONE, 0);
  HostInput.Mode mode = HostInput.Mode.BLOCKED;

  /** True while the machine's owner is active, which suspends the guests of other homes. */
  boolean ownerNeeds;

  /** The job for which capacity is reserved, or null. */
  RoomWish kept;

  /** Guests that were accepted before a slot was free. */
  final PrefetchQueue ahead;

  /** The oldest session whose guests may still be on this host. */
  long continues;

  /** True while this daemon is handing over to its successor. */
  boolean handsOver;

  /** When the last input was handled, in boot-time milliseconds. */
  long handledAtMillis = Long.MIN_VALUE;

  /** When this daemon started or last recovered from a stall, in boot-time milliseconds. */
  long awakeSinceMillis = Long.MAX_VALUE;

  /** When unanswered migration messages were last resent, in boot-time milliseconds. */
  long repeatedAtMillis;

  private final TreeMap<ProcessId, NavigableMap<Integer, Guest>> guests = new TreeMap<>();
  private final TreeMap<ProcessId, IncomingMigration> arrivals = new TreeMap<>();
  private final TreeMap<NodeName, HomeConnection> contacts = new TreeMap<>();
  private final TreeMap<NodeName, Long> accepted = new TreeMap<>();
  private final LinkedHashSet<String> signals = new LinkedHashSet<>();
  private Resources reserved = Resources.NONE;
  private int slotsTaken;

  /** True if the host accepts at least its own node's tasks. */
  boolean open() {
    return mode.admitsOwn();
  }

  /** True if the host accepts tasks from this home. */
  boolean admits(NodeName home) {
    return open() && (mode == HostInput.Mode.OPEN || home.equals(self.node()));
  }

  /** True if the guest must be suspended because the machine's owner is active. */
  boolean rests(Guest guest) {
    return ownerNeeds && !guest.id().home().equals(self.node());
  }

  GuestTable(HostId self, GuestsSettings settings, SafetyRules rules) {
    this(self, settings, rules, new PrefetchQueue());
  }

  private GuestTable(HostId self, GuestsSettings settings, SafetyRules rules, PrefetchQueue ahead) {
    this.self = self;
    this.settings = settings;
    this.rules = rules;
    this.ahead = ahead;
    this.continues = self.session();
  }

  GuestTable copy() {
    GuestTable copy = new GuestTable(self, settings, rules, ahead.copy());
    copy.capacity = capacity;
    copy.mode = mode;
    copy.ownerNeeds = ownerNeeds;
    copy.kept = kept;
    copy.continues = continues;
    copy.handsOver = handsOver;
    copy.repeatedAtMillis = repeatedAtMillis;
    copy.handledAtMillis = handledAtMillis;
    copy.awakeSinceMillis = awakeSinceMillis;
    guests.forEach((id, byIncarnation) -> copy.guests.put(id, new TreeMap<>(byIncarnation)));
    copy.arrivals.putAll(arrivals);
    contacts.forEach((home, contact) -> copy.contacts.put(home, contact.copy()));
    copy.accepted.putAll(accepted);
    copy.signals.addAll(signals);
    copy.reserved = reserved;
    copy.slotsTaken = slotsTaken;
    return copy;
  }

  /** Records the time of an input. A long gap since the previous input counts as a stall. */
  void awakeAt(long bootMillis) {
    boolean first = awakeSinceMillis == Long.MAX_VALUE;
    if (first || bootMillis - handledAtMillis > STILL_REPORTS * settings.reportMillis()) {
      awakeSinceMillis = bootMillis;
    }
    handledAtMillis = bootMillis;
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
  Guest newest(ProcessId id) {
    NavigableMap<Integer, Guest> byIncarnation = guests.get(id);
    return byIncarnation == null ? null : byIncarnation.lastEntry().getValue();
  }

  /** Selects devices for a request. Returns null if too few are free. */
  Map<String, List<String>> freeDevices(Resources wanted) {
    return capacity.devices().isEmpty()
        ? Map.of()
        : DeviceAllocator.choose(capacity.devices(), wanted, all());
  }

  List<Guest> all() {
    List<Guest> result = new ArrayList<>();
    guests.values().forEach(byIncarnation -> result.addAll(byIncarnation.values()));
    return result;
  }

  List<Guest> of(NodeName home) {
    ProcessId first = new ProcessId(home, 1, ProcessId.SINGLE);
    List<Guest> result = new ArrayList<>();
    for (var entry : guests.tailMap(first, true).entrySet()) {
      if (!entry.getKey().home().equals(home)) {
        break;
      }
      result.addAll(entry.getValue().values());
    }
    return result;
  }

  void put(Guest guest) {
    NavigableMap<Integer, Guest> byIncarnation =
        guests.computeIfAbsent(guest.id(), id -> new TreeMap<>());
    Guest old = byIncarnation.put(guest.incarnation(), guest);
    count(old != null && old.phase().takesRoom(), old == null ? null : old.spec(), -1);
    count(guest.phase().takesRoom(), guest.spec(), 1);
  }

  void remove(Guest guest) {
    NavigableMap<Integer, Guest> byIncarnation = guests.get(guest.id());
    Guest old = byIncarnation.remove(guest.incarnation());
    if (byIncarnation.isEmpty()) {
      guests.remove(guest.id());
    }
    count(old.phase().takesRoom(), old.spec(), -1);
  }

  IncomingMigration arrival(ProcessId id) {
    return arrivals.get(id);
  }

  List<IncomingMigration> arrivals() {
    return List.copyOf(arrivals.values());
  }

  void put(IncomingMigration arrival) {
    IncomingMigration old = arrivals.put(arrival.id(), arrival);
    count(old != null, old == null ? null : old.spec(), -1);
    count(true, arrival.spec(), 1);
  }

  void remove(IncomingMigration arrival) {
    if (arrivals.remove(arrival.id()) != null) {
      count(true, arrival.spec(), -1);
    }
  }

  private void count(boolean counts, JobSpec spec, int sign) {
    if (counts) {
      slotsTaken += sign;
      Resources asked = spec == null ? Resources.NONE : spec.resources();
      reserved = sign > 0 ? reserved.plus(asked) : reserved.minus(asked);
    }
  }

  Resources free() {
    return capacity.resources().minus(reserved);
  }

  int freeSlots() {
    return Math.max(0, capacity.slots() - slotsTaken);
  }

  boolean hasRoom(JobSpec spec) {
    return slotsTaken < capacity.slots() && spec.resources().fits(free());
  }

  /** True if the task fits without delaying the job for which capacity is reserved. */
  boolean sparesKept(JobSpec spec, long epochMillis) {
    if (kept == null) {
      return true;
    }
    List<Running> running = new ArrayList<>();
    for (Guest guest : all()) {
      if (guest.phase().takesRoom()) {
        running.add(Running.of(guest.spec(), guest.arrivedAtMillis(), epochMillis));
      }
    }
    arrivals
        .values()
        .forEach(each -> running.add(Running.of(each.spec(), epochMillis, epochMillis)));
    return BackfillReservation.offer(kept, free(), freeSlots(), running).leaves(spec);
  }

  /**
   * Returns why this host can never run the job (no slots, or a missing named resource), or null if
   * it can.
   */
  String unable(JobSpec spec) {
    if (capacity.slots() == 0) {
      return self.node() + " does not run tasks";
    }
    String lacked = spec.resources().lackedBy(capacity.resources());
    return lacked == null ? null : self.node() + " lacks " + lacked;
  }

  HomeConnection contact(NodeName home) {
    return contacts.computeIfAbsent(home, h -> new HomeConnection(null));
  }

  Map<NodeName, HomeConnection> contacts() {
    return contacts;
  }

  void remember(BooksId books) {
    contacts.put(books.home(), new HomeConnection(books));
  }

  void accept(NodeName home) {
    accepted.merge(home, 1L, Long::sum);
  }

  Map<NodeName, Long> accepted() {
    return accepted;
  }

  /**
   * Records the ID of a signal or checkpoint request. Returns false if it is among the recently
   * seen IDs.
   */
  boolean isNewSignal(String request) {
    boolean isNew = signals.add(request);
    if (signals.size() > SIGNALS_KEPT) {
      signals.removeFirst();
    }
    return isNew;
  }
}
