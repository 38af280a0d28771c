package dev.mosey.policy.home;

import dev.mosey.policy.lease.ClockReading;
import dev.mosey.policy.reason.InterruptionReasons;
import dev.mosey.protocol.event.BooksEvent.Proof;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.Reason;
import java.util.List;

/** Declares attempts lost when their lease expires or the operator forgets their host. */
final class LeaseExpiry {
  private final Books books;
  private final HomeLinks links;
  private final ClockReading now;

  LeaseExpiry(Books books, HomeLinks links, ClockReading now) {
    this.books = books;
    this.links = links;
    this.now = now;
  }

  /**
   * Handles the tasks whose last lease has expired. Tasks on the home's own node have no lease,
   * unless another machine can take over the job records. A host's reports do not cover tasks on an
   * earlier machine with the same name.
   */
  Decision tick() {
    // Hosts may hold checkpoints taken while the home was down. Restarting the tasks now would lose
    // them.
    if (!links.couldHaveHeard(now)) {
      return Decision.NOTHING;
    }
    ReportReconciler reader = new ReportReconciler(books, links, now);
    for (NodeName node : books.hosts()) {
      boolean own = node.equals(books.openedBy().node()) && !links.leaseRules().ownToo();
      boolean speaks = own || links.speaks(node, books.limits(), now);
      HostLink link = links.host(node);
      long since = own || link == null ? 0 : link.answersSince();
      if (speaks && since == 0 && !books.fromBackup().exists()) {
        continue;
      }
      for (TaskKey task : books.placedAt(node)) {
        TaskState element = books.elementOf(task);
        boolean heard = speaks && element.host().session() >= since;
        if (heard && !isGone(node, task, element)) {
          continue;
        }
        long lease = HomeLinks.leaseOf(books.job(task.job()).spec(), books.limits());
        if (now.bootMillis() >= links.lapsesAt(task, element, lease)) {
          Reason why =
              heard
                  ? InterruptionReasons.missingOnHost(node)
                  : InterruptionReasons.leaseExpired(node, lease);
          reader.lost(task, element, Proof.LEASE_LAPSED, why, heard ? 0 : lastWord(node));
        }
      }
    }
    return new Decision(reader.events(), null);
  }

  /** True if the placement is known only from a backup and the host does not report the task. */
  private boolean isGone(NodeName node, TaskKey task, TaskState element) {
    HostLink link = links.host(node);
    return books.fromBackup().has(task.job(), element.incarnation())
        && (link == null || link.guest(books.processOf(task), element.incarnation()) == null);
  }

  /**
   * Returns when the node last reported, in epoch milliseconds, or the current time if it has not
   * reported since the job records were opened.
   */
  private long lastWord(NodeName node) {
    HostLink link = links.host(node);
    boolean heard = link != null && link.isHeard();
    return heard
        ? now.epochMillis() - (now.bootMillis() - link.receivedMillis())
        : now.epochMillis();
  }

  Decision forget(NodeName node) {
    if (node.equals(books.openedBy().node())) {
      return Decision.refused(
          "bad-request",
          "cannot forget " + node + ": that node holds these job records",
          "run 'mosq cancel' to stop jobs that should not run");
    }
    ReportReconciler reader = new ReportReconciler(books, links, now);
    for (TaskKey task : books.placedAt(node)) {
      Reason why = InterruptionReasons.hostForgotten(node);
      reader.lost(task, books.elementOf(task), Proof.FORGOTTEN, why, lastWord(node));
    }
    return new Decision(
        reader.events(), new BooksReply.Done(List.copyOf(books.placedAt(node)).size()));
  }
}
