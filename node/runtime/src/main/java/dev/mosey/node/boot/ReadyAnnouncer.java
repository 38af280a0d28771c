package dev.mosey.node.boot;

import dev.mosey.node.cluster.MembershipView;
import dev.mosey.policy.reason.JoinReasons;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.Reason;
import java.io.PrintStream;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Set;

/**
 * Reports the progress of joining to the user or tool that started the daemon: the reasons for a
 * delay, then the ready line. Runs on the main thread.
 */
final class ReadyAnnouncer {

  /** A node that waits for its cluster or its network must not hold up the machine's boot. */
  private static final Duration JOIN_WAIT_MAX = Duration.ofSeconds(15);

  private final SystemdNotifier systemd = new SystemdNotifier(System.getenv("NOTIFY_SOCKET"));
  private final NodeName name;

  private final PrintStream out;
  private final PrintStream err;
  private final Set<Reason> reportedJoinBlockers = new HashSet<>();

  private boolean isAnnounced;

  ReadyAnnouncer(NodeName name, PrintStream out, PrintStream err) {
    this.name = name;

    this.out = out;
    this.err = err;
  }

  void onPortsOpen() {
    systemd.setStatus(name + " has not joined its cluster yet");
    systemd.readyAfter(JOIN_WAIT_MAX);
  }

  /** Announces the node the first time that it is a member. */
  void onMembershipChanged(MembershipView view, String httpUrl) {
    if (isAnnounced) {
      return;
    }
    if (!view.member()) {
      reportJoinBlockers(view.connectivityProblems());
      return;
    }
    isAnnounced = true;
    int size = view.members().size();
    out.println("mosd: " + name + " is up in a cluster of " + size + ", " + httpUrl);
    out.flush();
    systemd.setStatus(name + " is up");
    systemd.readyAfter(Duration.ZERO);
  }

  /**
   * Reports each obstacle once. The tool that started this daemon reads the {@code cause:} line, so
   * all lines are written at once.
   */
  private void reportJoinBlockers(List<Reason> reasons) {
    for (Reason reason : reasons) {
      if (reportedJoinBlockers.add(reason)) {
        systemd.setStatus(name + " has not joined its cluster: " + reason.text());
        String hint = JoinReasons.hint(reason.cause());
        err.print(
            "mosd: "
                + name
                + " has not joined its cluster: "
                + reason.text()
                + "\n"
                + (hint == null ? "" : "hint: if this is the right cluster, " + hint + "\n")
                + "cause: "
                + reason.cause().word()
                + "\n");
        err.flush();
      }
    }
  }
}
