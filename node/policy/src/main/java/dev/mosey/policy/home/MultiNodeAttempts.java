package dev.mosey.policy.home;

import dev.mosey.policy.home.books.Books;
import dev.mosey.policy.home.books.NodeGroup;
import dev.mosey.policy.home.books.TaskKey;
import dev.mosey.policy.home.books.TaskState;
import dev.mosey.policy.lease.ProtocolRule;
import dev.mosey.policy.lease.SafetyRules;
import dev.mosey.policy.reason.NodeReasons;
import dev.mosey.protocol.event.BooksEvent;
import dev.mosey.protocol.event.BooksEvent.Ended;
import dev.mosey.protocol.event.BooksEvent.Outcome;
import dev.mosey.protocol.event.BooksEvent.Proof;
import dev.mosey.protocol.event.BooksEvent.Requeued;
import dev.mosey.protocol.event.BooksEvent.Run;
import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.Cause;
import dev.mosey.protocol.job.Exit;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.JobSpecBuilder;
import dev.mosey.protocol.job.NodeLayout;
import dev.mosey.protocol.job.NodeRequest;
import dev.mosey.protocol.job.Reason;
import dev.mosey.protocol.job.SlurmSpec;
import dev.mosey.protocol.wire.Report;
import dev.mosey.protocol.wire.Report.GuestState;
import dev.mosey.protocol.wire.Report.OutputEnds;
import java.util.List;
import java.util.Objects;
import java.util.Optional;

/**
 * The rules that start and end the nodes of a multi-node attempt together. In between, each node
 * has its own guest and lease, and is reconciled like a single-node task.
 */
final class MultiNodeAttempts {
  private static final SlurmSpec NO_SLURM_SETTINGS = new SlurmSpec(null, null, null, null, null);

  private MultiNodeAttempts() {}

  /** Returns the job as one of its hosts runs it. */
  static JobSpec specFor(JobSpec spec, NodeGroup group, int share) {
    JobSpec own = NodeRequest.of(spec).share(spec, group.shares().get(share).ranks());
    JobSpecBuilder builder =
        own.toBuilder().options(own.options().withLayout(NodeLayout.of(group.shares()), share));
    if (spec.slurm() == null) {
      // Launchers need Slurm's variables. With an output file, the host would also merge stderr.
      builder.slurm(NO_SLURM_SETTINGS).stdoutFile(null);
    }
    return share == 0 ? builder.build() : builder.withoutCommandInputs().build();
  }

  /** True if the task's command must not start yet, because another node may still refuse it. */
  static boolean awaitsOtherNodes(Books books, HomeLinks links, TaskKey task) {
    TaskState state = books.taskState(task);
    return state.group() != null
        && task.share() == 0
        && links.rules().enforces(ProtocolRule.COMMAND_AWAITS_ALL_NODES)
        && !state.hosts().stream()
            .skip(1)
            .map(host -> guestOn(links, host, books.processOf(task), state))
            .allMatch(guest ->
                guest != null
                    && guest.state() instanceof GuestState.Running running
                    && running.startedAtMillis() != 0);
  }

  /** Returns one host's latest report on the current attempt, or null. */
  static Report.Guest guestOn(HomeLinks links, HostId host, ProcessId id, TaskState state) {
    HostLink link = links.host(host.node());
    return link == null || !link.coversSession(host) ? null : link.guest(id, state.incarnation());
  }

  /** Adds the CPU time and memory of the secondary nodes to the first node's report. */
  static Report.Guest withTotalUsage(HomeLinks links, Report.Guest first, TaskState state) {
    List<Report.Guest> all =
        state.hosts().stream()
            .map(host -> guestOn(links, host, first.id(), state))
            .filter(Objects::nonNull)
            .toList();
    return new Report.Guest(
        first.id(),
        first.incarnation(),
        first.state(),
        all.stream().mapToLong(Report.Guest::cpuMillis).sum(),
        all.stream().mapToLong(Report.Guest::rssBytes).sum(),
        first.progress(),
        first.wroteAtMillis(),
        first.checkpointFailure(),
        first.shortLease(),
        first.gpus());
  }

  /** True if a secondary node has only obeyed the order to stop, and has delivered its writes. */
  static boolean hasStoppedAsOrdered(TaskKey task, TaskState state, GuestState reported) {
    return task.share() > 0
        && state.mustStop()
        && (reported instanceof GuestState.Refused
            || (reported instanceof GuestState.Ended ended
                && ended.exit().cause() == Cause.SUPERSEDED));
  }

  /**
   * Returns the event that ends the attempt, once it has stopped on all nodes. The failure of a
   * secondary node overrides the command's exit status, which may be its consequence or may hide
   * it.
   */
  static Optional<BooksEvent> settle(
      TaskKey task, TaskState state, SafetyRules rules, long atMillis) {
    NodeGroup group = state.group();
    if (group.endOf(0).isEmpty()
        || (group.ends().size() < group.shares().size()
            && rules.enforces(ProtocolRule.END_AWAITS_ALL_NODES))) {
      return Optional.empty();
    }
    BooksEvent own = group.endOf(0).orElseThrow().verdict();
    boolean neverRan = own instanceof Requeued requeued && requeued.proof() == Proof.REFUSED;
    if (state.again()) {
      return Optional.of(
          Requeue.requestedByUser(task, state, neverRan ? Proof.REFUSED : Proof.HOST_WORD)
              .toEvent(atMillis));
    }
    if (state.cancelled()) {
      return Optional.of(
          finish(
              task,
              state,
              Outcome.CANCELLED,
              own instanceof Ended ended ? ended.exit() : null,
              atMillis));
    }
    BooksEvent verdict = group.firstFailure().map(BooksEvent.ShareEnded::verdict).orElse(own);
    if (verdict instanceof Ended ended) {
      return Optional.of(
          neverRan && ended.outcome() == Outcome.LOST
              ? new Requeue(task, state, Proof.REFUSED, ended.exit().reason()).toEvent(atMillis)
              : finish(task, state, ended.outcome(), ended.exit(), atMillis));
    }
    Requeued requeued = (Requeued) verdict;
    Requeue requeue =
        new Requeue(
                task,
                state,
                neverRan ? Proof.REFUSED : requeued.proof(),
                Reason.of(requeued.cause(), requeued.why()))
            .withHostLostAt(neverRan ? 0 : requeued.hostLostAt())
            .delayedBy(Math.max(0, requeued.notBefore() - atMillis));
    return Optional.of(
        (requeued.countsAsFailure() ? requeue.asFailure() : requeue).toEvent(atMillis));
  }

  /** The output and the times are those of the command. */
  private static BooksEvent finish(
      TaskKey task, TaskState state, Outcome outcome, Exit exit, long atMillis) {
    Ended own =
        state.group().endOf(0).orElseThrow().verdict() instanceof Ended ended ? ended : null;
    return new Ended(
        task.job(),
        List.of(Run.of(task.position())),
        outcome,
        exit,
        state.incarnation(),
        state.host(),
        own == null ? OutputEnds.NONE : own.ends(),
        own == null ? 0 : own.startedAt(),
        atMillis,
        /* files= */ null,
        /* delivery= */ null,
        own == null ? null : own.exitedAt());
  }

  /** Explains the exit of a secondary node's process, which never ends by itself. */
  static Exit asFailure(Exit exit, NodeName node) {
    Reason reason =
        exit.cause() == null
            ? new Reason(Cause.PROCESS_LOST, "the process that starts job steps has exited")
            : exit.reason();
    return (exit.shellStatus() == 0 ? Exit.code(1) : exit)
        .withReason(NodeReasons.named(node, reason));
  }
}
