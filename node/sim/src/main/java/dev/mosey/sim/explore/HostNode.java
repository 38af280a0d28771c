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
import java.util.TreeMap;
import java.util.TreeSet;

/**
 * Models a host: the production {@link HostMachine} with a simulated keeper and disk. A suspended
 * daemon is modelled by not passing it any input.
 */
final class HostNode {
  final NodeName name;
  HostMachine guests;
  final List<ModelWorkload> bodies = new ArrayList<>();

  /** The workloads still running on partitioned machines whose node name this machine has taken. */
  final List<ModelWorkload> cutOff = new ArrayList<>();

  int machine = 1;
  final TreeMap<ProcessId, TreeMap<Integer, Guest>> spool = new TreeMap<>();
  final TreeSet<String> images = new TreeSet<>();
  final List<HostInput> inbox = new ArrayList<>();
  final TreeMap<NodeName, BooksId> books = new TreeMap<>();

  HostNode(NodeName name, HostMachine guests) {
    this.name = name;
    this.guests = guests;
  }

  HostNode copy() {
    HostNode copy = new HostNode(name, guests.copy());
    copy.bodies.addAll(bodies);
    copy.cutOff.addAll(cutOff);
    copy.machine = machine;
    spool.forEach((id, byIncarnation) -> copy.spool.put(id, new TreeMap<>(byIncarnation)));
    copy.images.addAll(images);
    copy.inbox.addAll(inbox);
    copy.books.putAll(books);
    return copy;
  }

  HostId id() {
    return guests.self();
  }

  static HostInput room(int slots) {
    return new HostInput.CapacityChanged(
        new Capacity(Resources.of(slots, 0), slots), HostInput.Mode.OPEN);
  }

  ModelWorkload body(ProcessId id, int incarnation) {
    for (ModelWorkload body : bodies) {
      if (body.id().equals(id) && body.incarnation() == incarnation) {
        return body;
      }
    }
    return null;
  }

  private void replace(ModelWorkload old, ModelWorkload changed) {
    bodies.remove(old);
    if (changed != null) {
      bodies.add(changed);
    }
  }

  /**
   * Kills the workloads whose leases have expired. A slow kill completes on the next call. The exit
   * events are queued for the daemon.
   */
  void timePasses(ModelEnvironment ground) {
    ClockReading now = ground.nowAt(name);
    cutOff.removeIf(body -> body.deadline() <= now.bootMillis());
    for (ModelWorkload body : List.copyOf(bodies)) {
      boolean over = body.deadline() <= now.bootMillis();
      if (over && body.dying()) {
        isDead(body, now);
      } else if (over) {
        HostInput told = end(body, 9, ground, now);
        if (told != null) {
          inbox.add(told);
        }
      }
    }
  }

  /** Removes a dying workload and queues its exit event. */
  void isDead(ModelWorkload body, ClockReading now) {
    replace(body, null);
    inbox.add(ended(body, 9, now));
  }

  static HostInput ended(ModelWorkload body, int signal, ClockReading now) {
    return new HostInput.BodyEnded(
        body.id(),
        body.incarnation(),
        Exit.signal(signal),
        OutputEnds.NONE,
        now.epochMillis(),
        true);
  }

  /** Simulates a workload exiting on its own. */
  void exits(ModelWorkload body, int code, ClockReading now) {
    replace(body, null);
    inbox.add(
        new HostInput.BodyEnded(
            body.id(),
            body.incarnation(),
            Exit.code(code),
            OutputEnds.NONE,
            now.epochMillis(),
            true));
  }

  /** Simulates a daemon crash: the keeper kills all workloads, and a new session starts. */
  void restart(ModelEnvironment ground) {
    bodies.clear();
    inbox.clear();
    List<Guest> kept = new ArrayList<>();
    spool.values().forEach(byIncarnation -> kept.addAll(byIncarnation.values()));
    images.clear();
    for (Guest guest : kept) {
      if (guest.image() != null) {
        images.add(guest.image().blob().sha256());
      }
    }
    begin(kept, new HostMachine.Carried(id().session() + 1, List.of()), ground);
  }

  /** Partitions the machine with its workloads, and starts a clone under the same node name. */
  void giveWayToACopy(ModelEnvironment ground) {
    cutOff.addAll(bodies);
    machine++;
    restart(ground);
  }

  private void begin(List<Guest> kept, HostMachine.Carried carried, ModelEnvironment ground) {
    guests =
        new HostMachine(
            new HostId(name, id().session() + 1),
            ground.settings(),
            ground.rules(),
            kept,
            List.copyOf(books.values()),
            carried);
    guests.handle(room(ground.slots()), ground.nowAt(name));
  }

  boolean mayHandOver() {
    return guests.isReadyToHandOver() && inbox.isEmpty();
  }

  /**
   * Starts a new daemon session that adopts the running workloads. The host must be ready for
   * handover.
   */
  void handOver(ModelEnvironment ground) {
    HostMachine.Carried carried = guests.carried();
    List<Guest> kept = new ArrayList<>();
    spool.values().forEach(byIncarnation -> kept.addAll(byIncarnation.values()));
    begin(kept, carried, ground);
  }

  /** Handles an input, and then the immediate responses to its effects. */
  void take(HostInput first, ModelEnvironment ground) {
    List<HostInput> inputs = new ArrayList<>(List.of(first));
    ClockReading now = ground.nowAt(name);
    while (!inputs.isEmpty()) {
      for (HostEffect effect : guests.handle(inputs.remove(0), now)) {
        HostInput answer = execute(effect, ground, now);
        if (answer instanceof HostInput.BodyPaused e && e.image() != null) {
          inputs.add(new HostInput.BodyPacked(e.id(), e.incarnation(), e.image()));
        }
        if (answer != null) {
          inputs.add(answer);
        }
      }
    }
  }

  private HostInput execute(HostEffect effect, ModelEnvironment ground, ClockReading now) {
    switch (effect) {
      case HostEffect.Send(var to, var message) ->
          ground.send(
              name,
              to,
              message instanceof Report report ? report.from("machine " + machine) : message);
      case HostEffect.StartBody e -> {
        // The keeper does not start a workload whose lease has expired.
        if (e.deadlineBootMillis() > now.bootMillis()) {
          boolean beginsAgain = e.spec().move() != MoveMode.LIVE;
          bodies.add(
              new ModelWorkload(
                  e.id(), e.incarnation(), e.deadlineBootMillis(), beginsAgain, false, false));
          return new HostInput.BodyStarted(e.id(), e.incarnation(), now.epochMillis());
        }
      }
      case HostEffect.PauseBody e -> {
        ModelWorkload body = body(e.id(), e.incarnation());
        if (body != null) {
          replace(body, body.pause(true));
          return packed(e, now);
        }
      }
      case HostEffect.ResumeBody e -> {
        ModelWorkload body = body(e.id(), e.incarnation());
        if (body != null) {
          replace(body, body.pause(false));
        }
      }
      case HostEffect.StopBody e -> {
        return end(body(e.id(), e.incarnation()), 15, ground, now);
      }
      case HostEffect.KillBody e -> {
        return end(body(e.id(), e.incarnation()), 9, ground, now);
      }
      case HostEffect.SetLease e -> {
        ModelWorkload body = body(e.id(), e.incarnation());
        if (body != null) {
          replace(body, body.until(e.deadlineBootMillis()));
        }
      }
      case HostEffect.FetchImage e -> {
        return fetch(e, ground);
      }
      case HostEffect.SpoolPut(var guest) ->
          spool.computeIfAbsent(guest.id(), i -> new TreeMap<>()).put(guest.incarnation(), guest);
      case HostEffect.SpoolDrop e -> drop(e, ground);
      case HostEffect.RememberBooks e -> books.put(e.books().home(), e.books());
      case HostEffect.ReportSoon e -> {}
      case HostEffect.SignalBody e -> {}
      case HostEffect.RestBody e -> {}
      // Pre-copy is not modelled, because it affects only the duration of a migration.
      case HostEffect.SaveBody e -> {}
      case HostEffect.MoveOver e -> {}
      case HostEffect.GuestsChanged() -> {}
    }
    return null;
  }

  private HostInput packed(HostEffect.PauseBody e, ClockReading now) {
    Guest guest = null;
    for (Guest each : guests.all()) {
      if (each.id().equals(e.id()) && each.incarnation() == e.incarnation()) {
        guest = each;
      }
    }
    Image image = null;
    if (guest.spec().move() == MoveMode.LIVE) {
      String blob = ImageName.of(e.id(), e.incarnation(), guest.lastMove());
      image = new Image(new Blob(blob, 1), "model/1", name, 0, 0, guest.lastMove());
      images.add(blob);
    }
    return new HostInput.BodyPaused(
        e.id(), e.incarnation(), image, OutputEnds.NONE, now.epochMillis());
  }

  /**
   * Kills a workload and returns its exit event, or null if the kill is slow or there is no
   * workload.
   */
  private HostInput end(ModelWorkload body, int signal, ModelEnvironment ground, ClockReading now) {
    if (body == null) {
      return null;
    }
    if (ground.killMillis() > 0) {
      replace(body, body.dies());
      return null;
    }
    replace(body, null);
    return ended(body, signal, now);
  }

  private HostInput fetch(HostEffect.FetchImage e, ModelEnvironment ground) {
    String blob = e.image().blob().sha256();
    if (!images.contains(blob) && !ground.has(e.from(), blob)) {
      return new HostInput.ImageFetchFailed(
          e.id(), e.incarnation(), RefusalCode.NO_IMAGE, "not there any more");
    }
    images.add(blob);
    Image here =
        new Image(e.image().blob(), e.image().format(), name, 0, 0, e.image().takenAtMillis());
    return new HostInput.ImageFetched(e.id(), e.incarnation(), here);
  }

  private void drop(HostEffect.SpoolDrop e, ModelEnvironment ground) {
    Map<Integer, Guest> byIncarnation = spool.get(e.id());
    Guest guest = byIncarnation == null ? null : byIncarnation.remove(e.incarnation());
    if (byIncarnation != null && byIncarnation.isEmpty()) {
      spool.remove(e.id());
    }
    if (guest != null) {
      ground.home(e.id().home()).checkDropped(guest);
      if (guest.image() != null) {
        images.remove(guest.image().blob().sha256());
      }
    }
  }
}
