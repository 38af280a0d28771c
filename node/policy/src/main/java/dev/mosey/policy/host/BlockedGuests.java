package dev.mosey.policy.host;

import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.Resources;
import java.util.HashMap;
import java.util.Map;
import java.util.Set;

/**
 * Decides which guests are blocked on an absent home. They lend their slots and cores to other
 * jobs, but keep their memory and devices. A home that answers does not count, because it would
 * fill the slots with further tasks that block.
 */
final class BlockedGuests {
  private static final long BLOCKED_AFTER_MILLIS = 10_000;

  private final Map<NodeName, Long> ordersAtMillis = new HashMap<>();
  private final Map<ProcessId, Long> activeAtMillis = new HashMap<>();
  private final Map<ProcessId, Resources> lentResources = new HashMap<>();

  void copyFrom(BlockedGuests other) {
    ordersAtMillis.putAll(other.ordersAtMillis);
    activeAtMillis.putAll(other.activeAtMillis);
    lentResources.putAll(other.lentResources);
  }

  /** The home's guests take their cores back at once, even if that overloads the host. */
  void onOrders(NodeName home, HostTransition transition) {
    ordersAtMillis.put(home, transition.now.bootMillis());
    if (lentResources.keySet().removeIf(id -> id.home().equals(home))) {
      transition.markChanged();
    }
  }

  /** Records that a guest is not waiting for its home. */
  void onActive(ProcessId id, long bootMillis) {
    activeAtMillis.put(id, bootMillis);
  }

  void onSlotReleased(ProcessId id) {
    activeAtMillis.remove(id);
    lentResources.remove(id);
  }

  void update(Guest guest, HostTransition transition) {
    if (!guest.phase().usesCapacity() || isBlocked(guest, transition) == contains(guest)) {
      return;
    }
    if (lentResources.remove(guest.id()) == null) {
      Map<String, Double> amounts = new HashMap<>(guest.spec().resources().amounts());
      amounts.keySet().retainAll(Set.of(Resources.CORES, Resources.EXCLUSIVE));
      lentResources.put(guest.id(), Resources.of(amounts));
    }
    transition.markChanged();
  }

  /** A guest that waits to enter its mount, or to deliver its last writes, reports no activity. */
  private boolean isBlocked(Guest guest, HostTransition transition) {
    long awakeSinceMillis = transition.table.awakeSinceMillis;
    long limitMillis = transition.now.bootMillis() - BLOCKED_AFTER_MILLIS;
    NodeName home = guest.id().home();
    if (!guest.bodyThere()
        || home.equals(transition.table.self.node())
        || ordersAtMillis.getOrDefault(home, awakeSinceMillis) > limitMillis) {
      return false;
    }
    long unknownMillis = guest.spec().exports() == null ? Long.MAX_VALUE : awakeSinceMillis;
    return transition.isSuspendedForHome(guest)
        || activeAtMillis.getOrDefault(guest.id(), unknownMillis) <= limitMillis;
  }

  boolean contains(Guest guest) {
    return guest.phase().usesCapacity() && lentResources.containsKey(guest.id());
  }

  int count() {
    return lentResources.size();
  }

  /** Returns an allocation without the lent resources. */
  Resources subtractFrom(Resources allocated) {
    Resources remaining = allocated;
    for (Resources lent : lentResources.values()) {
      remaining = remaining.minus(lent);
    }
    return remaining;
  }
}
