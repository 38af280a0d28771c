package dev.mosey.node.host.lane;

import dev.mosey.node.files.daemon.TaskMount;
import dev.mosey.node.host.guest.ProcessCommand;
import dev.mosey.node.host.workload.HostHandoverState;
import dev.mosey.node.host.workload.MountedFiles;
import dev.mosey.node.host.workload.WorkloadRequest;
import dev.mosey.policy.host.Guest;
import dev.mosey.policy.host.GuestBuilder;
import dev.mosey.policy.host.HostEffect.StartWorkload;
import dev.mosey.policy.lease.Lease;
import dev.mosey.protocol.wire.Output;
import dev.mosey.protocol.wire.Report.OutputEnds;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import org.jspecify.annotations.Nullable;

/**
 * A task from the start of its batch until the host knows its outcome. Used by the host's actor.
 */
final class LaneTask {
  final StartWorkload start;
  final Lanes.Batch batch;

  /** The commands that apply only if the task leaves the lane for an actor of its own. */
  final List<ProcessCommand> deferredCommands = new ArrayList<>();

  /** Mosey's own lines for the task's stderr, which the mount's connection adds. */
  private final Queue<String> warnings = new ConcurrentLinkedQueue<>();

  long deadlineBootMillis;

  /** Null if the task uses no mount, or has no lane yet. */
  @Nullable MountedFiles files;

  LaneTask(StartWorkload start, Lanes.Batch batch) {
    this.start = start;
    this.batch = batch;
    this.deadlineBootMillis = start.deadlineBootMillis();
  }

  void joinMount(WorkloadRequest request, Runnable onLost) {
    files = request.files() == null ? null : new MountedFiles(request, onLost, warnings::add);
  }

  TaskMount taskMount() {
    return Objects.requireNonNull(files).taskMount();
  }

  List<Output> output(BatchRecords.Run run) {
    List<Output> chunks = new ArrayList<>(0);
    addChunk(chunks, 1, 0, run.stdout());
    addChunk(chunks, 2, 0, run.stderr());
    if (!warnings.isEmpty()) {
      addChunk(
          chunks,
          2,
          run.stderr().length,
          String.join("", warnings).getBytes(StandardCharsets.UTF_8));
    }
    return chunks;
  }

  private void addChunk(List<Output> chunks, int stream, long offset, byte[] bytes) {
    if (bytes.length > 0) {
      chunks.add(new Output(start.id(), start.incarnation(), stream, offset, bytes));
    }
  }

  /** Describes the task as if an earlier daemon had handed it over. */
  HostHandoverState.GuestState handoverState(
      BatchRecords.Run run, HostHandoverState.WorkloadState workload) {
    Guest guest =
        GuestBuilder.builder()
            .id(start.id())
            .incarnation(start.incarnation())
            .spec(start.spec())
            .entry(start.entry())
            .lease(new Lease(deadlineBootMillis))
            .phase(Guest.Phase.RUNNING)
            .startedAtMillis(run.startedAtMillis())
            .build();
    return new HostHandoverState.GuestState(
        guest, workload, OutputEnds.NONE, output(run), /* stopped= */ null);
  }
}
