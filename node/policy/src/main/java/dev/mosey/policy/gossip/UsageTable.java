package dev.mosey.policy.gossip;

import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.wire.GuestLoad;
import dev.mosey.protocol.wire.HomeUse;
import dev.mosey.protocol.wire.NextJob;
import dev.mosey.protocol.wire.UserLoad;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Predicate;
import java.util.random.RandomGenerator;

/**
 * Stores the latest fair-share usage of each home and selects the entries to gossip. Not
 * thread-safe.
 */
public final class UsageTable {
  /**
   * The approximate budget for usage data in one message. Load reports need the remaining space.
   */
  private static final int BYTES_MAX = 8 * 1024;

  private static final int ENTRY_BYTES = 24;
  private static final int USER_LOAD_BYTES = 112;

  /** Keeps an entry within the budget of a message. */
  private static final int GUEST_LOADS_MAX = 24;

  private final HostId self;
  private final Map<NodeName, HomeUse> usageByHome = new HashMap<>();

  private boolean changed;

  /** The cached totals, or null if they must be recomputed. */
  private ClusterUsage snapshot;

  /** Creates an empty table. */
  public UsageTable(HostId self) {
    this.self = self;
    usageByHome.put(self.node(), new HomeUse(self, 0, Map.of(), Map.of()));
  }

  /**
   * Updates the usage and per-user loads of the local home. Returns true if a user who had no
   * unfinished job now has one.
   */
  public boolean updateLocalUsage(Map<String, Double> usageByUser, Map<String, UserLoad> loads) {
    HomeUse previous = usageByHome.get(self.node());
    if (!previous.users().equals(usageByUser) || !previous.loads().equals(loads)) {
      usageByHome.put(
          self.node(),
          new HomeUse(
              self, previous.seq() + 1, usageByUser, loads, previous.next(), previous.guests()));
      snapshot = null;
    }
    return !previous.loads().keySet().containsAll(loads.keySet());
  }

  /** Sets the job that the local home would start next; null means none. */
  public void updateLocalNextJob(NextJob nextJob) {
    HomeUse previous = usageByHome.get(self.node());
    usageByHome.put(
        self.node(),
        new HomeUse(
            self,
            previous.seq() + 1,
            previous.users(),
            previous.loads(),
            nextJob,
            previous.guests()));
    snapshot = null;
  }

  /** Sets the tasks on this host. Those of absent homes take precedence if there are too many. */
  public void updateLocalGuests(List<GuestLoad> guests) {
    List<GuestLoad> all = new ArrayList<>(guests);
    all.sort(Comparator.comparing(load -> usageByHome.containsKey(load.home())));
    List<GuestLoad> reported = all.stream().limit(GUEST_LOADS_MAX).toList();

    HomeUse previous = usageByHome.get(self.node());
    if (!reported.equals(previous.guests())) {
      usageByHome.put(
          self.node(),
          new HomeUse(
              self,
              previous.seq() + 1,
              previous.users(),
              previous.loads(),
              previous.next(),
              reported));
      changed = true;
      snapshot = null;
    }
  }

  /** Merges an entry received by gossip, unless the stored entry is at least as new. */
  public void merge(HomeUse update) {
    NodeName home = update.home().node();
    HomeUse previous = usageByHome.get(home);
    boolean isNewer =
        previous == null
            || update.home().session() > previous.home().session()
            || update.home().session() == previous.home().session()
                && update.seq() > previous.seq();
    if (isNewer && !home.equals(self.node())) {
      usageByHome.put(home, update);

      changed = true;
      snapshot = null;
    }
  }

  /** Returns the users with unfinished jobs in the last report of each home, including this one. */
  public Map<NodeName, Set<String>> activeUsersByHome() {
    Map<NodeName, Set<String>> users = new HashMap<>();
    usageByHome.forEach((home, usage) -> users.put(home, usage.loads().keySet()));
    return users;
  }

  /** Removes the remote homes that do not match the predicate. */
  public void retain(Predicate<NodeName> filter) {
    changed |=
        usageByHome.keySet().removeIf(home -> !home.equals(self.node()) && !filter.test(home));
    snapshot = null;
  }

  /** Returns the entries for one message: the local entry, then a random sample of the others. */
  public List<HomeUse> window(RandomGenerator random) {
    List<HomeUse> entries = new ArrayList<>(usageByHome.values());
    HomeUse localUsage = usageByHome.get(self.node());
    entries.remove(localUsage);
    Collections.shuffle(entries, random);
    entries.addFirst(localUsage);
    List<HomeUse> window = new ArrayList<>();
    int bytes = 0;
    for (HomeUse usage : entries) {
      bytes += estimateBytes(usage);
      if (usage.seq() > 0 && bytes <= BYTES_MAX) {
        window.add(usage);
      }
    }
    return window;
  }

  private static int estimateBytes(HomeUse usage) {
    int bytes = 4 * ENTRY_BYTES;
    if (usage.next() != null) {
      bytes += 2 * ENTRY_BYTES + usage.next().user().getBytes(StandardCharsets.UTF_8).length;
    }
    for (String user : usage.users().keySet()) {
      bytes += ENTRY_BYTES + user.getBytes(StandardCharsets.UTF_8).length;
    }
    for (String user : usage.loads().keySet()) {
      bytes += USER_LOAD_BYTES + user.getBytes(StandardCharsets.UTF_8).length;
    }
    for (GuestLoad load : usage.guests()) {
      bytes += ENTRY_BYTES + USER_LOAD_BYTES + load.user().getBytes(StandardCharsets.UTF_8).length;
    }
    return bytes;
  }

  /** Returns whether any remote entry has changed since the last call. */
  public boolean takeChanged() {
    boolean wasChanged = changed;
    changed = false;
    return wasChanged;
  }

  /**
   * Returns each user's running and pending work, summed over all other homes. A home's entry is
   * missing or stale if it has failed, so its load is at least what the hosts report of its tasks.
   */
  public Map<String, UserLoad> remoteLoads() {
    Map<NodeName, Map<String, UserLoad>> loadsByHome = new HashMap<>();
    for (HomeUse usage : usageByHome.values()) {
      for (GuestLoad guests : usage.guests()) {
        loadsByHome
            .computeIfAbsent(guests.home(), _ -> new HashMap<>())
            .merge(guests.user(), guests.load(), UserLoad::plus);
      }
    }
    usageByHome.forEach((home, usage) -> {
      Map<String, UserLoad> loads = loadsByHome.computeIfAbsent(home, _ -> new HashMap<>());
      usage.loads().forEach((user, load) -> loads.merge(user, load, UsageTable::max));
    });
    loadsByHome.remove(self.node());
    Map<String, UserLoad> totals = new TreeMap<>();
    for (Map<String, UserLoad> loads : loadsByHome.values()) {
      loads.forEach((user, load) -> totals.merge(user, load, UserLoad::plus));
    }
    return totals;
  }

  private static UserLoad max(UserLoad a, UserLoad b) {
    return new UserLoad(
        Math.max(a.running(), b.running()),
        Math.max(a.waiting(), b.waiting()),
        Math.max(a.cores(), b.cores()),
        Math.max(a.memoryMb(), b.memoryMb()),
        Math.max(a.gpus(), b.gpus()));
  }

  /** Returns each user's usage, summed over all other homes. */
  public Map<String, Double> remoteUsage() {
    Map<String, Double> totals = new TreeMap<>();
    for (HomeUse usage : usageByHome.values()) {
      if (!usage.home().node().equals(self.node())) {
        usage.users().forEach((user, coreSeconds) -> totals.merge(user, coreSeconds, Double::sum));
      }
    }
    return totals;
  }

  /** Returns the usage at all homes, including the local one. */
  public ClusterUsage snapshot() {
    if (snapshot == null) {
      Map<String, Double> totals = remoteUsage();
      usageByHome
          .get(self.node())
          .users()
          .forEach((user, coreSeconds) -> totals.merge(user, coreSeconds, Double::sum));
      snapshot = new ClusterUsage(totals, usageByHome);
    }
    return snapshot;
  }
}
