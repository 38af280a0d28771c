package dev.mosey.sim.explore;

import dev.mosey.policy.host.Capacity;
import dev.mosey.policy.host.Guest;
import dev.mosey.policy.host.HostEffect;
import dev.mosey.policy.host.HostInput;
import dev.mosey.policy.host.HostMachine;
import dev.mosey.policy.lease.ClockReading;
import dev.mosey.protocol.id.BooksId;
import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.Blob;
import dev.mosey.protocol.job.Exit;
import dev.mosey.protocol.job.Image;
import dev.mosey.protocol.job.MoveMode;
import dev.mosey.protocol.job.Resources;
import dev.mosey.protocol.wire.Report;
import dev.mosey.protocol.wire.Report.OutputEnds;
import dev.mosey.protocol.wire.Report.RefusalCode;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.TreeSet;

/**
 * Models a host: the production {@link HostMachine} with a simulated keeper and disk. A suspended
 * daemon is modelled by not passing it any input.
 */
final class HostNode {
  /** Tells the name of a completed image from that of the partial one. */
  private static final int COMPLETED_OFFSET = 1 << 16;

  final NodeName name;
  HostMachine hostMachine;
  final List<ModelWorkload> workloads = new ArrayList<>();

  /** The workloads still running on partitioned machines whose node name this machine has taken. */
  final List<ModelWorkload> partitionedWorkloads = new ArrayList<>();

  final List<ModelLane> lanes = new ArrayList<>();

  int machineNumber = 1;

  /** True if this machine lacks something that every checkpoint needs. */
  boolean failsRestores;

  /** True once any workload has started here. */
  boolean hasStarted;

  final TreeMap<ProcessId, TreeMap<Integer, Guest>> spool = new TreeMap<>();
  final TreeSet<String> images = new TreeSet<>();

  /** The number of users' signals that a program has handled here. */
  int handledSignals;

  /** True once a program has received SIGTERM while it could run its handler. */
  boolean hasHandledSigterm;

  final List<HostInput> keeperEvents = new ArrayList<>();
  final TreeMap<NodeName, BooksId> booksByHome = new TreeMap<>();

  HostNode(NodeName name, HostMachine hostMachine) {
    this.name = name;
    this.hostMachine = hostMachine;
  }

  HostNode copy() {
    HostNode copy = new HostNode(name, hostMachine.copy());
    copy.workloads.addAll(workloads);
    lanes.forEach(lane -> copy.lanes.add(lane.copy()));
    copy.partitionedWorkloads.addAll(partitionedWorkloads);
    copy.machineNumber = machineNumber;
    copy.failsRestores = failsRestores;
    copy.hasStarted = hasStarted;
    copy.handledSignals = handledSignals;
    copy.hasHandledSigterm = hasHandledSigterm;
    spool.forEach((id, byIncarnation) -> copy.spool.put(id, new TreeMap<>(byIncarnation)));
    copy.images.addAll(images);
    copy.keeperEvents.addAll(keeperEvents);
    copy.booksByHome.putAll(booksByHome);
    return copy;
  }

  HostId id() {
    return hostMachine.self();
  }

  static HostInput capacityInput(int slots) {
    return new HostInput.CapacityChanged(
        new Capacity(Resources.of(slots, 0), slots), HostInput.Mode.OPEN);
  }

  ModelWorkload findWorkload(ProcessId id, int incarnation) {
    for (ModelWorkload workload : workloads) {
      if (workload.id().equals(id) && workload.incarnation() == incarnation) {
        return workload;
      }
    }
    return null;
  }

  private void replace(ModelWorkload current, ModelWorkload replacement) {
    workloads.remove(current);
    if (replacement != null) {
      workloads.add(replacement);
    }
  }

  /**
   * Kills or suspends the workloads whose leases have expired. A slow kill completes on the next
   * call. The exit events are queued for the daemon.
   */
  void expireLeases(ModelEnvironment environment) {
    ClockReading now = environment.nowAt(name);
    partitionedWorkloads.removeIf(workload -> workload.deadline() <= now.bootMillis());
    for (ModelWorkload workload : List.copyOf(workloads)) {
      boolean isExpired = workload.deadline() <= now.bootMillis();
      if (isExpired && workload.isDying()) {
        completeKill(workload, now);
      } else if (isExpired && workload.survivesExpiry()) {
        replace(workload, workload.withDeadline(workload.deadline(), now.bootMillis()));
      } else if (isExpired) {
        HostInput exitEvent = kill(workload, 9, environment, now);
        if (exitEvent != null) {
          keeperEvents.add(exitEvent);
        }
      }
    }
  }

  /** Removes a dying workload and queues its exit event. */
  void completeKill(ModelWorkload workload, ClockReading now) {
    replace(workload, null);
    keeperEvents.add(killedEvent(workload, 9, now));
  }

  static HostInput killedEvent(ModelWorkload workload, int signal, ClockReading now) {
    return new HostInput.WorkloadExited(
        workload.id(),
        workload.incarnation(),
        Exit.signal(signal),
        OutputEnds.NONE,
        now.epochMillis(),
        /* outputAcknowledged= */ true);
  }

  /** Simulates a workload exiting on its own. */
  void exitWorkload(ModelWorkload workload, int code, ClockReading now) {
    replace(workload, null);
    keeperEvents.add(
        new HostInput.WorkloadExited(
            workload.id(),
            workload.incarnation(),
            Exit.code(code),
            OutputEnds.NONE,
            now.epochMillis(),
            /* outputAcknowledged= */ true));
  }

  /** Simulates a daemon crash: the keeper kills all workloads, and a new session starts. */
  void restart(ModelEnvironment environment) {
    workloads.clear();
    lanes.clear();
    keeperEvents.clear();
    List<Guest> spooledGuests = new ArrayList<>();
    spool.values().forEach(byIncarnation -> spooledGuests.addAll(byIncarnation.values()));
    images.clear();
    for (Guest guest : spooledGuests) {
      if (guest.image() != null) {
        images.add(guest.image().blob().sha256());
      }
    }
    startSession(
        spooledGuests, new HostMachine.HandoverState(id().session() + 1, List.of()), environment);
  }

  /** Partitions the machine with its workloads, and starts a clone under the same node name. */
  void replaceWithClone(ModelEnvironment environment) {
    partitionedWorkloads.addAll(workloads);
    machineNumber++;
    restart(environment);
  }

  private void startSession(
      List<Guest> spooledGuests,
      HostMachine.HandoverState handoverState,
      ModelEnvironment environment) {
    hostMachine =
        new HostMachine(
            new HostId(name, id().session() + 1),
            environment.settings(),
            environment.rules(),
            spooledGuests,
            List.copyOf(booksByHome.values()),
            handoverState);
    hostMachine.handle(capacityInput(environment.slots()), environment.nowAt(name));
  }

  boolean canHandOver() {
    return hostMachine.isReadyToHandOver() && keeperEvents.isEmpty();
  }

  /**
   * Starts a new daemon session that adopts the running workloads. The host must be ready for
   * handover.
   */
  void handOver(ModelEnvironment environment) {
    HostMachine.HandoverState handoverState = hostMachine.handoverState();
    List<Guest> spooledGuests = new ArrayList<>();
    spool.values().forEach(byIncarnation -> spooledGuests.addAll(byIncarnation.values()));
    startSession(spooledGuests, handoverState, environment);
  }

  /** Handles an input, and then the immediate responses to its effects. */
  void handle(HostInput input, ModelEnvironment environment) {
    List<HostInput> inputs = new ArrayList<>(List.of(input));
    ClockReading now = environment.nowAt(name);
    if (input instanceof HostInput.OfferReceived) {
      inputs.addFirst(new HostInput.FreeMemoryMeasured(1L << 30));
    }
    while (!inputs.isEmpty()) {
      for (HostEffect effect : hostMachine.handle(inputs.remove(0), now)) {
        HostInput response = execute(effect, environment, now);
        if (response instanceof HostInput.WorkloadPaused e && e.image() != null) {
          inputs.add(new HostInput.WorkloadDumped(e.id(), e.incarnation(), e.image()));
        }
        if (response != null) {
          inputs.add(response);
        }
      }
    }
  }

  /** Ends a lane's batch, and applies the effects that have waited for a promoted task. */
  void stopLane(ModelLane lane, ModelLane.Ending ending, ModelEnvironment environment) {
    ClockReading now = environment.nowAt(name);
    lanes.remove(lane);
    keeperEvents.addAll(lane.events(ending, now));
    if (ending == ModelLane.Ending.PROMOTION) {
      workloads.add(ModelWorkload.startedBy(lane.next()));
      for (HostEffect effect : lane.deferredForNext()) {
        Optional.ofNullable(execute(effect, environment, now)).ifPresent(keeperEvents::add);
      }
    }
  }

  private HostInput execute(HostEffect effect, ModelEnvironment environment, ClockReading now) {
    if (lanes.stream().anyMatch(lane -> lane.intercept(effect))) {
      return null;
    }
    switch (effect) {
      case HostEffect.Send(var to, var message) ->
          environment.send(
              name,
              to,
              message instanceof Report report ? report.from("machine " + machineNumber) : message);
      case HostEffect.StartWorkload e -> {
        return start(e, now);
      }
      case HostEffect.StartBatch e -> lanes.add(ModelLane.of(e));
      // A staged workload is stopped, so only its result matters.
      case HostEffect.StageWorkload(var migration) -> {
        return new HostInput.WorkloadStaged(migration, failsRestores ? "a file is missing" : null);
      }
      case HostEffect.PauseWorkload e -> {
        ModelWorkload workload = findWorkload(e.id(), e.incarnation());
        if (workload != null) {
          replace(workload, workload.withPaused(true));
          return checkpoint(e, now);
        }
      }
      case HostEffect.MemoryEffect e -> queueResult(e);
      case HostEffect.SetTimeLimit _, HostEffect.ReceiveMemory _ -> {}
      case HostEffect.ResumeWorkload e -> {
        ModelWorkload workload = findWorkload(e.id(), e.incarnation());
        if (workload != null) {
          replace(workload, workload.withPaused(false));
        }
      }
      case HostEffect.StopWorkload e -> {
        return stop(e, environment, now);
      }
      case HostEffect.KillWorkload e -> {
        return kill(findWorkload(e.id(), e.incarnation()), 9, environment, now);
      }
      case HostEffect.SetLease e -> {
        ModelWorkload workload = findWorkload(e.id(), e.incarnation());
        if (workload != null) {
          replace(workload, workload.withDeadline(e.deadlineBootMillis(), now.bootMillis()));
        }
      }
      case HostEffect.ConfirmLease e -> {
        return new HostInput.LeaseConfirmed(e.id(), e.incarnation(), e.shortLeaseId());
      }
      case HostEffect.FetchImage e -> {
        return fetchImage(e, environment);
      }
      case HostEffect.SpoolPut(var guest) ->
          spool.computeIfAbsent(guest.id(), key -> new TreeMap<>()).put(guest.incarnation(), guest);
      case HostEffect.SpoolDrop e -> dropFromSpool(e, environment);
      case HostEffect.RememberBooks e -> booksByHome.put(e.books().home(), e.books());
      case HostEffect.ReportSoon e -> {}
      case HostEffect.SignalWorkload e ->
          handledSignals += canHandleSignal(e.id(), e.incarnation()) ? 1 : 0;
      case HostEffect.SuspendWorkload e -> {}
      // Pre-copy is not modelled, because it affects only the duration of a migration.
      case HostEffect.CheckpointWorkload e -> {}
      case HostEffect.MigrationFinished e -> {}
      case HostEffect.GuestsChanged() -> {}
    }
    return null;
  }

  /** These steps take long, so anything can happen before their results arrive. */
  private void queueResult(HostEffect.MemoryEffect effect) {
    ProcessId id = effect.id();
    int incarnation = effect.incarnation();
    switch (effect) {
      case HostEffect.CopyMemory e ->
          keeperEvents.add(
              new HostInput.MemoryCopied(id, incarnation, e.move(), /* failure= */ null));
      case HostEffect.CancelCopy _ -> {}
      case HostEffect.CompleteImage _ -> {
        String blob =
            ImageName.of(
                id, incarnation, COMPLETED_OFFSET + hostMachine.guest(id, incarnation).lastMove());
        images.add(blob);
        keeperEvents.add(new HostInput.ImageCompleted(id, incarnation, new Blob(blob, 1)));
      }
    }
  }

  /** A signal to a paused copy is not in its image. */
  private boolean canHandleSignal(ProcessId id, int incarnation) {
    ModelWorkload workload = findWorkload(id, incarnation);
    return workload != null && !workload.isPaused();
  }

  private HostInput stop(
      HostEffect.StopWorkload stop, ModelEnvironment environment, ClockReading now) {
    hasHandledSigterm |= canHandleSignal(stop.id(), stop.incarnation());
    if (hostMachine.guest(stop.id(), stop.incarnation()).spec().options().isSecondary()
        && environment.killMillis() == 0) {
      return stopAgent(stop, now);
    }
    return kill(findWorkload(stop.id(), stop.incarnation()), 15, environment, now);
  }

  /** The home tells an ordered stop from a failure by the reason, which the daemon adds. */
  private HostInput stopAgent(HostEffect.StopWorkload stop, ClockReading now) {
    return !workloads.remove(findWorkload(stop.id(), stop.incarnation()))
        ? null
        : new HostInput.WorkloadExited(
            stop.id(),
            stop.incarnation(),
            Exit.signal(15).withReason(stop.reason()),
            OutputEnds.NONE,
            now.epochMillis(),
            /* outputAcknowledged= */ true);
  }

  private HostInput start(HostEffect.StartWorkload effect, ClockReading now) {
    if (effect.deadlineBootMillis() <= now.bootMillis()) {
      return null; // The keeper does not start a workload whose lease has expired.
    }
    if (failsRestores && effect.image() != null) {
      return new HostInput.WorkloadStartFailed(
          effect.id(), effect.incarnation(), RefusalCode.RESTORE_FAILED, "a file is missing");
    }
    hasStarted = true;
    workloads.add(ModelWorkload.startedBy(effect));
    return new HostInput.WorkloadStarted(effect.id(), effect.incarnation(), now.epochMillis());
  }

  private HostInput checkpoint(HostEffect.PauseWorkload effect, ClockReading now) {
    Guest guest = null;
    for (Guest candidate : hostMachine.allGuests()) {
      if (candidate.id().equals(effect.id()) && candidate.incarnation() == effect.incarnation()) {
        guest = candidate;
      }
    }
    Image image = null;
    if (guest.spec().move() == MoveMode.LIVE) {
      String blob = ImageName.of(effect.id(), effect.incarnation(), guest.lastMove());
      image =
          new Image(
              new Blob(blob, 1),
              guest.copiesMemory() ? Image.partial("model/1") : "model/1",
              name,
              0,
              0,
              guest.spec().options().checkpointLeaseMillis() > 0
                  ? now.epochMillis()
                  : guest.lastMove());
      images.add(blob);
    }
    return new HostInput.WorkloadPaused(
        effect.id(), effect.incarnation(), image, OutputEnds.NONE, now.epochMillis());
  }

  /**
   * Kills a workload and returns its exit event, or null if the kill is slow or there is no
   * workload.
   */
  private HostInput kill(
      ModelWorkload workload, int signal, ModelEnvironment environment, ClockReading now) {
    if (workload == null) {
      return null;
    }
    if (environment.killMillis() > 0) {
      replace(workload, workload.asDying());
      return null;
    }
    replace(workload, null);
    return killedEvent(workload, signal, now);
  }

  private HostInput fetchImage(HostEffect.FetchImage effect, ModelEnvironment environment) {
    String blob = effect.image().blob().sha256();
    if (!images.contains(blob) && !environment.hasImage(effect.from(), blob)) {
      return new HostInput.ImageFetchFailed(
          effect.id(), effect.incarnation(), RefusalCode.NO_IMAGE, "not there any more");
    }
    images.add(blob);
    Image localImage =
        new Image(
            effect.image().blob(),
            effect.image().format(),
            name,
            0,
            0,
            effect.image().takenAtMillis());
    return new HostInput.ImageFetched(effect.id(), effect.incarnation(), localImage);
  }

  private void dropFromSpool(HostEffect.SpoolDrop effect, ModelEnvironment environment) {
    Map<Integer, Guest> byIncarnation = spool.get(effect.id());
    Guest guest = byIncarnation == null ? null : byIncarnation.remove(effect.incarnation());
    if (byIncarnation != null && byIncarnation.isEmpty()) {
      spool.remove(effect.id());
    }
    if (guest != null) {
      environment.home(effect.id().home()).checkDropped(guest, name);
      if (guest.image() != null) {
        images.remove(guest.image().blob().sha256());
      }
    }
  }
}
