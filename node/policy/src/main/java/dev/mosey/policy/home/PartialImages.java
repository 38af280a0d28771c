package dev.mosey.policy.home;

import dev.mosey.policy.files.DirectoryRules;
import dev.mosey.policy.home.books.Books;
import dev.mosey.policy.home.books.TaskKey;
import dev.mosey.policy.home.books.TaskState;
import dev.mosey.policy.lease.ClockReading;
import dev.mosey.policy.lease.ProtocolRule;
import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.DirectoryOrigin;
import dev.mosey.protocol.job.Image;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.wire.Orders.Order;
import dev.mosey.protocol.wire.Report;
import dev.mosey.protocol.wire.Report.GuestState;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * The home's rules for a task that has migrated directly. Its start image is {@linkplain
 * Image#partial partial}, so the source's stopped copy protects it until the target runs it, and
 * its last checkpoint afterwards.
 */
final class PartialImages {
  /** Each migration adds a segment to the undo log, which keeps a limited number of them. */
  private static final int MIGRATIONS_PER_CHECKPOINT_MAX = 8;

  private final Books books;
  private final HomeLinks links;
  private final ClockReading now;

  PartialImages(Books books, HomeLinks links, ClockReading now) {
    this.books = books;
    this.links = links;
    this.now = now;
  }

  private static boolean appliesTo(TaskState state) {
    return state != null
        && state.isPlaced()
        && Image.isPartial(state.image())
        && state.checkpointOf() != state.incarnation();
  }

  private Stream<Report.Guest> reportedOn(NodeName node, TaskKey task) {
    HostLink link = links.host(node);
    return link == null ? Stream.empty() : link.guests(books.processOf(task)).stream();
  }

  private Stream<GuestState> sourceStates(TaskKey task, TaskState state) {
    return reportedOn(state.image().at(), task).map(Report.Guest::state);
  }

  /** Returns the reply to the source of a committed migration, or empty if the source must wait. */
  Optional<Order> orderForSource(
      TaskKey task, TaskState state, Report.Guest source, GuestState.AsksToMove request) {
    boolean holdsOnlyCopy =
        appliesTo(state) && !state.mustStop() && state.image().equals(request.image());
    if (holdsOnlyCopy
        && !runsOnTarget(task, state)
        && links.rules().enforces(ProtocolRule.SOURCE_AWAITS_TARGET)) {
      return Optional.empty();
    }
    boolean needsImage = holdsOnlyCopy && outdatesCheckpoint(books.job(task.job()).spec(), state);
    return Optional.of(
        new Order.Moved(source.id(), source.incarnation(), request.move(), needsImage));
  }

  private boolean runsOnTarget(TaskKey task, TaskState state) {
    return reportedOn(state.host().node(), task)
        .anyMatch(guest -> guest.incarnation() == state.incarnation() && hasStarted(guest.state()));
  }

  private static boolean hasStarted(GuestState state) {
    return switch (state) {
      case GuestState.Running running -> running.startedAtMillis() > 0;
      case GuestState.AsksToMove _, GuestState.Ended _ -> true;
      case GuestState.Preparing _, GuestState.Left _, GuestState.Refused _ -> false;
    };
  }

  /**
   * True if the task's files could no longer be rolled back to its checkpoint. The home records
   * only the changes that are made through a mount.
   */
  private static boolean outdatesCheckpoint(JobSpec spec, TaskState state) {
    if (state.checkpoint() == null || spec.exports() == null) {
      return false;
    }
    int migrations = state.incarnation() - state.checkpointOf();
    return migrations > MIGRATIONS_PER_CHECKPOINT_MAX
        || state.moves().reversed().stream()
            .limit(migrations)
            .anyMatch(move -> !mountsAlike(spec, move.from().node(), move.to().node()));
  }

  private static boolean mountsAlike(JobSpec spec, NodeName source, NodeName target) {
    DirectoryOrigin origin = spec.origin();
    return !DirectoryRules.ownsFiles(source, spec)
        && !DirectoryRules.ownsFiles(target, spec)
        && origin.sharedWith().contains(source) == origin.sharedWith().contains(target);
  }

  /** Returns the source that waits for the state of this task on its new host, if there is one. */
  Optional<HostId> waitingSource(TaskKey task, NodeName reporter) {
    TaskState state = books.taskState(task);
    return appliesTo(state)
            && state.host().node().equals(reporter)
            && sourceStates(task, state).anyMatch(GuestState.AsksToMove.class::isInstance)
        ? Optional.of(links.host(state.image().at()).host())
        : Optional.empty();
  }

  /** True if a failed attempt must not be requeued yet, because its image may be completed. */
  boolean awaitsSource(TaskKey task, TaskState state) {
    if (!appliesTo(state) || state.mustStop()) {
      return false;
    }
    NodeName source = state.image().at();
    return links.isFirstReportDue(source, books.limits(), now)
        || (links.hasReportedRecently(source, books.limits(), now)
            && sourceStates(task, state)
                .anyMatch(guest ->
                    guest instanceof GuestState.AsksToMove || guest instanceof GuestState.Running));
  }

  /** Like {@link TaskState#resumeFrom}, but prefers an image that the source has completed. */
  Image resumeFrom(TaskKey task, TaskState state) {
    if (!appliesTo(state)) {
      return state.resumeFrom();
    }
    return sourceStates(task, state)
        .flatMap(guest ->
            guest instanceof GuestState.Left left
                ? Stream.ofNullable(left.image())
                : Stream.<Image>empty())
        .filter(state.image()::hasSameStateAs)
        .findAny()
        .orElse(state.resumeFrom());
  }
}
