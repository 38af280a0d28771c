package dev.mosey.node.host.command;

import dev.mosey.node.files.daemon.TaskMount;
import dev.mosey.node.files.wire.Outcome;
import dev.mosey.node.host.workload.Leftovers;
import dev.mosey.node.host.workload.MountedFiles;
import dev.mosey.node.host.workload.WorkloadEvent;
import dev.mosey.node.host.workload.WorkloadRequest;
import dev.mosey.node.host.workload.WorkloadServices;
import dev.mosey.node.stream.Attachment;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.Exit;
import java.util.function.Consumer;

/** Stores the writes and result files of a command that has exited, and then reports its exit. */
final class ResultCollector {
  private static final int SIGKILL = 9;

  private final CommandStreams streams;
  private final Consumer<WorkloadEvent> events;

  /** The working directory of a job with staged files, otherwise null. */
  private final WorkDirectory workDirectory;

  /** Null unless the command runs in a mount of its home's files. */
  private final MountedFiles mountedFiles;

  /** Null unless the command is live. */
  private final Leftovers leftovers;

  private final NodeName host;

  private volatile boolean isKilled;

  ResultCollector(
      WorkloadRequest request,
      WorkloadServices services,
      CommandStreams streams,
      Consumer<WorkloadEvent> events,
      WorkDirectory workDirectory,
      MountedFiles mountedFiles) {
    this.streams = streams;
    this.events = events;
    this.workDirectory = workDirectory;
    this.mountedFiles = mountedFiles;
    this.leftovers = request.spec().movesAsItIs() ? services.files().leftoversOf(request) : null;
    this.host = services.node();
  }

  boolean hasFiles() {
    return workDirectory != null || mountedFiles != null || leftovers != null;
  }

  void recordKill() {
    isKilled = true;
  }

  /** Blocks until the files are stored, so the caller must not hold the workload's lock. */
  void collectAndReport(Exit status, boolean unprompted, long cpuMillis) {
    TaskMount.Result result = mountedFiles == null ? null : mountedFiles.finish().join();
    if (result != null && result.outcome() == Outcome.LOST) {
      reportLoss(status, result.reason(), cpuMillis);
      return;
    }
    Exit exit = result == null ? status : mountedFiles.finalExit(status, result);
    WorkDirectory.Results results =
        workDirectory == null
            ? new WorkDirectory.Results(exit, /* files= */ null)
            : workDirectory.collectResults(exit);
    String note =
        leftovers == null ? null : leftovers.keep().map(text -> text + " on " + host).orElse(null);
    events.accept(
        new WorkloadEvent.Exited(
            results.exit().withNote(note), cpuMillis, unprompted, results.files()));
  }

  /** Reports that writes were lost. A task killed by its host is reported as exited instead. */
  private void reportLoss(Exit status, String reason, long cpuMillis) {
    if (isKilled) {
      events.accept(
          WorkloadEvent.Exited.byHost(Exit.signal(SIGKILL).withReason(status.reason()), cpuMillis));
      return;
    }
    streams.ifAttached(Attachment::close);
    events.accept(WorkloadEvent.Lost.of(reason, cpuMillis));
  }
}
