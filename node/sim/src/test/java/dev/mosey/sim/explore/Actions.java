package dev.mosey.sim.explore;

import dev.mosey.policy.home.HostLink;
import dev.mosey.policy.home.books.Job;
import dev.mosey.policy.home.books.TaskState;
import dev.mosey.policy.home.message.Assignment;
import dev.mosey.policy.home.message.BooksCommand;
import dev.mosey.policy.host.Guest;
import dev.mosey.policy.host.HostInput;
import dev.mosey.policy.reason.InterruptionReasons;
import dev.mosey.protocol.event.BooksEvent.Run;
import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.FrozenBy;
import dev.mosey.protocol.job.NodeShare;
import dev.mosey.protocol.job.Resources;
import dev.mosey.protocol.wire.Report;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;

/** Enumerates the actions that are enabled in a state, in a deterministic order. */
final class Actions {
  private final ExploredState state;
  private final List<Action> actions = new ArrayList<>();

  private Actions(ExploredState state) {
    this.state = state;
  }

  static List<Action> of(ExploredState state) {
    Actions actions = new Actions(state);
    actions.addDeliveries();
    state.hosts().forEach(actions::addHostActions);
    if (state.home.pendingWrite() == null) {
      actions.addHomeActions();
      actions.addCancellations();
      actions.addSignal();
    }
    actions.addFreezeActions();
    actions.addFaults();
    if (state.time < state.profile.timeSteps) {
      actions.add("all   ", "time advances one step", Actions::advanceTime);
    }
    return actions.actions;
  }

  private interface Step {
    void apply(ExploredState state);
  }

  private void add(String actor, String description, Step step) {
    actions.add(new Action(() -> actor + description, step::apply));
  }

  private void addDeliveries() {
    for (InFlightMessage envelope : state.inFlight) {
      actions.add(
          new Action(
              () -> actorLabel(envelope.to()) + "receives " + describe(envelope),
              next -> {
                next.consume(envelope);
                deliver(next, envelope);
              }));
      if (state.duplicatesLeft > 0) {
        actions.add(
            new Action(
                () ->
                    actorLabel(envelope.to())
                        + "receives (duplicate follows) "
                        + describe(envelope),
                next -> {
                  next.duplicatesLeft--;
                  deliver(next, envelope);
                }));
      }
      if (state.homeCrashesLeft > 0 && envelope.message() instanceof Report) {
        actions.add(
            new Action(
                () ->
                    actorLabel(envelope.to())
                        + "fails a journal write and restarts after message "
                        + describe(envelope),
                next -> {
                  next.consume(envelope);
                  next.homeCrashesLeft--;
                  next.mutableHome().restart(next, next.homeDaemonId());
                }));
      }
    }
  }

  static void deliver(ExploredState next, InFlightMessage envelope) {
    if (envelope.isForHome()) {
      next.mutableHome().receive(envelope, next);
    } else {
      next.mutableHost(envelope.to()).handle(envelope.toHostInput(), next);
    }
  }

  private void addHostActions(HostNode host) {
    NodeName name = host.name;
    if (!host.keeperEvents.isEmpty()) {
      add(
          actorLabel(name),
          "learns that " + TraceText.of(host.keeperEvents.get(0)),
          next -> processKeeperEvent(next, name));
    }
    if (hasChangesToReport(host)) {
      add(actorLabel(name), "reports", next -> sendReport(next, name));
    }
    if (!host.hostMachine.allGuests().isEmpty()
        || !host.hostMachine.incomingMigrations().isEmpty()) {
      add(actorLabel(name), "checks its timers", next -> tickHost(next, name));
    }
    for (Guest guest : host.hostMachine.allGuests()) {
      if (state.cancelsLeft > 0 && state.profile.onExpiry != null && guest.bodyThere()) {
        add(
            actorLabel(name),
            "cancels " + guest.id() + " without its home",
            next -> {
              next.cancelsLeft--;
              next.mutableHost(name).handle(new HostInput.Cancel(guest.id(), "u"), next);
            });
      }
      if (state.migrationsLeft > 0 && guest.phase() == Guest.Phase.RUNNING) {
        NodeName target = state.otherHost(host).name;
        actions.add(
            new Action(
                () -> actorLabel(name) + "is told to migrate " + guest.id() + " to " + target,
                next -> {
                  next.migrationsLeft--;
                  next.mutableHost(name)
                      .handle(
                          new HostInput.MoveOut(
                              guest.id(), target, "hand", 0, next.profile.migratesDirectly),
                          next);
                }));
      }
    }
    for (ModelWorkload workload : host.workloads) {
      if (workload.isDying()) {
        add(
            actorLabel(name),
            "has killed " + workload.id() + "/" + workload.incarnation(),
            next -> completeKill(next, name, workload));
      } else if (state.exitsLeft > 0 && workload.isExecuting()) {
        actions.add(exitAction(name, workload, 0));
        if (state.failuresLeft > 0) {
          actions.add(exitAction(name, workload, 1));
        }
      }
    }
  }

  private static void completeKill(ExploredState next, NodeName name, ModelWorkload workload) {
    next.mutableHost(name).completeKill(workload, next.nowAt(name));
  }

  /** Completes all kills in progress on the host. */
  static void completeAllKills(ExploredState next, NodeName name) {
    for (ModelWorkload workload : List.copyOf(next.host(name).workloads)) {
      if (workload.isDying()) {
        completeKill(next, name, workload);
      }
    }
  }

  static void processKeeperEvent(ExploredState next, NodeName name) {
    HostNode host = next.mutableHost(name);
    host.handle(host.keeperEvents.remove(0), next);
  }

  static void sendReport(ExploredState next, NodeName name) {
    next.mutableHost(name).handle(new HostInput.ReportDue(next.home.name), next);
  }

  static void tickHost(ExploredState next, NodeName name) {
    next.mutableHost(name).handle(new HostInput.Tick(), next);
  }

  private static Action exitAction(NodeName name, ModelWorkload workload, int code) {
    return new Action(
        () ->
            actorLabel(name) + workload.id() + "/" + workload.incarnation() + " exits with " + code,
        next -> {
          next.exitsLeft--;
          next.failuresLeft -= code;
          HostNode host = next.mutableHost(name);
          host.exitWorkload(
              host.findWorkload(workload.id(), workload.incarnation()), code, next.nowAt(name));
        });
  }

  /**
   * True if a report would differ from both the home's view and the newest report in flight. An
   * empty host's report matters only until the home has heard from its current session.
   */
  private boolean hasChangesToReport(HostNode host) {
    HostLink link = state.home.machine.links().host(host.name);
    boolean isSessionKnown = link != null && link.hasReported() && link.host().equals(host.id());
    List<Report.Guest> currentGuests = host.hostMachine.reportEntries(state.home.name);
    if (isSessionKnown && currentGuests.isEmpty() && link.processes().isEmpty()) {
      return false;
    }
    if (isSessionKnown && isSameReport(host, link.reportSeq(), currentGuests, guestsOf(link))) {
      return false;
    }
    Report newestReport = null;
    for (InFlightMessage envelope : state.inFlight) {
      if (envelope.from().equals(host.name) && envelope.message() instanceof Report report) {
        newestReport = report;
      }
    }
    return newestReport == null
        || !newestReport.host().equals(host.id())
        || !isSameReport(host, newestReport.seq(), currentGuests, newestReport.guests());
  }

  private static List<Report.Guest> guestsOf(HostLink link) {
    List<Report.Guest> guests = new ArrayList<>();
    link.processes().forEach(id -> guests.addAll(link.guests(id)));
    return guests;
  }

  private boolean isSameReport(
      HostNode host,
      long seq,
      List<Report.Guest> currentGuests,
      List<Report.Guest> reportedGuests) {
    Long sentAt = host.hostMachine.reportSendTimes(state.home.name).get(seq);
    return sentAt != null
        && sentAt == state.nowAt(host.name).bootMillis()
        && currentGuests.equals(reportedGuests);
  }

  private void addHomeActions() {
    boolean hasPlacedTask = false;
    for (Job job : state.home.books().jobs()) {
      TaskState task = job.taskState(0);
      hasPlacedTask |= task != null && task.isPlaced();
      if (!job.waiting().isEmpty() && state.placementsLeft > 0) {
        for (HostNode host : state.hosts()) {
          HostId id = host.id();
          add(
              actorLabel(state.home.name),
              "places " + state.processId(job.number()) + " on " + id,
              next -> {
                next.placementsLeft--;
                place(next, job.number(), id);
              });
        }
      }
    }
    if (hasPlacedTask && state.time > 0) {
      add(actorLabel(state.home.name), "checks its timers", Actions::tickHome);
    }
  }

  static void tickHome(ExploredState next) {
    next.mutableHome().handle(next, List.of(new BooksCommand.Tick()));
  }

  static void place(ExploredState next, long job, HostId host) {
    List<NodeShare> shares =
        Stream.of(host, next.otherHost(next.host(host.node())).id())
            .filter(_ -> next.profile.multiNode)
            .map(id -> new NodeShare(id, 1, Resources.of(1, 0), /* witnesses= */ null))
            .toList();
    next.mutableHome()
        .handle(
            next,
            List.of(
                new BooksCommand.Place(
                    List.of(new Assignment(job, List.of(Run.of(0)), host, shares)))));
  }

  private void addSignal() {
    TaskState task = state.home.books().job(1).taskState(0);
    if (state.signalsSent < state.profile.signals && task != null && task.isPlaced()) {
      add(
          "user  ",
          "signals " + state.processId(1),
          next -> {
            String request = "s" + ++next.signalsSent;
            next.mutableHome().handle(next, List.of(new BooksCommand.Signal(1, null, 10, request)));
          });
    }
  }

  private void addCancellations() {
    if (state.cancelsLeft == 0) {
      return;
    }
    for (Job job : state.home.books().jobs()) {
      TaskState task = job.taskState(0);
      boolean isCancelled = task != null && task.cancelled();
      if (!job.isEnded() && !isCancelled) {
        add(
            "user  ",
            "cancels " + state.processId(job.number()),
            next -> {
              next.cancelsLeft--;
              next.mutableHome()
                  .handle(next, List.of(new BooksCommand.Cancel(job.number(), null, "u")));
            });
      }
    }
  }

  private void addFreezeActions() {
    for (Job job : state.home.books().jobs()) {
      TaskState task = job.taskState(0);
      if (task == null || job.isEnded()) {
        continue;
      }
      long jobNumber = job.number();
      if (state.home.pendingWrite() != null) {
        break;
      }
      if (task.frozen() == FrozenBy.HAND) {
        add("user  ", "resumes " + state.processId(jobNumber), next -> thaw(next, jobNumber));
      } else if (state.freezesLeft > 0 && task.isPlaced() && !task.cancelled()) {
        add(
            "user  ",
            "freezes " + state.processId(jobNumber),
            next -> {
              next.freezesLeft--;
              next.mutableHome().handle(next, List.of(new BooksCommand.Freeze(jobNumber, null)));
            });
      }
    }
    for (HostNode host : state.hosts()) {
      for (Guest guest : host.hostMachine.allGuests()) {
        if (state.freezesLeft > 0 && guest.phase() == Guest.Phase.RUNNING) {
          add(
              actorLabel(host.name),
              "freezes " + guest.id() + " because of high load",
              next -> {
                next.freezesLeft--;
                next.mutableHost(host.name)
                    .handle(new HostInput.Freeze(guest.id(), FrozenBy.LOAD), next);
              });
        }
      }
    }
  }

  static void thaw(ExploredState next, long job) {
    next.mutableHome().handle(next, List.of(new BooksCommand.Thaw(job, null)));
  }

  /** Adds disk stalls, and a crash just after the pending write has become durable. */
  private void addDiskFaults() {
    String home = actorLabel(state.home.name);
    if (state.home.isStalled()) {
      add(home, "completes the stalled write", next -> next.mutableHome().resumeDisk(next));
    } else if (state.stallsLeft > 0) {
      add(
          home,
          "stalls on a disk write",
          next -> {
            next.stallsLeft--;
            next.mutableHome().stallDisk();
          });
    }
    if (state.homeCrashesLeft > 0 && state.home.pendingWrite() != null) {
      add(
          home,
          "crashes right after a write",
          next -> {
            next.homeCrashesLeft--;
            next.mutableHome().restartAfterWrite(next, next.homeDaemonId());
          });
    }
  }

  /** Cuts the home off while its task runs. The home returns in the {@link FairSchedule}. */
  private void addAbsence() {
    if (state.profile.homeLeaves
        && state.absence == ExploredState.Absence.NOT_YET
        && state.hostA.workloads.stream().anyMatch(ModelWorkload::isExecuting)) {
      add(actorLabel(state.home.name), "is cut off", ExploredState::cutOffHome);
    }
  }

  private void addFaults() {
    addAbsence();
    addDiskFaults();
    state.hosts().forEach(this::addHandoverActions);
    if (state.homeCrashesLeft > 0) {
      add(
          actorLabel(state.home.name),
          "restarts from its journal",
          next -> {
            next.homeCrashesLeft--;
            next.mutableHome().restart(next, next.homeDaemonId());
          });
    }
    if (state.corruptionsLeft > 0) {
      for (String image : state.home.images) {
        add(
            actorLabel(state.home.name),
            "finds a corrupt checkpoint on disk",
            next -> {
              next.corruptionsLeft--;
              next.mutableHome().images.remove(image);
            });
      }
    }
    if (state.hostCrashesLeft > 0) {
      for (HostNode host : state.hosts()) {
        NodeName name = host.name;
        add(
            actorLabel(name),
            "is killed and restarts with a new session",
            next -> {
              next.hostCrashesLeft--;
              next.mutableHost(name).restart(next);
              if (name.equals(next.home.name)) {
                next.mutableHome().restart(next, next.homeDaemonId());
              }
            });
        // A home detects a duplicate only if it remembers the original, so exclude home crashes.
        if (state.profile.homeCrashes == 0 && !name.equals(state.home.name)) {
          add(
              actorLabel(name),
              "is cut off, and a copy of it takes its name",
              next -> {
                next.hostCrashesLeft--;
                next.mutableHost(name).replaceWithClone(next);
              });
        }
      }
    }
  }

  /**
   * Adds the steps of a graceful restart. The handover waits until all keeper events are processed.
   */
  private void addHandoverActions(HostNode host) {
    NodeName name = host.name;
    if (state.handOversLeft > 0 && !host.hostMachine.isHandingOver()) {
      add(
          actorLabel(name),
          "is asked to restart",
          next -> {
            next.handOversLeft--;
            next.mutableHost(name)
                .handle(new HostInput.HandOver(InterruptionReasons.DAEMON_RESTART), next);
          });
    }
    if (host.canHandOver()) {
      add(actorLabel(name), "hands its tasks over to a new daemon", next -> handOver(next, name));
    }
  }

  static void handOver(ExploredState next, NodeName name) {
    next.mutableHost(name).handOver(next);
    if (name.equals(next.home.name)) {
      next.mutableHome().restart(next, next.homeDaemonId());
    }
  }

  static void advanceTime(ExploredState next) {
    next.time++;
    for (HostNode host : next.hosts()) {
      next.mutableHost(host.name).expireLeases(next);
    }
  }

  private static String actorLabel(NodeName name) {
    return "%-6s".formatted(name);
  }

  private static String describe(InFlightMessage envelope) {
    return "from " + envelope.from() + ": " + TraceText.of(envelope.message());
  }
}
