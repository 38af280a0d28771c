package dev.mosey.policy.gossip;

import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.wire.HomeUse;
import dev.mosey.protocol.wire.NextJob;
import dev.mosey.protocol.wire.UserLoad;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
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
  private static final int LOAD_BYTES = 96;

  private final HostId self;
  private final Map<NodeName, HomeUse> known = new HashMap<>();
  private boolean changed;

  /** The cached totals, or null if they must be recomputed. */
  private ClusterUsage all;

  /** Creates an empty table. */
  public UsageTable(HostId self) {
    this.self = self;
    known.put(self.node(), new HomeUse(self, 0, Map.of(), Map.of()));
  }

  /** Updates the usage and per-user loads of the local home. */
  public void own(Map<String, Double> users, Map<String, UserLoad> loads) {
    HomeUse last = known.get(self.node());
    if (!last.users().equals(users) || !last.loads().equals(loads)) {
      known.put(self.node(), new HomeUse(self, last.seq() + 1, users, loads, last.next()));
      all = null;
    }
  }

  /** Sets the job that the local home would start next; null means none. */
  public void own(NextJob next) {
    HomeUse last = known.get(self.node());
    known.put(self.node(), new HomeUse(self, last.seq() + 1, last.users(), last.loads(), next));
    all = null;
  }

  /** Merges an entry received by gossip, unless the stored entry is at least as new. */
  public void merge(HomeUse heard) {
    NodeName home = heard.home().node();
    HomeUse last = known.get(home);
    boolean newer =
        last == null
            || heard.home().session() > last.home().session()
            || heard.home().session() == last.home().session() && heard.seq() > last.seq();
    if (newer && !home.equals(self.node())) {
      known.put(home, heard);
      changed = true;
      all = null;
    }
  }

  /** Removes the remote homes that do not match the predicate. */
  public void retain(Predicate<NodeName> wanted) {
    changed |= known.keySet().removeIf(home -> !home.equals(self.node()) && !wanted.test(home));
    all = null;
  }

  /** Returns the entries for one message: the local entry, then a random sample of the others. */
  public List<HomeUse> window(RandomGenerator random) {
    List<HomeUse> others = new ArrayList<>(known.values());
    HomeUse own = known.get(self.node());
    others.remove(own);
    Collections.shuffle(others, random);
    others.addFirst(own);
    List<HomeUse> window = new ArrayList<>();
    int bytes = 0;
    for (HomeUse use : others) {
      bytes += bytes(use);
      if (use.seq() > 0 && bytes <= BYTES_MAX) {
        window.add(use);
      }
    }
    return window;
  }

  private static int bytes(HomeUse use) {
    int bytes = 4 * ENTRY_BYTES;
    if (use.next() != null) {
      bytes += 2 * ENTRY_BYTES + use.next().user().getBytes(StandardCharsets.UTF_8).length;
    }
    for (String user : use.users().keySet()) {
      bytes += ENTRY_BYTES + user.getBytes(StandardCharsets.UTF_8).length;
    }
    for (String user : use.loads().keySet()) {
      bytes += LOAD_BYTES + user.getBytes(StandardCharsets.UTF_8).length;
    }
    return bytes;
  }

  /** Returns whether any remote entry has changed since the last call. */
  public boolean takeChanged() {
    boolean was = changed;
    changed = false;
    return was;
  }

  /** Returns each user's running and pending work, summed over all other homes. */
  public Map<String, UserLoad> loadsElsewhere() {
    Map<String, UserLoad> sum = new TreeMap<>();
    for (HomeUse use : known.values()) {
      if (!use.home().node().equals(self.node())) {
        use.loads().forEach((user, load) -> sum.merge(user, load, UserLoad::plus));
      }
    }
    return sum;
  }

  /** Returns each user's usage, summed over all other homes. */
  public Map<String, Double> elsewhere() {
    Map<String, Double> sum = new TreeMap<>();
    for (HomeUse use : known.values()) {
      if (!use.home().node().equals(self.node())) {
        use.users().forEach((user, used) -> sum.merge(user, used, Double::sum));
      }
    }
    return sum;
  }

  /** Returns the usage at all homes, including the local one. */
  public ClusterUsage all() {
    if (all == null) {
      Map<String, Double> sum = elsewhere();
      known.get(self.node()).users().forEach((user, used) -> sum.merge(user, used, Double::sum));
      all = new ClusterUsage(sum, known);
    }
    return all;
  }
}
