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

/** What a node knows of the use at each home, and which of it travels. Not for several threads. */
public final class UsageTable {
  /** Bytes of it in one message, about: the loads need the rest. */
  private static final int BYTES_MAX = 8 * 1024;

  private static final int ENTRY_BYTES = 24;
  private static final int LOAD_BYTES = 96;

  private final HostId self;
  private final Map<NodeName, HomeUse> known = new HashMap<>();
  private boolean changed;

  /** Null when it has to be added up anew. */
  private ClusterUsage all;

  /** Nothing known. */
  public UsageTable(HostId self) {
    this.self = self;
    known.put(self.node(), new HomeUse(self, 0, Map.of(), Map.of()));
  }

  /** What this node's home says of itself. */
  public void own(Map<String, Double> users, Map<String, UserLoad> loads) {
    HomeUse last = known.get(self.node());
    if (!last.users().equals(users) || !last.loads().equals(loads)) {
      known.put(self.node(), new HomeUse(self, last.seq() + 1, users, loads, last.next()));
      all = null;
    }
  }

  /** What would start next at this node's home, or null. */
  public void own(NextJob next) {
    HomeUse last = known.get(self.node());
    known.put(self.node(), new HomeUse(self, last.seq() + 1, last.users(), last.loads(), next));
    all = null;
  }

  /** What another has heard; older news than is known change nothing. */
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

  /** Forgets homes that are not wanted. */
  public void retain(Predicate<NodeName> wanted) {
    changed |= known.keySet().removeIf(home -> !home.equals(self.node()) && !wanted.test(home));
    all = null;
  }

  /** What to send in one message: the own first, of the others some by chance. */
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

  /** Whether the others have used something else since this was last asked. */
  public boolean takeChanged() {
    boolean was = changed;
    changed = false;
    return was;
  }

  /** What the jobs of users have and want at all other homes. */
  public Map<String, UserLoad> loadsElsewhere() {
    Map<String, UserLoad> sum = new TreeMap<>();
    for (HomeUse use : known.values()) {
      if (!use.home().node().equals(self.node())) {
        use.loads().forEach((user, load) -> sum.merge(user, load, UserLoad::plus));
      }
    }
    return sum;
  }

  /** What users have used at all other homes. */
  public Map<String, Double> elsewhere() {
    Map<String, Double> sum = new TreeMap<>();
    for (HomeUse use : known.values()) {
      if (!use.home().node().equals(self.node())) {
        use.users().forEach((user, used) -> sum.merge(user, used, Double::sum));
      }
    }
    return sum;
  }

  /** The use at all homes, the own one too. */
  public ClusterUsage all() {
    if (all == null) {
      Map<String, Double> sum = elsewhere();
      known.get(self.node()).users().forEach((user, used) -> sum.merge(user, used, Double::sum));
      all = new ClusterUsage(sum, known);
    }
    return all;
  }
}
