package dev.mosey.node.software;

import dev.mosey.policy.host.GuestView;
import dev.mosey.protocol.id.NodeName;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;

/** Tracks the snapshots that this node must not delete. Thread-safe, and never blocks. */
public final class SnapshotPins {
  /** After a restart, the homes announce their snapshots again within this time. */
  private static final long STARTUP_NANOS = Duration.ofSeconds(10).toNanos();

  /** A home that has been silent this long can send its snapshots again when it returns. */
  private static final long ANNOUNCEMENT_NANOS = Duration.ofMinutes(10).toNanos();

  private record Announced(Set<String> ids, long atNanos) {}

  private final NodeName self;
  private final long startedNanos = System.nanoTime();
  private final Map<NodeName, Announced> byHome = new ConcurrentHashMap<>();
  private volatile List<GuestView> guests = List.of();

  SnapshotPins(NodeName self) {
    this.self = self;
  }

  public void setGuests(List<GuestView> newGuests) {
    guests = newGuests;
  }

  /** Sets the snapshots of a home's unfinished jobs. */
  public void setNeeded(NodeName home, Set<String> ids) {
    byHome.put(home, new Announced(ids, System.nanoTime()));
  }

  public boolean isPinned(String id) {
    long now = System.nanoTime();
    return now - startedNanos < STARTUP_NANOS
        || !byHome.containsKey(self)
        || byHome.entrySet().stream()
            .anyMatch(home ->
                home.getValue().ids().contains(id)
                    && (home.getKey().equals(self)
                        || now - home.getValue().atNanos() < ANNOUNCEMENT_NANOS))
        || hasGuests(id);
  }

  boolean hasGuests(String id) {
    return guests.stream().anyMatch(guest -> id.equals(guest.spec().options().snapshot()));
  }

  boolean hasGuestsOfUser(String user) {
    return guests.stream().anyMatch(guest -> user.equals(guest.spec().user()));
  }
}
