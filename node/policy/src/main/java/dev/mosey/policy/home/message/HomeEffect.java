package dev.mosey.policy.home.message;

import dev.mosey.protocol.event.BooksEvent.Outcome;
import dev.mosey.protocol.id.JobId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.Blob;
import dev.mosey.protocol.job.Exit;
import dev.mosey.protocol.job.Image;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.wire.Orders;
import dev.mosey.protocol.wire.WitnessRequest;
import java.util.List;
import java.util.Map;
import java.util.Set;

/** An action that the home performs only after the events of the same batch have been synced. */
public sealed interface HomeEffect {
  /**
   * Sends orders to a host. For a job with {@code entries}, the sender must fill in the {@code
   * entry} of each {@code Start} order.
   */
  record SendOrders(NodeName host, Orders orders) implements HomeEffect {}

  /** Asks a witness about a host. The reply goes to {@code HomeMachine.onWitnessReply}. */
  record AskWitness(NodeName witness, WitnessRequest request) implements HomeEffect {}

  /**
   * Fetches an image from {@code image.at()} into this home's store and syncs it. The result is
   * reported as {@link BooksCommand.ImageStored} or {@link BooksCommand.ImageFetchFailed}.
   *
   * @param incarnation the attempt that created the image
   * @param isBudgeted true if the image counts against the disk's budget for periodic checkpoints
   */
  record FetchImage(ProcessId process, int incarnation, Image image, boolean isBudgeted)
      implements HomeEffect {}

  /**
   * Verifies a locally stored image that a host could not load. A corrupt image is deleted and
   * reported as {@link BooksCommand.ImageDamaged}.
   */
  record CheckImage(ProcessId process, Image image) implements HomeEffect {}

  /**
   * Verifies a job's input blobs after a host failed to fetch them. Each corrupt blob is deleted
   * and reported as {@link BooksCommand.InputLost}.
   */
  record CheckInputs(long job, List<Blob> blobs) implements HomeEffect {
    /** Copies the list. */
    public CheckInputs {
      blobs = List.copyOf(blobs);
    }
  }

  /**
   * Copies a finished task's stored output to the job's output files, and its result files to the
   * submit directory. The result is reported as {@link BooksCommand.Delivered}.
   *
   * @param files the archive of result files, or null
   */
  record Deliver(
      ProcessId process, int incarnation, JobSpec spec, Blob files, Outcome outcome, Exit exit)
      implements HomeEffect {}

  /**
   * Polls the history or the job's home for the outcome of a dependency, until the job has finished
   * or proves to be unknown. Results are reported as {@link BooksCommand.DependencyEnded}.
   */
  record AskDependency(JobId job) implements HomeEffect {}

  /**
   * Asks the other homes once for their jobs with this user and name. The result is always reported
   * as {@link BooksCommand.SingletonClaims}.
   */
  record CheckSingleton(long job, String user, String name) implements HomeEffect {}

  /**
   * Notifies the operator that the set of excluded hosts has changed.
   *
   * @param excluded the hosts that are excluded or only receive probe tasks, with the reasons
   */
  record TrustChanged(Map<NodeName, String> excluded) implements HomeEffect {
    /** Copies the map. */
    public TrustChanged {
      excluded = Map.copyOf(excluded);
    }
  }

  /**
   * Sends the scheduler the new queue heads.
   *
   * @param unreachableHosts hosts whose lease has just expired for lack of reports. They may be
   *     down before the cluster detects it, so their capacity offers are no longer valid
   */
  record QueueChanged(Set<NodeName> unreachableHosts) implements HomeEffect {
    /** Copies the set. */
    public QueueChanged {
      unreachableHosts = Set.copyOf(unreachableHosts);
    }

    /** Creates a notification with no unreachable hosts. */
    public QueueChanged() {
      this(Set.of());
    }
  }
}
