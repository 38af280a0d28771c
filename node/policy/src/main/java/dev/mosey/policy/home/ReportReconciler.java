package dev.mosey.policy.home;

import dev.mosey.policy.end.ExitClassifier;
import dev.mosey.policy.lease.ClockReading;
import dev.mosey.policy.lease.GrantedLeases;
import dev.mosey.policy.reason.InterruptionReasons;
import dev.mosey.policy.reason.NodeReasons;
import dev.mosey.protocol.event.BooksEvent;
import dev.mosey.protocol.event.BooksEvent.Outcome;
import dev.mosey.protocol.event.BooksEvent.Proof;
import dev.mosey.protocol.event.BooksEvent.Run;
import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.Cause;
import dev.mosey.protocol.job.Exit;
import dev.mosey.protocol.job.FrozenBy;
import dev.mosey.protocol.job.Image;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.Reason;
import dev.mosey.protocol.wire.Report;
import dev.mosey.protocol.wire.Report.GuestState;
import dev.mosey.protocol.wire.Report.OutputEnds;
import dev.mosey.protocol.wire.Report.RefusalCode;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;

/**
 * Reconciles a host's report with the job records, and produces the resulting events. Only a task's
 * current attempt is considered. {@link OrdersWriter} stops or drops older attempts.
 */
final class ReportReconciler {
  /** The number of retries for a task that exits instead of checkpointing. */
  static final int UNSAVED_MAX = 8;

  private final Books books;
  private final HomeLinks links;
  private final ClockReading now;
  private final List<BooksEvent> events = new ArrayList<>();

  ReportReconciler(Books books, HomeLinks links, ClockReading now) {
    this.books = books;
    this.links = links;
    this.now = now;
  }

  Decision decide(Report report) {
    HostId host = report.host();
    Set<TaskKey> spokenOf = new HashSet<>();
    for (Report.Guest guest : report.guests()) {
      TaskKey task = books.taskOf(guest.id());
      TaskState element = task == null ? null : books.elementOf(task);
      if (element != null && guest.state() instanceof GuestState.Left left && left.cutOff()) {
        clear(task, element, guest.incarnation(), host);
      }
      if (element != null && concerns(element, guest, host) && read(task, element, guest, host)) {
        spokenOf.add(task);
      }
    }
    if (!report.partial()) {
      HostLink link = links.host(host.node());
      for (TaskKey task : books.placedAt(host.node())) {
        TaskState element = books.elementOf(task);
        // A task whose placement is known only from a backup may have migrated since.
        boolean known =
            !books.fromBackup().has(task.job(), element.incarnation())
                && (link == null || element.host().session() >= link.answersSince());
        if (known && element.host().session() < host.session() && !spokenOf.contains(task)) {
          Reason why = InterruptionReasons.hostRestarted(host.node());
          lost(task, element, Proof.HOST_WORD, why, now.epochMillis());
        } else if (known && links.isGivenUp(books, task, now)) {
          notTaken(task, element, InterruptionReasons.notAcknowledged(host.node()));
        }
      }
    }
    return new Decision(events, null);
  }

  /**
   * True if the guest is the task's current attempt, and the task is on this host or was until its
   * lease expired.
   */
  private static boolean concerns(TaskState element, Report.Guest guest, HostId host) {
    return element.incarnation() == guest.incarnation()
        && element.host() != null
        && element.host().node().equals(host.node())
        && element.host().session() <= host.session()
        && (element.isPlaced() || element.phase() == TaskState.Phase.WAITING && element.lapsed());
  }

  /**
   * Reconciles one guest. Returns true if that produced an event or the guest was carried over from
   * an earlier session.
   */
  private boolean read(TaskKey task, TaskState element, Report.Guest guest, HostId host) {
    int before = events.size();
    switch (guest.state()) {
      case GuestState.Preparing() -> {}
      case GuestState.Running running -> {
        // The guest was handed over to a newer session, or has exited and is still sending its
        // output.
        return element.host().session() < host.session();
      }
      case GuestState.AsksToMove asks -> {
        if (element.isPlaced() && holds(element, host)) {
          asksToMove(task, element, asks);
        }
      }
      case GuestState.Left left -> left(task, element, left, host);
      case GuestState.Refused refused -> refused(task, element, refused);
      case GuestState.Ended ended -> {
        if (MemoryRequests.isLearnt(books.job(task.job()).spec())) {
          links.used(task.job(), guest.rssBytes());
        }
        ended(task, element, ended, host);
      }
    }
    return events.size() > before;
  }

  private boolean holds(TaskState element, HostId host) {
    HostLink link = links.host(host.node());
    return link == null ? element.host().equals(host) : link.holds(element.host());
  }

  private void asksToMove(TaskKey task, TaskState element, GuestState.AsksToMove asks) {
    if (asks.move() <= element.move()) {
      return;
    }
    String obstacle = obstacle(element, asks.target());
    if (obstacle != null) {
      events.add(
          new BooksEvent.MoveAborted(
              task.job(), task.position(), asks.move(), obstacle, now.epochMillis()));
      return;
    }
    events.add(
        new BooksEvent.Moved(
            task.job(),
            task.position(),
            element.host(),
            asks.target(),
            books.fromBackup().next(task.job(), element.incarnation()),
            asks.move(),
            asks.image(),
            asks.reason(),
            asks.predictedGainSeconds(),
            asks.pausedAtMillis(),
            now.epochMillis()));
  }

  private String obstacle(TaskState element, HostId target) {
    HostLink link = links.host(target.node());
    if (element.cancelled()) {
      return "the task was cancelled";
    }
    if (FreezeOrders.isWished(element)) {
      return "the task is being frozen";
    }
    if (target.node().equals(element.host().node())) {
      return "the task is already on that node";
    }
    return link != null && link.host().session() > target.session()
        ? target.node() + " was restarted"
        : null;
  }

  private void left(TaskKey task, TaskState element, GuestState.Left left, HostId host) {
    if (element.cancelled()) {
      cancelled(task, element, Proof.HOST_WORD, unseen(left.ends(), null), host);
      return;
    }
    if (!element.isPlaced()) {
      // The task was requeued when its lease expired, and the host may now have a newer image.
      if (left.image() != null
          && HomeCommands.needs(element, element.incarnation(), left.image())) {
        leave(task, element, left.image(), left);
      }
      return;
    }
    if (left.image() == null && !books.job(task.job()).spec().restartsWhenLost()) {
      end(task, element, Outcome.LOST, unseen(left.ends(), left.reason()), host);
      return;
    }
    Image from = left.image() != null ? left.image() : element.resumeFrom();
    leave(task, element, from, left);
  }

  private void leave(TaskKey task, TaskState element, Image from, GuestState.Left left) {
    FrozenBy frozen = FreezeOrders.whoFroze(element, left.frozen());
    // Back off exponentially, so that the task does not oscillate around the hosts' freeze
    // thresholds.
    boolean byHost = frozen != null && frozen != FrozenBy.HAND && !FreezeOrders.isWished(element);
    long rest = byHost ? books.limits().retry().restMillis(element.freezes()) : 0;
    long notBefore = rest == 0 ? 0 : now.epochMillis() + rest;
    requeue(task, element, Proof.HOST_WORD, from, left.reason(), false, 0, notBefore, frozen);
  }

  private void refused(TaskKey task, TaskState element, GuestState.Refused refused) {
    if (element.cancelled()) {
      cancelled(task, element, Proof.REFUSED, unseen(OutputEnds.NONE, null), element.host());
      return;
    }
    if (!element.isPlaced()) {
      return;
    }
    boolean isUnusable =
        refused.code() == RefusalCode.IMAGE_STALE
            || refused.code() == RefusalCode.RESTORE_FAILED
                && givesUpImage(books, links, task, element, now);
    if (isUnusable) {
      restartWithoutImage(task, element, refused);
      return;
    }
    boolean lacksImage = refused.code() == RefusalCode.NO_IMAGE && element.image() != null;
    Image from = lacksImage ? afterNoImage(task, element) : element.resumeFrom();
    Reason why =
        NodeReasons.named(
            element.host().node(), NodeReasons.refused(refused.code(), refused.why()));
    if (!Objects.equals(from, element.image())) {
      why = InterruptionReasons.withFallback(why, from);
    }
    requeue(task, element, Proof.REFUSED, from, why, false);
  }

  /** True if restoring the task's image has failed too often to try again. */
  static boolean givesUpImage(
      Books books, HomeLinks links, TaskKey task, TaskState element, ClockReading now) {
    RestoreFailures failures = links.restoreFailures(task);
    NodeName host = element.host().node();
    NodeName source = element.lastRanOn();
    boolean waitsForSource =
        source != null && !source.equals(host) && links.speaks(source, books.limits(), now);
    return failures != null && failures.isHopeless(host, waitsForSource);
  }

  /**
   * Does not fall back to an earlier checkpoint, because the task's files have changed even more
   * since then.
   */
  private void restartWithoutImage(TaskKey task, TaskState element, GuestState.Refused refused) {
    Reason why = InterruptionReasons.restoreFailed(element.host().node(), refused.why());
    if (books.job(task.job()).spec().restartsWhenLost()) {
      requeue(task, element, Proof.REFUSED, null, why, false);
    } else {
      end(task, element, Outcome.LOST, unseen(OutputEnds.NONE, why), element.host());
    }
  }

  /**
   * Chooses the image to use after a host could not fetch one. The fallbacks are the home's
   * checkpoint, then after repeated failures the previous checkpoint, then null for a restart.
   */
  private Image afterNoImage(TaskKey task, TaskState element) {
    Image kept = element.checkpoint();
    boolean wasKept = kept != null && kept.equals(element.image());
    if (!wasKept) {
      return kept;
    }
    return links.noImage(task).size() < HomeLinks.NO_IMAGE_MAX ? kept : element.earlier();
  }

  private void ended(TaskKey task, TaskState element, GuestState.Ended told, HostId host) {
    JobSpec spec = books.job(task.job()).spec();
    boolean needsFiles = spec.staging() != null && spec.staging().required() != null;
    Exit exit = needsFiles ? ExitClassifier.withFiles(told.exit()) : told.exit();
    GuestState.Ended ended =
        new GuestState.Ended(
            exit, told.ends(), told.startedAtMillis(), told.endedAtMillis(), told.files());
    ExitClassifier verdict = ExitClassifier.of(exit);
    if (element.cancelled()) {
      cancelled(task, element, Proof.HOST_WORD, ended, host);
    } else if (verdict == ExitClassifier.GOOD) {
      end(task, element, Outcome.DONE, ended, host);
    } else if (element.failures() < tries(spec, exit)) {
      boolean unlucky = verdict == ExitClassifier.UNLUCKY;
      Reason why = InterruptionReasons.failed(host.node(), ExitClassifier.shown(exit));
      Image from = unlucky ? element.resumeFrom() : null;
      long rest = books.limits().retry().restMillis(element.failures());
      long notBefore = rest == 0 ? 0 : now.epochMillis() + rest;
      requeue(task, element, Proof.HOST_WORD, from, why, true, 0, notBefore, null);
    } else {
      end(task, element, Outcome.FAILED, ended, host);
    }
  }

  /**
   * Returns the retry limit for an exit. A task that ran out of memory may succeed elsewhere, but
   * is limited like a poison task so that it cannot exhaust host after host. A task that was asked
   * to checkpoint before it was ready also gets a few retries.
   */
  private int tries(JobSpec spec, Exit exit) {
    boolean elsewhere =
        ExitClassifier.of(exit) == ExitClassifier.UNLUCKY && spec.restartsWhenLost();
    int least = exit.cause() == Cause.NOT_SAVED ? UNSAVED_MAX : books.limits().poisonAfter() - 1;
    return elsewhere ? Math.max(spec.retries(), least) : spec.retries();
  }

  /** Clears a node loss counted against the task, because the host was only partitioned. */
  private void clear(TaskKey task, TaskState element, int incarnation, HostId host) {
    boolean charged =
        element.losses().stream()
            .anyMatch(l -> l.incarnation() == incarnation && l.node().equals(host.node()));
    if (charged) {
      events.add(
          new BooksEvent.Cleared(task.job(), task.position(), incarnation, now.epochMillis()));
    }
  }

  /**
   * Requeues or finishes a task whose current attempt is known to have stopped without reporting an
   * exit.
   *
   * @param hostLostAt when the host was lost, in epoch milliseconds; 0 if it was not
   */
  void lost(TaskKey task, TaskState element, Proof proof, Reason why, long hostLostAt) {
    if (element.cancelled()) {
      cancelled(task, element, proof, unseen(OutputEnds.NONE, null), element.host());
    } else if (books.job(task.job()).spec().restartsWhenLost()) {
      long charged = mayHaveRun(task, element) && books.limits().poisonAfter() > 0 ? hostLostAt : 0;
      requeue(task, element, proof, element.resumeFrom(), why, false, charged, 0, null);
    } else {
      end(task, element, Outcome.LOST, unseen(OutputEnds.NONE, why), element.host());
    }
  }

  /**
   * Handles a placement that the host never acknowledged. A task that never ran is requeued even if
   * its job forbids restarts.
   */
  private void notTaken(TaskKey task, TaskState element, Reason why) {
    if (element.cancelled() || mayHaveRun(task, element)) {
      lost(task, element, Proof.LEASE_LAPSED, why, 0);
    } else {
      requeue(task, element, Proof.LEASE_LAPSED, element.resumeFrom(), why, false);
    }
  }

  /**
   * True if the host reported that the attempt started, or could have done so before the job
   * records were reopened.
   */
  private boolean mayHaveRun(TaskKey task, TaskState element) {
    GrantedLeases.Grant grant = links.leases().of(task, element.incarnation());
    boolean placedByThisOpening = grant != null && grant.placedMillis() != Long.MIN_VALUE;
    return !placedByThisOpening || links.hasRun(task, element.incarnation());
  }

  List<BooksEvent> events() {
    return events;
  }

  private void requeue(
      TaskKey task, TaskState element, Proof proof, Image from, Reason why, boolean failure) {
    requeue(task, element, proof, from, why, failure, 0, 0, null);
  }

  private void requeue(
      TaskKey task,
      TaskState element,
      Proof proof,
      Image from,
      Reason why,
      boolean failure,
      long hostLostAt,
      long notBefore,
      FrozenBy frozen) {
    events.add(
        new BooksEvent.Requeued(
            task.job(),
            task.position(),
            element.incarnation(),
            proof,
            from,
            Reason.textOf(why),
            failure,
            now.epochMillis(),
            hostLostAt,
            notBefore,
            frozen,
            Reason.causeOf(why)));
  }

  /**
   * Converts the start time to the home's clock, because the host's may be minutes off. Returns 0
   * if the task never started.
   */
  private long startOf(GuestState.Ended ended) {
    long ran = ended.endedAtMillis() - ended.startedAtMillis();
    return ended.startedAtMillis() == 0 ? 0 : now.epochMillis() - Math.max(0, ran);
  }

  /**
   * Builds the final state of an attempt for which only the output offsets and a reason are known.
   */
  private static GuestState.Ended unseen(OutputEnds ends, Reason why) {
    return new GuestState.Ended(why == null ? null : Exit.withoutStatus(why), ends, 0, 0);
  }

  /** Finishes a task that the user cancelled, or requeues it if the user requested a restart. */
  private void cancelled(
      TaskKey task, TaskState element, Proof proof, GuestState.Ended ended, HostId host) {
    if (element.again()) {
      events.add(restartedByUser(task, element, proof, now.epochMillis()));
    } else {
      end(task, element, Outcome.CANCELLED, ended, host);
    }
  }

  static BooksEvent restartedByUser(TaskKey task, TaskState state, Proof proof, long atMillis) {
    return new BooksEvent.Requeued(
        task.job(),
        task.position(),
        state.incarnation(),
        proof,
        null,
        InterruptionReasons.RESTART_REQUESTED.text(),
        false,
        atMillis,
        0,
        0,
        null,
        InterruptionReasons.RESTART_REQUESTED.cause());
  }

  private void end(
      TaskKey task, TaskState element, Outcome outcome, GuestState.Ended ended, HostId host) {
    boolean left = ended.files() != null && books.job(task.job()).spec().staging() != null;
    events.add(
        new BooksEvent.Ended(
            task.job(),
            List.of(Run.of(task.position())),
            outcome,
            ended.exit() == null ? null : ExitClassifier.shown(ended.exit()),
            element.incarnation(),
            host,
            ended.ends(),
            // After a migration, use the start time on the first host.
            element.movesCount() > 0 ? element.sinceMillis() : startOf(ended),
            now.epochMillis(),
            left ? ended.files().blob() : null));
  }
}
