package dev.mosey.policy.home;

import dev.mosey.policy.home.books.Books;
import dev.mosey.policy.home.books.TaskKey;
import dev.mosey.policy.home.books.TaskState;
import dev.mosey.policy.home.message.BooksReply;
import dev.mosey.policy.home.message.Decision;
import dev.mosey.policy.lease.ClockReading;
import dev.mosey.policy.lease.GrantedLeases;
import dev.mosey.policy.lease.ProtocolRule;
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
    reconciler.reconcileRestartedTargets();
    if (!reconciler.events().isEmpty()) {
      return Decision.withoutReply(reconciler.events());
    }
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
        boolean isLost =
            hasReported
                ? now.bootMillis() >= expiryMillis(task)
                : now.bootMillis() >= earliestLossMillis(task) && isLossConfirmed(task);
        if (isLost && !new PartialImages(books, links, now).awaitsSource(task, taskState)) {
          Reason reason =
              hasReported
                  ? InterruptionReasons.missingOnHost(node)
                  : expiryReason(
                      node,
                      links.limitIfUnconfirmed(
                          books, task, links.enforcedLeaseMillis(books, task)));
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

  private Reason expiryReason(NodeName host, long leaseMillis) {
    return links.peers().isRemote(host) && links.connectivity().isIsolated()
        ? InterruptionReasons.homeCutOff(books.home(), host)
        : InterruptionReasons.leaseExpired(host, leaseMillis);
  }

  /** Returns when a placed task's lease and any grace period after the home's absence are over. */
  long earliestLossMillis(TaskKey task) {
    HostLink link = links.host(books.taskState(task).host().node());
    long reportedMillis =
        link != null && link.hasReported() ? link.receivedMillis() : Long.MIN_VALUE;
    long millis = Math.max(expiryMillis(task), links.connectivity().wakeGraceEnd(reportedMillis));
    if (link != null
        && books.job(task.job()).spec().survivesLeaseExpiry()
        && !links.isUnconfirmed(books, task)) {
      // The keeper has only suspended the task, and the next daemon resumes it.
      millis = Math.max(millis, link.restartDeadlineMillis());
    }
    return needsContact(books, links, task)
        ? Math.max(millis, links.connectivity().reconnectGraceEnd(reportedMillis))
        : millis;
  }

  private long expiryMillis(TaskKey task) {
    return links.leaseExpiryMillis(books, task);
  }

  private boolean isLossConfirmed(TaskKey task) {
    TaskState taskState = books.taskState(task);
    long expiryMillis = expiryMillis(task);
    if (needsContact(books, links, task) && links.connectivity().contactMillis() < expiryMillis) {
      return false;
    }
    long waitMillis = links.leaseRules().homeWaitMillis(links.enforcedLeaseMillis(books, task));
    return !links.mayBeExtended(task, taskState)
        || !links.rules().enforces(ProtocolRule.HOME_CONSULTS_WITNESSES)
        || links
            .evidence()
            .confirmsExpiry(
                taskState.host().node(), taskState.witnesses(), expiryMillis, waitMillis);
  }

  /**
   * True if the host may be keeping work that the home would discard by mistaking its own isolation
   * for the host's failure. A home that can write to a shared database is not isolated.
   */
  private static boolean needsContact(Books books, HomeLinks links, TaskKey task) {
    TaskState taskState = books.taskState(task);
    GrantedLeases.Grant grant = links.leases().latestGrant(task, taskState.incarnation());
    boolean mayHaveStarted = grant == null || grant.untilMillis() > grant.placedMillis();
    return books.job(task.job()).spec().survivesLeaseExpiry()
        && mayHaveStarted
        && !links.isUnconfirmed(books, task)
        && !taskState.cancelled()
        && links.peers().isRemote(taskState.host().node())
        && !links.leaseRules().requiresLocalLeases()
        && links.rules().enforces(ProtocolRule.HOME_NEEDS_CONTACT);
  }

  /** True if, as things stand, no other node would confirm the loss of a placed task's host. */
  static boolean lacksConfirmation(Books books, HomeLinks links, TaskKey task) {
    TaskState taskState = books.taskState(task);
    if (needsContact(books, links, task)
        && !links.peers().hasOtherRemotePeer(taskState.host().node())) {
      return true;
    }
    if (!links.mayBeExtended(task, taskState)) {
      return false;
    }
    long reachableCount =
        taskState.witnesses().nodes().stream()
            .map(links.peers().peers()::get)
            .filter(peer -> peer != null && peer.isReachable())
            .count();
    return reachableCount < taskState.witnesses().homeQuorum();
  }

  /** True if the witnesses should have confirmed the loss by now, so the host may be extending. */
  boolean isConfirmationOverdue(TaskKey task) {
    return links.mayBeExtended(task, books.taskState(task))
        && now.bootMillis() - books.limits().reportTimeoutMillis() > earliestLossMillis(task);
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

  Decision forget(NodeName node, long atMillis) {
    if (node.equals(books.openedBy().node())) {
      return Decision.refused(
          "bad-request",
          "cannot forget " + node + ": that node holds these job records",
          "run 'mosq cancel' to stop jobs that should not run");
    }
    ReportReconciler reconciler = new ReportReconciler(books, links, now);
    List<TaskKey> tasks =
        books.placedAt(node).stream()
            .filter(task -> books.taskState(task).sinceMillis() <= atMillis)
            .toList();
    for (TaskKey task : tasks) {
      Reason reason = InterruptionReasons.hostForgotten(node);
      reconciler.onAttemptLost(
          task, books.taskState(task), Proof.FORGOTTEN, reason, lastReportMillis(node));
    }
    return new Decision(reconciler.events(), new BooksReply.Done(tasks.size()));
  }
}
