package dev.mosey.node.gateway.query;

import dev.mosey.node.cluster.ClusterLifecycle;
import dev.mosey.node.cluster.MembershipView;
import dev.mosey.node.home.HomeView;
import dev.mosey.node.store.disk.JsonFile;
import dev.mosey.protocol.id.NodeName;
import java.nio.file.Path;
import java.util.Collection;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;

/**
 * Remembers which users had unfinished jobs at each home, so that listings can tell an idle machine
 * that is switched off from a home whose jobs are missing. A file keeps this across restarts.
 */
public final class HomeActivity {
  record Saved(Map<String, Set<String>> usersByHome) {}

  private final JsonFile<Saved> file;
  private final Map<String, Set<String>> usersByHome = new ConcurrentHashMap<>();
  private Saved saved;

  public HomeActivity(Path path) {
    file = new JsonFile<>(path, Saved.class);
    saved = file.read().orElse(new Saved(Map.of()));
    usersByHome.putAll(saved.usersByHome());
  }

  /**
   * Records the latest reports. A reachable node that has sent none has no jobs. Older releases do
   * not report their users, so they never count as idle.
   */
  public void update(Map<NodeName, Set<String>> reports, Collection<MembershipView.Node> nodes) {
    for (MembershipView.Node node : nodes) {
      String name = node.name().value();
      if (node.reachable() && node.hello() != null) {
        if (node.hello().capabilities().contains(ClusterLifecycle.USER_LOADS)) {
          usersByHome.put(name, reports.getOrDefault(node.name(), Set.of()));
        } else {
          usersByHome.remove(name);
        }
      } else if (reports.containsKey(node.name())) {
        usersByHome.replace(name, reports.get(node.name()));
      }
    }
  }

  /** Writes the file if anything has changed. */
  public synchronized void save() {
    Saved current = new Saved(Map.copyOf(usersByHome));
    if (!current.equals(saved)) {
      file.write(current);
      saved = current;
    }
  }

  /** True if the home last reported no unfinished job of the user, or of anyone if that is null. */
  public boolean wasIdle(NodeName home, String user) {
    Set<String> users = usersByHome.get(home.value());
    return users != null
        && (user == null
            ? users.isEmpty()
            : !users.contains(user) && users.size() < HomeView.SHARED_USERS_MAX);
  }
}
