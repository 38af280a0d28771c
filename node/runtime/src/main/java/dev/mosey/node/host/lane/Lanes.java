package dev.mosey.node.host.lane;

import dev.mosey.node.cluster.Transport;
import dev.mosey.node.files.daemon.TaskMount;
import dev.mosey.node.files.wire.Outcome;
import dev.mosey.node.host.command.CommandWorkload;
import dev.mosey.node.host.command.LaneOrigin;
import dev.mosey.node.host.guest.ProcessCommand;
import dev.mosey.node.host.lane.BatchRecords.State;
import dev.mosey.node.host.lane.LaneProcess.Stop;
import dev.mosey.node.host.output.Outboxes;
import dev.mosey.node.host.workload.CpuTime;
import dev.mosey.node.host.workload.HostHandoverState;
import dev.mosey.node.host.workload.WorkloadRequest;
import dev.mosey.node.host.workload.WorkloadServices;
import dev.mosey.policy.end.ExitClassifier;
import dev.mosey.policy.host.HostEffect;
import dev.mosey.policy.host.HostEffect.StartWorkload;
import dev.mosey.policy.host.HostInput;
import dev.mosey.policy.host.LaneSharing;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.Exit;
import dev.mosey.protocol.job.Reason;
import dev.mosey.protocol.option.TimeFactor;
import dev.mosey.protocol.text.ProgressPattern;
import dev.mosey.protocol.wire.Output;
import dev.mosey.protocol.wire.Report.OutputEnds;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.HashSet;
import java.util.IdentityHashMap;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Executes {@link HostEffect.StartBatch}, and keeps idle lanes for the next batch of their array. A
 * task that needs anything but a report of its exit gets an actor, which adopts it as after a
 * daemon restart. Called only by the host's actor.
 */
public final class Lanes {
  private static final long IDLE_MILLIS = 750;

  /** A lane cannot answer a recall while it is suspended, or waits for an absent home. */
  private static final long RECALL_TIMEOUT_MILLIS =
      TimeFactor.scale(Duration.ofSeconds(3)).toMillis();

  /** A longer wait for a task's writes is left to an actor, which can cancel or hand it over. */
  private static final long COMMIT_TIMEOUT_MILLIS = 1_000;

  /** The host around the lanes. Only {@link #execute} is thread-safe. */
  public interface Host extends Executor {
    /** Prepares a task as for an ordinary start, and calls back on any thread. */
    void prepare(StartWorkload task, Consumer<ProcessCommand.Ready> onReady);

    /** Passes an input to the state machine. Must not be called from one of its effects. */
    void handle(HostInput input);

    /** Creates the actor for a task that has left its lane, and sends it the commands. */
    void adopt(
        HostHandoverState.GuestState state,
        ProcessCommand.Ready ready,
        List<ProcessCommand> commands);
  }

  /** The tasks that one lane runs without a pause. */
  static final class Batch {
    private final List<LaneTask> tasks = new ArrayList<>();
    private @Nullable LaneProcess lane;
    private long killAtMillis = Long.MAX_VALUE;
  }

  private record Key(ProcessId id, int incarnation) {
    static Key of(LaneTask task) {
      return new Key(task.start.id(), task.start.incarnation());
    }
  }

  private record IdleLane(LaneProcess lane, long sinceMillis) {}

  /** The first tasks of a batch, which have exited and wait for their writes to reach the home. */
  private record Commit(
      WorkloadRequest request,
      List<LaneTask> tasks,
      List<BatchRecords.Run> runs,
      List<CompletableFuture<TaskMount.Result>> results,
      long sinceMillis) {}

  private final Host host;
  private final WorkloadServices services;
  private final long session;
  private final FinishedOutput output;
  private final Map<Key, LaneTask> tasks = new HashMap<>();
  private final Set<Batch> activeBatches = new HashSet<>();
  private final Set<Commit> commits = Collections.newSetFromMap(new IdentityHashMap<>());
  private final List<IdleLane> idleLanes = new ArrayList<>();

  /** Creates the lanes of one session of a daemon. */
  public Lanes(Host host, WorkloadServices services, Transport transport, Outboxes outboxes) {
    this.host = host;
    this.services = services;
    this.session = transport.self().session();
    this.output = new FinishedOutput(transport, services.settings(), outboxes);
  }

  /** Gives a batch to an idle lane of its array, or to a new one. */
  public void start(HostEffect.StartBatch effect) {
    Batch batch = new Batch();
    effect.tasks().forEach(start -> batch.tasks.add(new LaneTask(start, batch)));
    batch.tasks.forEach(task -> tasks.put(Key.of(task), task));
    activeBatches.add(batch);
    StartWorkload first = effect.tasks().getFirst();
    LaneProcess lane = takeIdleLane(first);
    if (lane == null) {
      // There are never more lanes than have been busy at once.
      if (!idleLanes.isEmpty()) {
        idleLanes.removeFirst().lane().close();
      }
      host.prepare(first, ready -> host.execute(() -> onPrepared(batch, ready.request())));
    } else {
      run(batch, lane.request, lane);
    }
  }

  private @Nullable LaneProcess takeIdleLane(StartWorkload task) {
    for (Iterator<IdleLane> idle = idleLanes.reversed().iterator(); idle.hasNext(); ) {
      LaneProcess lane = idle.next().lane();
      WorkloadRequest request = lane.request;
      if (request.id().jobId().equals(task.id().jobId())
          && LaneSharing.differOnlyInCommand(request.spec(), task.spec())
          && lane.isReusable()
          && (request.files() == null || request.files().mount().reserve())) {
        idle.remove();
        return lane;
      }
    }
    return null;
  }

  private void onPrepared(Batch batch, @Nullable WorkloadRequest request) {
    // Only a task's own workload follows its progress.
    if (request == null || request.environment().containsKey(ProgressPattern.VARIABLE)) {
      onStopped(batch, new Stop(BatchRecords.NONE, /* loss= */ null, /* hasFailed= */ true));
    } else if (activeBatches.contains(batch)) {
      Path directory = services.files().newLaneDirectory(session);
      run(batch, request.forTask(batch.tasks.getFirst().start, directory), /* idleLane= */ null);
    }
  }

  private void run(Batch batch, WorkloadRequest laneRequest, @Nullable LaneProcess idleLane) {
    List<WorkloadRequest> requests = new ArrayList<>();
    for (LaneTask task : batch.tasks) {
      requests.add(laneRequest.forTask(task.start, laneRequest.directory()));
      task.joinMount(requests.getLast(), () -> host.execute(() -> recall(batch)));
    }
    batch.lane =
        idleLane != null
            ? idleLane
            : new LaneProcess(laneRequest, services, batch.tasks.getFirst().files);
    batch.lane.run(requests, leaseOf(batch), stop -> host.execute(() -> onStopped(batch, stop)));
  }

  /** Returns the earliest deadline of the tasks, or 0 if none has one. */
  private static long leaseOf(Batch batch) {
    long deadline = Long.MAX_VALUE;
    for (LaneTask task : batch.tasks) {
      deadline = Math.min(deadline, task.deadlineBootMillis);
    }
    return deadline == Long.MAX_VALUE ? 0 : deadline;
  }

  /** Handles a command for an attempt that has no actor. Unknown attempts are ignored. */
  public void onCommand(ProcessId id, int incarnation, ProcessCommand command) {
    LaneTask task = tasks.get(new Key(id, incarnation));
    if (command instanceof ProcessCommand.OutputAcked(var ack)) {
      if (output.onAck(ack, monotonicMillis())) {
        host.handle(new HostInput.OutputAcknowledged(id, incarnation));
      }
    } else if (command instanceof ProcessCommand.Forget) {
      output.forget(id, incarnation);
    } else if (task != null && command instanceof ProcessCommand.SetLease(long deadline)) {
      task.deadlineBootMillis = deadline;
      if (task.batch.lane != null && activeBatches.contains(task.batch)) {
        task.batch.lane.setLease(leaseOf(task.batch));
      }
    } else if (task != null) {
      task.deferredCommands.add(command);
      recall(task.batch);
    }
  }

  private void recall(Batch batch) {
    if (!activeBatches.contains(batch) || batch.killAtMillis != Long.MAX_VALUE) {
      return;
    }
    batch.killAtMillis = monotonicMillis() + RECALL_TIMEOUT_MILLIS;
    if (batch.lane != null) {
      batch.lane.recall();
    } else {
      // Marks the batch as over at once, so that its preparation starts no lane.
      activeBatches.remove(batch);
      host.execute(() ->
          resolve(batch, new Stop(BatchRecords.NONE, /* loss= */ null, /* hasFailed= */ false)));
    }
  }

  private void onStopped(Batch batch, Stop stop) {
    if (activeBatches.remove(batch)) {
      resolve(batch, stop);
    }
  }

  private void resolve(Batch batch, Stop stop) {
    BatchRecords records = stop.records();
    int finishedCount = records.finished().size();
    boolean hasRunningTask = records.state() == State.IN_TASK || records.state() == State.PROMOTED;
    int startedCount = finishedCount + (hasRunningTask ? 1 : 0);
    List<StartWorkload> unstarted = new ArrayList<>();
    for (LaneTask task : batch.tasks.subList(startedCount, batch.tasks.size())) {
      tasks.remove(Key.of(task));
      if (task.files != null) {
        task.taskMount().mount().forget(task.taskMount());
      }
      unstarted.add(task.start);
    }
    LaneProcess lane = batch.lane;
    if (lane != null && lane.isReusable()) {
      idleLanes.add(new IdleLane(lane, monotonicMillis()));
    }
    HostInput.WorkloadStarted promoted = null;
    if (lane != null && records.promoted() != null && stop.loss() == null) {
      promoted = promote(batch.tasks.get(finishedCount), records.promoted(), lane);
    }
    host.handle(
        new HostInput.BatchStopped(
            batch.tasks.getFirst().start, promoted, unstarted, stop.hasFailed()));
    if (hasRunningTask && stop.loss() != null) {
      lose(batch.tasks.get(finishedCount), stop.loss());
    }
    if (lane != null && finishedCount > 0) {
      commit(lane.request, batch.tasks.subList(0, finishedCount), records.finished());
    }
  }

  private HostInput.WorkloadStarted promote(LaneTask task, BatchRecords.Run run, LaneProcess lane) {
    return adopt(
        task,
        run,
        lane.request.forTask(task.start, lane.request.directory()),
        workloadState(
            run, lane.workloadId(), lane.pid(), -run.cpuMicros() / 1000, /* exit= */ null),
        new LaneOrigin(lane.connector(), /* exitAgeMillis= */ 0, /* peakRssBytes= */ 0));
  }

  private static HostHandoverState.WorkloadState workloadState(
      BatchRecords.Run run, long workloadId, long pid, long cpuMillis, @Nullable Exit exit) {
    return new HostHandoverState.WorkloadState(
        workloadId,
        pid,
        cpuMillis,
        exit,
        /* itself= */ exit != null,
        /* clientAhead= */ 0,
        run.stdout().length,
        run.stderr().length,
        /* mount= */ null,
        /* lastingSets= */ 0,
        /* lane= */ null);
  }

  private HostInput.WorkloadStarted adopt(
      LaneTask task,
      BatchRecords.Run run,
      WorkloadRequest request,
      HostHandoverState.WorkloadState state,
      LaneOrigin origin) {
    tasks.remove(Key.of(task));
    host.adopt(
        task.handoverState(run, state),
        ProcessCommand.Ready.of(
            events -> CommandWorkload.fromLane(request, services, events, origin)),
        task.deferredCommands);
    return new HostInput.WorkloadStarted(
        request.id(), request.incarnation(), run.startedAtMillis());
  }

  private void lose(LaneTask task, Reason reason) {
    tasks.remove(Key.of(task));
    if (task.files != null) {
      task.files.release();
    }
    host.handle(
        new HostInput.WorkloadLost(
            task.start.id(), task.start.incarnation(), reason, OutputEnds.NONE));
  }

  private void commit(
      WorkloadRequest request, List<LaneTask> finished, List<BatchRecords.Run> runs) {
    List<CompletableFuture<TaskMount.Result>> results =
        request.files() == null
            ? List.of()
            : request
                .files()
                .mount()
                .finishAll(finished.stream().map(LaneTask::taskMount).toList());
    Commit commit = new Commit(request, finished, runs, results, monotonicMillis());
    commits.add(commit);
    if (results.isEmpty()) {
      report(commit);
    } else {
      var _ =
          CompletableFuture.allOf(results.toArray(CompletableFuture[]::new))
              .thenRunAsync(() -> report(commit), host);
    }
  }

  private void report(Commit commit) {
    if (!commits.remove(commit)) {
      return;
    }
    List<HostInput.LaneExit> exits = new ArrayList<>();
    List<TaskMount> delivered = new ArrayList<>();
    for (int i = 0; i < commit.tasks().size(); i++) {
      LaneTask task = commit.tasks().get(i);
      BatchRecords.Run run = commit.runs().get(i);
      TaskMount.Result result = task.files == null ? null : commit.results().get(i).getNow(null);
      if (task.files == null) {
        exits.add(exit(task, run, Exit.code(run.code())));
      } else if (result != null && result.outcome() == Outcome.DELIVERED) {
        exits.add(exit(task, run, task.files.finalExit(Exit.code(run.code()), result)));
        delivered.add(task.taskMount());
      } else {
        host.handle(adoptExited(task, run, commit));
      }
    }
    if (!delivered.isEmpty()) {
      delivered.getFirst().mount().release(delivered);
    }
    output.flush();
    host.handle(new HostInput.BatchExited(exits));
  }

  private HostInput.LaneExit exit(LaneTask task, BatchRecords.Run run, Exit exit) {
    tasks.remove(Key.of(task));
    List<Output> chunks = task.output(run);
    return new HostInput.LaneExit(
        run.startedAtMillis(),
        CpuTime.toMillis(run.cpuMicros()),
        run.peakRssBytes(),
        new HostInput.WorkloadExited(
            task.start.id(),
            task.start.incarnation(),
            ExitClassifier.forReport(exit, /* exitedBeforeStop= */ true, /* stopReason= */ null),
            output.add(chunks, monotonicMillis()),
            run.endedAtMillis(),
            chunks.isEmpty()));
  }

  private HostInput adoptExited(LaneTask task, BatchRecords.Run run, Commit commit) {
    long ageMillis = Math.max(0, System.currentTimeMillis() - run.endedAtMillis());
    Path directory = services.files().directoryOf(task.start.id(), task.start.incarnation());
    return adopt(
        task,
        run,
        commit.request().forTask(task.start, directory),
        workloadState(
            run,
            /* workloadId= */ 0,
            /* pid= */ 0,
            CpuTime.toMillis(run.cpuMicros()),
            Exit.code(run.code())),
        new LaneOrigin(/* connector= */ null, ageMillis, run.peakRssBytes()));
  }

  /** True if a lane is working on a batch. */
  public boolean isBusy() {
    return !activeBatches.isEmpty();
  }

  /** Applies the timeouts. Called several times per second. */
  public void tick() {
    long nowMillis = monotonicMillis();
    closeIdle(nowMillis - IDLE_MILLIS);
    for (Batch batch : activeBatches) {
      if (batch.lane != null && nowMillis >= batch.killAtMillis) {
        batch.lane.kill();
      }
    }
    for (Commit commit : List.copyOf(commits)) {
      if (nowMillis - commit.sinceMillis() >= COMMIT_TIMEOUT_MILLIS) {
        report(commit);
      }
    }
    output.resend(nowMillis);
  }

  /** Ends all idle lanes, because the daemon is about to stop. */
  public void closeIdle() {
    closeIdle(Long.MAX_VALUE);
  }

  private void closeIdle(long sinceMillisMax) {
    while (!idleLanes.isEmpty() && idleLanes.getFirst().sinceMillis() <= sinceMillisMax) {
      idleLanes.removeFirst().lane().close();
    }
  }

  private static long monotonicMillis() {
    return System.nanoTime() / 1_000_000;
  }
}
