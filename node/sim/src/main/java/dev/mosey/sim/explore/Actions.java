package dev.mosey.sim.explore;

import dev.mosey.policy.home.Assignment;
import dev.mosey.policy.home.BooksCommand;
import dev.mosey.policy.home.HostLink;
import dev.mosey.policy.home.Job;
import dev.mosey.policy.home.TaskState;
import dev.mosey.policy.host.Guest;
import dev.mosey.policy.host.HostInput;
import dev.mosey.policy.reason.InterruptionReasons;
import dev.mosey.protocol.event.BooksEvent.Run;
import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.FrozenBy;
import dev.mosey.protocol.wire.ImageTaken;
import dev.mosey.protocol.wire.Offer;
import dev.mosey.protocol.wire.OfferAnswer;
import dev.mosey.protocol.wire.OfferWithdrawn;
import dev.mosey.protocol.wire.Orders;
import dev.mosey.protocol.wire.Report;
import dev.mosey.protocol.wire.TakeImage;
import java.util.ArrayList;
import java.util.List;

/** Enumerates the actions that are enabled in a state, in a deterministic order. */
final class Actions {
  private final ExploredState world;
  private final List<Action> actions = new ArrayList<>();

  private Actions(ExploredState world) {
    this.world = world;
  }

  static List<Action> of(ExploredState world) {
    Actions actions = new Actions(world);
    actions.messages();
    world.hosts().forEach(actions::host);
    if (world.home.unwritten() == null) {
      actions.home();
      actions.users();
    }
    actions.freezers();
    actions.crashes();
    if (world.time < world.profile.timeSteps) {
      actions.add("all   ", "time advances one step", Actions::timePasses);
    }
    return actions.actions;
  }

  private interface Step {
    void on(ExploredState world);
  }

  private void add(String who, String what, Step step) {
    actions.add(new Action(() -> who + what, step::on));
  }

  private void messages() {
    for (InFlightMessage each : world.net) {
      actions.add(
          new Action(
              () -> column(each.to()) + "receives " + describe(each),
              w -> {
                w.consume(each);
                deliver(w, each);
              }));
      if (world.repeatsLeft > 0) {
        actions.add(
            new Action(
                () -> column(each.to()) + "receives (duplicate follows) " + describe(each),
                w -> {
                  w.repeatsLeft--;
                  deliver(w, each);
                }));
      }
      if (world.homeCrashesLeft > 0 && each.message() instanceof Report) {
        actions.add(
            new Action(
                () ->
                    column(each.to())
                        + "fails a journal write and restarts after message "
                        + describe(each),
                w -> {
                  w.consume(each);
                  w.homeCrashesLeft--;
                  w.changeHome().restart(w, w.opener());
                }));
      }
    }
  }

  static void deliver(ExploredState w, InFlightMessage each) {
    switch (each.message()) {
      case Report report -> w.changeHome().take(w, List.of(new BooksCommand.HostReport(report)));
      case Orders m -> w.changeHost(each.to()).take(new HostInput.OrdersIn(m), w);
      case Offer m -> w.changeHost(each.to()).take(new HostInput.OfferIn(each.from(), m, null), w);
      case OfferAnswer m -> w.changeHost(each.to()).take(new HostInput.OfferAnswerIn(m), w);
      case TakeImage m ->
          w.changeHost(each.to()).take(new HostInput.TakeImageIn(each.from(), m), w);
      case ImageTaken m -> w.changeHost(each.to()).take(new HostInput.ImageTakenIn(m), w);
      case OfferWithdrawn m -> w.changeHost(each.to()).take(new HostInput.OfferWithdrawnIn(m), w);
      case Object other -> throw new IllegalStateException("unexpected message: " + other);
    }
  }

  private void host(HostNode host) {
    NodeName name = host.name;
    if (!host.inbox.isEmpty()) {
      add(column(name), "learns that " + TraceText.of(host.inbox.get(0)), w -> learn(w, name));
    }
    if (isReportNews(host)) {
      add(column(name), "reports", w -> report(w, name));
    }
    if (!host.guests.all().isEmpty() || !host.guests.arrivals().isEmpty()) {
      add(column(name), "checks its timers", w -> tick(w, name));
    }
    for (Guest guest : host.guests.all()) {
      if (world.movesLeft > 0 && guest.phase() == Guest.Phase.RUNNING) {
        NodeName target = world.other(host).name;
        actions.add(
            new Action(
                () -> column(name) + "is told to migrate " + guest.id() + " to " + target,
                w -> {
                  w.movesLeft--;
                  w.changeHost(name).take(new HostInput.MoveOut(guest.id(), target, "hand", 0), w);
                }));
      }
    }
    for (ModelWorkload body : host.bodies) {
      if (body.dying()) {
        add(
            column(name),
            "has killed " + body.id() + "/" + body.incarnation(),
            w -> dies(w, name, body));
      } else if (world.endsLeft > 0 && !body.paused()) {
        actions.add(exit(name, body, 0));
        if (world.failsLeft > 0) {
          actions.add(exit(name, body, 1));
        }
      }
    }
  }

  private static void dies(ExploredState w, NodeName name, ModelWorkload body) {
    w.changeHost(name).isDead(body, w.nowAt(name));
  }

  /** Completes all kills in progress on the host. */
  static void allDie(ExploredState w, NodeName name) {
    for (ModelWorkload body : List.copyOf(w.host(name).bodies)) {
      if (body.dying()) {
        dies(w, name, body);
      }
    }
  }

  static void learn(ExploredState w, NodeName name) {
    HostNode host = w.changeHost(name);
    host.take(host.inbox.remove(0), w);
  }

  static void report(ExploredState w, NodeName name) {
    w.changeHost(name).take(new HostInput.ReportDue(w.home.name), w);
  }

  static void tick(ExploredState w, NodeName name) {
    w.changeHost(name).take(new HostInput.Tick(), w);
  }

  private static Action exit(NodeName name, ModelWorkload body, int code) {
    return new Action(
        () -> column(name) + body.id() + "/" + body.incarnation() + " exits with " + code,
        w -> {
          w.endsLeft--;
          w.failsLeft -= code;
          HostNode host = w.changeHost(name);
          host.exits(host.body(body.id(), body.incarnation()), code, w.nowAt(name));
        });
  }

  /**
   * True if a report would differ from both the home's view and the newest report in flight. An
   * empty host's report matters only until the home has heard from its current session.
   */
  private boolean isReportNews(HostNode host) {
    HostLink link = world.home.machine.links().host(host.name);
    boolean known = link != null && link.isHeard() && link.host().equals(host.id());
    List<Report.Guest> now = host.guests.reported(world.home.name);
    if (known && now.isEmpty() && link.processes().isEmpty()) {
      return false;
    }
    if (known && isSame(host, link.reportSeq(), now, guestsOf(link))) {
      return false;
    }
    Report last = null;
    for (InFlightMessage each : world.net) {
      if (each.from().equals(host.name) && each.message() instanceof Report report) {
        last = report;
      }
    }
    return last == null
        || !last.host().equals(host.id())
        || !isSame(host, last.seq(), now, last.guests());
  }

  private static List<Report.Guest> guestsOf(HostLink link) {
    List<Report.Guest> guests = new ArrayList<>();
    link.processes().forEach(id -> guests.addAll(link.guests(id)));
    return guests;
  }

  private boolean isSame(HostNode host, long seq, List<Report.Guest> now, List<Report.Guest> then) {
    Long sent = host.guests.sends(world.home.name).get(seq);
    return sent != null && sent == world.nowAt(host.name).bootMillis() && now.equals(then);
  }

  private void home() {
    boolean placed = false;
    for (Job job : world.home.books().jobs()) {
      TaskState element = job.element(0);
      placed |= element != null && element.isPlaced();
      if (!job.waiting().isEmpty() && world.placingsLeft > 0) {
        for (HostNode host : world.hosts()) {
          HostId id = host.id();
          add(
              column(world.home.name),
              "places " + world.process(job.number()) + " on " + id,
              w -> {
                w.placingsLeft--;
                place(w, job.number(), id);
              });
        }
      }
    }
    if (placed && world.time > 0) {
      add(column(world.home.name), "checks its timers", Actions::homeTick);
    }
  }

  static void homeTick(ExploredState w) {
    w.changeHome().take(w, List.of(new BooksCommand.Tick()));
  }

  static void place(ExploredState w, long job, HostId host) {
    w.changeHome()
        .take(
            w,
            List.of(
                new BooksCommand.Place(List.of(new Assignment(job, List.of(Run.of(0)), host)))));
  }

  private void users() {
    if (world.cancelsLeft == 0) {
      return;
    }
    for (Job job : world.home.books().jobs()) {
      TaskState element = job.element(0);
      boolean cancelled = element != null && element.cancelled();
      if (!job.isEnded() && !cancelled) {
        add(
            "user  ",
            "cancels " + world.process(job.number()),
            w -> {
              w.cancelsLeft--;
              w.changeHome().take(w, List.of(new BooksCommand.Cancel(job.number(), null, "u")));
            });
      }
    }
  }

  private void freezers() {
    for (Job job : world.home.books().jobs()) {
      TaskState element = job.element(0);
      if (element == null || job.isEnded()) {
        continue;
      }
      long number = job.number();
      if (world.home.unwritten() != null) {
        break;
      }
      if (element.frozen() == FrozenBy.HAND) {
        add("user  ", "resumes " + world.process(number), w -> thaw(w, number));
      } else if (world.freezesLeft > 0 && element.isPlaced() && !element.cancelled()) {
        add(
            "user  ",
            "freezes " + world.process(number),
            w -> {
              w.freezesLeft--;
              w.changeHome().take(w, List.of(new BooksCommand.Freeze(number, null)));
            });
      }
    }
    for (HostNode host : world.hosts()) {
      for (Guest guest : host.guests.all()) {
        if (world.freezesLeft > 0 && guest.phase() == Guest.Phase.RUNNING) {
          add(
              column(host.name),
              "freezes " + guest.id() + " because of high load",
              w -> {
                w.freezesLeft--;
                w.changeHost(host.name).take(new HostInput.Freeze(guest.id(), FrozenBy.LOAD), w);
              });
        }
      }
    }
  }

  static void thaw(ExploredState w, long job) {
    w.changeHome().take(w, List.of(new BooksCommand.Thaw(job, null)));
  }

  /** Adds disk stalls, and a crash just after the pending write has become durable. */
  private void disk() {
    String home = column(world.home.name);
    if (world.home.isStalled()) {
      add(home, "completes the stalled write", w -> w.changeHome().goesOn(w));
    } else if (world.stallsLeft > 0) {
      add(
          home,
          "stalls on a disk write",
          w -> {
            w.stallsLeft--;
            w.changeHome().stalls();
          });
    }
    if (world.homeCrashesLeft > 0 && world.home.unwritten() != null) {
      add(
          home,
          "crashes right after a write",
          w -> {
            w.homeCrashesLeft--;
            w.changeHome().restartAfterWrite(w, w.opener());
          });
    }
  }

  private void crashes() {
    disk();
    world.hosts().forEach(this::restartOnPurpose);
    if (world.homeCrashesLeft > 0) {
      add(
          column(world.home.name),
          "restarts from its journal",
          w -> {
            w.homeCrashesLeft--;
            w.changeHome().restart(w, w.opener());
          });
    }
    if (world.rotsLeft > 0) {
      for (String image : world.home.images) {
        add(
            column(world.home.name),
            "finds a corrupt checkpoint on disk",
            w -> {
              w.rotsLeft--;
              w.changeHome().images.remove(image);
            });
      }
    }
    if (world.hostCrashesLeft > 0) {
      for (HostNode host : world.hosts()) {
        NodeName name = host.name;
        add(
            column(name),
            "is killed and restarts with a new session",
            w -> {
              w.hostCrashesLeft--;
              w.changeHost(name).restart(w);
              if (name.equals(w.home.name)) {
                w.changeHome().restart(w, w.opener());
              }
            });
        // A home detects a duplicate only if it remembers the original, so exclude home crashes.
        if (world.profile.homeCrashes == 0 && !name.equals(world.home.name)) {
          add(
              column(name),
              "is cut off, and a copy of it takes its name",
              w -> {
                w.hostCrashesLeft--;
                w.changeHost(name).giveWayToACopy(w);
              });
        }
      }
    }
  }

  /**
   * Adds the steps of a graceful restart. The handover waits until all keeper events are processed.
   */
  private void restartOnPurpose(HostNode host) {
    NodeName name = host.name;
    if (world.handOversLeft > 0 && !host.guests.handsOver()) {
      add(
          column(name),
          "is asked to restart",
          w -> {
            w.handOversLeft--;
            w.changeHost(name).take(new HostInput.HandOver(InterruptionReasons.DAEMON_RESTART), w);
          });
    }
    if (host.mayHandOver()) {
      add(column(name), "hands its tasks over to a new daemon", w -> handOver(w, name));
    }
  }

  static void handOver(ExploredState w, NodeName name) {
    w.changeHost(name).handOver(w);
    if (name.equals(w.home.name)) {
      w.changeHome().restart(w, w.opener());
    }
  }

  static void timePasses(ExploredState w) {
    w.time++;
    for (HostNode host : w.hosts()) {
      w.changeHost(host.name).timePasses(w);
    }
  }

  private static String column(NodeName name) {
    return "%-6s".formatted(name);
  }

  private static String describe(InFlightMessage each) {
    return "from " + each.from() + ": " + TraceText.of(each.message());
  }
}
