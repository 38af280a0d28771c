package dev.mosey.policy.home;

import dev.mosey.protocol.id.JobId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.Blob;
import dev.mosey.protocol.job.Image;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.wire.Orders;
import java.util.List;
import java.util.Map;
import java.util.Set;

/** What a home does once the events of the same turn are synced, and never before. */
public sealed interface HomeEffect {
  /**
   * Send these orders. {@code Start} orders of a job with {@code entries} still lack their {@code
   * entry}: who sends fills it in.
   */
  record SendOrders(NodeName to, Orders orders) implements HomeEffect {}

  /**
   * Bring this image from {@code image.at()} into this home's store, sync it, and say {@link
   * BooksCommand.ImageKept} or {@link BooksCommand.ImageNotKept}.
   *
   * @param incarnation that packed it
   */
  record FetchImage(ProcessId process, int incarnation, Image image) implements HomeEffect {}

  /**
   * A host could not go on from this image, which is kept here: read it, and when it is not what it
   * was, throw it away and say {@link BooksCommand.ImageDamaged}.
   */
  record CheckImage(ProcessId process, Image image) implements HomeEffect {}

  /**
   * A task can't begin for want of something that its job names: read what is kept here of these,
   * and of each that is not what it was, throw it away and say {@link BooksCommand.InputLost}.
   */
  record CheckInputs(long job, List<Blob> blobs) implements HomeEffect {
    /** Copies the list. */
    public CheckInputs {
      blobs = List.copyOf(blobs);
    }
  }

  /**
   * A task has ended, and its output is on the disk: copy it to the files that the specification
   * names, and what it has left behind to where it was submitted, and say {@link
   * BooksCommand.Delivered}.
   *
   * @param files image of what it has left behind, or null
   */
  record Deliver(ProcessId process, int incarnation, JobSpec spec, Blob files)
      implements HomeEffect {}

  /**
   * Find out what became of this job, in the history or from its home, and say {@link
   * BooksCommand.DependencyEnded}; again and again until it has ended or can't be known.
   */
  record AskDependency(JobId job) implements HomeEffect {}

  /**
   * Other hosts are left out now, or let in again: tell the operator.
   *
   * @param excluded those that are left out, or only probed, and why
   */
  record TrustChanged(Map<NodeName, String> excluded) implements HomeEffect {
    /** Copies the map. */
    public TrustChanged {
      excluded = Map.copyOf(excluded);
    }
  }

  /**
   * What waits has changed: tell the scheduler the new heads.
   *
   * @param silent hosts at which a lease has just lapsed by their silence: they may be gone before
   *     the cluster knows it, and what they invited to stands no longer
   */
  record QueueChanged(Set<NodeName> silent) implements HomeEffect {
    /** Copies the set. */
    public QueueChanged {
      silent = Set.copyOf(silent);
    }

    /** Nobody is silent. */
    public QueueChanged() {
      this(Set.of());
    }
  }
}
