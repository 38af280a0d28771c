package dev.mosey.node.files.server;

import dev.mosey.node.files.wire.AttemptKey;
import dev.mosey.node.files.wire.Frame;
import java.util.HashMap;
import java.util.Map;

/** The attempts that the job records place on other nodes, as the daemon reports them. */
final class Grants {
  /** The daemon sends a grant before it orders the start, so this only covers scheduling delays. */
  private static final long ARRIVAL_MILLIS = 3_000;

  /** A host, and the digest of the exports that it has mounted. */
  record Client(String host, String exportsKey) {}

  private record Grant(int incarnation, String host, String exportsKey) {}

  private final Map<String, Grant> byTask = new HashMap<>();

  private final ParkedLocks parkedLocks = new ParkedLocks();

  ParkedLocks parkedLocks() {
    return parkedLocks;
  }

  /** Applies the grants in a frame and returns whether an earlier one may have been revoked. */
  synchronized boolean update(Frame frame, boolean replacesAll) {
    boolean isRevoked = replacesAll;
    if (replacesAll) {
      byTask.clear();
    }
    while (frame.hasMore()) {
      String task = frame.readString();
      Grant grant = new Grant(frame.readInt(), frame.readString(), frame.readString());
      String image = frame.readString();
      if (!grant.host().isEmpty()) {
        parkedLocks.onPlaced(task, grant.incarnation(), image);
      }
      isRevoked |= (grant.host().isEmpty() ? byTask.remove(task) : byTask.put(task, grant)) != null;
    }
    notifyAll();
    return isRevoked;
  }

  synchronized void expireParkedLocks() {
    parkedLocks.expire(byTask::containsKey);
  }

  synchronized boolean has(String task) {
    return byTask.containsKey(task);
  }

  synchronized boolean allows(AttemptKey attempt, Client client) {
    return matches(byTask.get(attempt.task()), attempt, client)
        || matches(
            byTask.get(AttemptKey.secondaryName(attempt.task(), client.host())), attempt, client)
        || matches(byTask.get(AttemptKey.stagedName(attempt.task())), attempt, client);
  }

  private static boolean matches(Grant grant, AttemptKey attempt, Client client) {
    return grant != null
        && grant.incarnation() == attempt.incarnation()
        && grant.host().equals(client.host())
        && grant.exportsKey().equals(client.exportsKey());
  }

  /** Like {@link #allows}, but waits for a grant that is still on its way. */
  synchronized boolean await(AttemptKey attempt, Client client) {
    long deadline = FileServer.now() + ARRIVAL_MILLIS;
    try {
      while (!allows(attempt, client) && FileServer.now() < deadline) {
        wait(Math.max(1, deadline - FileServer.now()));
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
    return allows(attempt, client);
  }
}
