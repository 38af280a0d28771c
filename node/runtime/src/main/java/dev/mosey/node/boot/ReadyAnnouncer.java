package dev.mosey.node.boot;

import dev.mosey.node.cluster.MembershipView;
import dev.mosey.policy.reason.JoinReasons;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.Reason;
import dev.mosey.protocol.key.KeyDirectory;
import dev.mosey.protocol.key.RunNote;
import java.io.IOException;
import java.io.PrintStream;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Reports the progress of joining to the user or tool that started the daemon: the reasons for a
 * delay, then the run file and the ready line. Runs on the main thread.
 */
final class ReadyAnnouncer {
  private static final Logger LOG = LoggerFactory.getLogger(Daemon.class);

  private final NodeName name;
  private final KeyDirectory keyDirectory;
  private final PrintStream out;
  private final PrintStream err;
  private final Set<Reason> reportedJoinBlockers = new HashSet<>();

  /** Null until the node has been announced. */
  private RunNote runNote;

  ReadyAnnouncer(NodeName name, KeyDirectory keyDirectory, PrintStream out, PrintStream err) {
    this.name = name;
    this.keyDirectory = keyDirectory;
    this.out = out;
    this.err = err;
  }

  /** Announces the node the first time that it is a member. */
  void onMembershipChanged(MembershipView view, String httpUrl, String localUrl) {
    if (runNote != null) {
      return;
    }
    if (!view.member()) {
      reportJoinBlockers(view.connectivityProblems());
      return;
    }
    runNote = RunNote.ofThisProcess(name.value(), httpUrl, localUrl);
    try {
      runNote.leave(keyDirectory);
    } catch (IOException e) {
      LOG.warn("event=no-run-note: commands need --node to find this node", e);
    }
    int size = view.members().size();
    out.println("mosd: " + name + " is up in a cluster of " + size + ", " + httpUrl);
    out.flush();
  }

  /**
   * Reports each obstacle once. The tool that started this daemon reads the {@code cause:} line, so
   * all lines are written at once.
   */
  private void reportJoinBlockers(List<Reason> reasons) {
    for (Reason reason : reasons) {
      if (reportedJoinBlockers.add(reason)) {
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

  void removeRunFile() {
    if (runNote != null) {
      runNote.remove(keyDirectory);
    }
  }
}
