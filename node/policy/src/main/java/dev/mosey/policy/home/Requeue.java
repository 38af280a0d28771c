package dev.mosey.policy.home;

import dev.mosey.policy.home.books.TaskKey;
import dev.mosey.policy.home.books.TaskState;
import dev.mosey.policy.reason.InterruptionReasons;
import dev.mosey.protocol.event.BooksEvent;
import dev.mosey.protocol.event.BooksEvent.Proof;
import dev.mosey.protocol.job.FrozenBy;
import dev.mosey.protocol.job.Image;
import dev.mosey.protocol.job.Reason;

/**
 * Builds the event that returns a task to the queue. By default, the task restarts from the
 * beginning without a delay, and the attempt does not count as a failure.
 */
final class Requeue {
  private final TaskKey task;
  private final int incarnation;
  private final Proof proof;
  private final Reason reason;
  private Image image;
  private boolean countsAsFailure;
  private long hostLostAt;
  private long delayMillis;
  private FrozenBy frozenBy;
  private boolean isUnsaved;

  Requeue(TaskKey task, TaskState taskState, Proof proof, Reason reason) {
    this.task = task;
    this.incarnation = taskState.incarnation();
    this.proof = proof;
    this.reason = reason;
  }

  static Requeue requestedByUser(TaskKey task, TaskState taskState, Proof proof) {
    return new Requeue(task, taskState, proof, InterruptionReasons.RESTART_REQUESTED);
  }

  /** Resumes the next attempt from the image, unless the image is null. */
  Requeue resumingFrom(Image resumeImage) {
    image = resumeImage;
    return this;
  }

  /** Records whether the host has failed to save the task's latest state. */
  Requeue unsaved(boolean hasFailed) {
    isUnsaved = hasFailed;
    return this;
  }

  /** Counts the attempt against the job's retry limit. */
  Requeue asFailure() {
    countsAsFailure = true;
    return this;
  }

  /** Counts a node loss against the task, unless the time is 0. */
  Requeue withHostLostAt(long epochMillis) {
    hostLostAt = epochMillis;
    return this;
  }

  Requeue delayedBy(long millis) {
    delayMillis = millis;
    return this;
  }

  /** Marks the task as frozen, unless the initiator is null. */
  Requeue frozenBy(FrozenBy initiator) {
    frozenBy = initiator;
    return this;
  }

  TaskKey task() {
    return task;
  }

  BooksEvent toEvent(long epochMillis) {
    long notBefore = delayMillis == 0 ? 0 : epochMillis + delayMillis;
    return new BooksEvent.Requeued(
        task.job(),
        task.position(),
        incarnation,
        proof,
        image,
        Reason.textOf(reason),
        countsAsFailure,
        epochMillis,
        hostLostAt,
        notBefore,
        frozenBy,
        Reason.causeOf(reason),
        isUnsaved);
  }
}
