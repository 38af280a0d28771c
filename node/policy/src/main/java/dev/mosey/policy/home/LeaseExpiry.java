package dev.mosey.policy.home;

import dev.mosey.policy.home.books.Books;
import dev.mosey.policy.home.books.TaskKey;
import dev.mosey.policy.home.books.TaskState;
import dev.mosey.policy.home.message.BooksReply;
import dev.mosey.policy.home.message.Decision;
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
    if (!links.isStartupGraceOver(now)) {
      return Decision.EMPTY;
    }
    ReportReconciler reconciler = new ReportReconciler(books, links, now);
    for (NodeName node : books.hosts()) {
      boolean isLocal =
          node.equals(books.openedBy().node()) && !links.leaseRules().requiresLocalLeases();
      boolean isAlive = isLocal || links.hasReportedRecently(node, books.limits(), now);
      HostLink link = links.host(node);
      long firstSession = isLocal || link == null ? 0 : link.firstSessionOnMachine();
      if (isAlive && firstSession == 0 && !books.backupRecovery().exists()) {
        continue;
      }
      for (TaskKey task : books.placedAt(node)) {
        TaskState taskState = books.taskState(task);
        boolean hasReported = isAlive && taskState.host().session() >= firstSession;
        if (hasReported && !isMissingAfterRestore(node, task, taskState)) {
          continue;
        }
        long leaseMillis = HomeLinks.leaseMillis(books.job(task.job()).spec(), books.limits());
        if (now.bootMillis() >= links.leaseExpiryMillis(task, taskState, leaseMillis)) {
          Reason reason =
              hasReported
                  ? InterruptionReasons.missingOnHost(node)
                  : InterruptionReasons.leaseExpired(node, leaseMillis);
          reconciler.onAttemptLost(
              task,
              taskState,
              Proof.LEASE_LAPSED,
              reason,
              hasReported ? 0 : lastReportMillis(node));
        }
      }
    }
    return Decision.withoutReply(reconciler.events());
  }

  /** True if the placement is known only from a backup and the host does not report the task. */
  private boolean isMissingAfterRestore(NodeName node, TaskKey task, TaskState taskState) {
    HostLink link = links.host(node);
    return books.backupRecovery().contains(task.job(), taskState.incarnation())
        && (link == null || link.guest(books.processOf(task), taskState.incarnation()) == null);
  }

  /**
   * Returns when the node last reported, in epoch milliseconds, or the current time if it has not
   * reported since the job records were opened.
   */
  private long lastReportMillis(NodeName node) {
    HostLink link = links.host(node);
    boolean hasReported = link != null && link.hasReported();
    return hasReported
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
    ReportReconciler reconciler = new ReportReconciler(books, links, now);
    for (TaskKey task : books.placedAt(node)) {
      Reason reason = InterruptionReasons.hostForgotten(node);
      reconciler.onAttemptLost(
          task, books.taskState(task), Proof.FORGOTTEN, reason, lastReportMillis(node));
    }
    return new Decision(
        reconciler.events(), new BooksReply.Done(List.copyOf(books.placedAt(node)).size()));
  }
}
