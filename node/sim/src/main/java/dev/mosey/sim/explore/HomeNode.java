package dev.mosey.sim.explore;

import dev.mosey.policy.home.BatchResult;
import dev.mosey.policy.home.Books;
import dev.mosey.policy.home.BooksCommand;
import dev.mosey.policy.home.HomeEffect;
import dev.mosey.policy.home.HomeMachine;
import dev.mosey.policy.home.Job;
import dev.mosey.policy.home.TaskState;
import dev.mosey.policy.host.Guest;
import dev.mosey.policy.lease.LeaseRules;
import dev.mosey.protocol.event.BooksEvent;
import dev.mosey.protocol.event.BooksEvent.Outcome;
import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.FrozenBy;
import dev.mosey.protocol.job.Image;
import dev.mosey.protocol.wire.Orders;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeSet;

/**
 * Models a home: the production {@link HomeMachine}, a journal that survives crashes, and invariant
 * checks on every event.
 */
final class HomeNode {
  /** An entry of the journal, an immutable linked list (newest first) that states share. */
  record Entry(BooksEvent event, Entry before) {}

  final NodeName name;
  HomeMachine machine;
  Entry journal;
  final TreeSet<String> images = new TreeSet<>();

  /** The highest attempt number of each job in job records that have since been lost. */
  private Map<Long, Integer> lost = Map.of();

  /** True while the disk is stalled, so that new writes do not complete. */
  private boolean stalls;

  /** The decided batch that is waiting for the disk, or null. */
  private BatchResult unwritten;

  /** Orders are numbered when sent, because lease renewals can overtake an unwritten batch. */
  private long ordersSent;

  /** The number of acknowledged jobs that were missing from restored backups. */
  int forgotten;

  HomeNode(NodeName name) {
    this.name = name;
  }

  HomeNode copy() {
    HomeNode copy = new HomeNode(name);
    copy.machine = machine.copy();
    copy.journal = journal;
    copy.images.addAll(images);
    copy.lost = lost;
    copy.forgotten = forgotten;
    copy.stalls = stalls;
    copy.unwritten = unwritten;
    copy.ordersSent = ordersSent;
    return copy;
  }

  Books books() {
    return machine.books();
  }

  /** Decides the commands as one batch, journals the events and executes the effects. */
  void take(ModelEnvironment ground, List<BooksCommand> batch) {
    if (unwritten != null) {
      batch.forEach(command -> renew(command, ground));
      return;
    }
    Map<Long, Known> before = new HashMap<>();
    books().jobs().forEach(job -> before.put(job.number(), known(job)));
    BatchResult turn = machine.turn(batch, ground.nowAt(name));
    turn.events().forEach(event -> check(before, event));
    if (stalls && !turn.events().isEmpty()) {
      unwritten = turn;
    } else {
      written(turn, ground);
    }
  }

  /** During a pending write the home only renews leases. Other commands must be retried. */
  private void renew(BooksCommand command, ModelEnvironment ground) {
    if (command instanceof BooksCommand.HostReport(var report)) {
      for (HomeEffect effect : machine.renew(report, ground.nowAt(name))) {
        if (effect instanceof HomeEffect.SendOrders(var to, var orders)) {
          send(to, orders, ground);
        }
      }
    }
  }

  private void written(BatchResult turn, ModelEnvironment ground) {
    journal(turn);
    List<BooksCommand> commands = new ArrayList<>();
    for (HomeEffect effect : turn.effects()) {
      switch (effect) {
        case HomeEffect.SendOrders(var to, var orders) -> send(to, orders, ground);
        case HomeEffect.FetchImage fetch -> commands.add(fetched(fetch, ground));
        case HomeEffect.CheckImage(var process, var image) -> {
          if (!images.contains(image.blob().sha256())) {
            commands.add(new BooksCommand.ImageDamaged(process, image.blob(), "damaged"));
          }
        }
        case HomeEffect.CheckInputs check -> {}
        case HomeEffect.Deliver(var process, var incarnation, var spec, var files) ->
            commands.add(new BooksCommand.Delivered(process, incarnation, null, true));
        case HomeEffect.TrustChanged changed -> {}
        case HomeEffect.AskDependency ask -> {}
        case HomeEffect.QueueChanged changed -> {}
      }
    }
    if (!commands.isEmpty()) {
      take(ground, commands);
    }
  }

  private void journal(BatchResult turn) {
    for (BooksEvent event : turn.events()) {
      journal = new Entry(event, journal);
    }
  }

  private void send(NodeName to, Orders all, ModelEnvironment ground) {
    ordersSent++;
    ground.send(
        name,
        to,
        new Orders(all.books(), ordersSent, all.to(), all.answers(), all.orders(), all.specs()));
  }

  /** Stalls the disk until {@link #goesOn} is called. */
  void stalls() {
    stalls = true;
  }

  boolean isStalled() {
    return stalls;
  }

  /** Returns the batch that is waiting for the disk, or null. */
  BatchResult unwritten() {
    return unwritten;
  }

  /** Ends the stall and completes the pending write. */
  void goesOn(ModelEnvironment ground) {
    stalls = false;
    BatchResult turn = unwritten;
    unwritten = null;
    if (turn != null) {
      written(turn, ground);
    }
  }

  /** Crashes the home after the pending write is durable but before its effects are executed. */
  void restartAfterWrite(ModelEnvironment ground, HostId by) {
    journal(unwritten);
    unwritten = null;
    restart(ground, by);
  }

  private BooksCommand fetched(HomeEffect.FetchImage fetch, ModelEnvironment ground) {
    Image image = fetch.image();
    String blob = image.blob().sha256();
    if (!images.contains(blob) && !ground.has(image.at(), blob)) {
      return new BooksCommand.ImageNotKept(fetch.process(), fetch.incarnation(), "gone");
    }
    images.add(blob);
    return new BooksCommand.ImageKept(
        fetch.process(),
        fetch.incarnation(),
        new Image(image.blob(), image.format(), name, 0, 0, image.takenAtMillis()));
  }

  /** Crashes the home and recovers the job records from the journal. */
  void restart(ModelEnvironment ground, HostId by) {
    Books replayed = replay(ground);
    if (machine != null && unwritten == null && !replayed.equals(books())) {
      throw new InvariantViolation(
          "the job records replayed from the journal differ from those before the restart");
    }
    open(replayed, false, ground, by);
  }

  /** Crashes the home and replaces its job records with a backup. */
  void bringBack(Entry backup, ModelEnvironment ground, HostId by) {
    Map<Long, Integer> given = new HashMap<>(lost);
    books().jobs().forEach(job -> given.merge(job.number(), lastIncarnation(job), Math::max));
    lost = given;
    int known = books().jobs().size();
    journal = backup;
    open(replay(ground), true, ground, by);
    forgotten += known - books().jobs().size();
  }

  private Books replay(ModelEnvironment ground) {
    List<BooksEvent> events = new ArrayList<>();
    for (Entry entry = journal; entry != null; entry = entry.before()) {
      events.add(entry.event());
    }
    Books replayed = new Books(name, ground.limits());
    for (int i = events.size() - 1; i >= 0; i--) {
      replayed.apply(events.get(i));
    }
    return replayed;
  }

  private void open(Books replayed, boolean fromBackup, ModelEnvironment ground, HostId by) {
    stalls = false;
    unwritten = null;
    LeaseRules lease = new LeaseRules(0.01, ground.killMillis());
    machine = new HomeMachine(replayed, lease, ground.rules(), ground.nowAt(name));
    take(ground, List.of(new BooksCommand.Open(by, "store", fromBackup, fromBackup)));
  }

  /** True if the attempt was issued by lost job records, so the current ones may not know it. */
  boolean isOfLostBooks(long job, int incarnation) {
    return incarnation <= lost.getOrDefault(job, 0);
  }

  /** Returns the highest attempt number issued for the job, or 0 if there is none. */
  static int lastIncarnation(Job job) {
    TaskState element = job.element(0);
    return element != null
        ? element.incarnation()
        : job.isEnded() ? job.ending(0).incarnation() : 0;
  }

  /** Counts the restarts and migrations in the journal. */
  long restarts() {
    long restarts = 0;
    for (Entry entry = journal; entry != null; entry = entry.before()) {
      boolean again =
          entry.event() instanceof BooksEvent.Moved
              || entry.event() instanceof BooksEvent.Placed placed && placed.incarnation() > 1;
      restarts += again ? 1 : 0;
    }
    return restarts;
  }

  private Known known(Job job) {
    Known known = Known.of(job);
    int given = Math.max(known.incarnation, lost.getOrDefault(job.number(), 0));
    return new Known(given, known.host, known.cancelled, known.ended, known.frozen);
  }

  /** The state of a task against which the next event is checked. */
  private record Known(
      int incarnation, HostId host, boolean cancelled, boolean ended, boolean frozen) {
    static Known of(Job job) {
      TaskState element = job.element(0);
      return element == null
          ? new Known(0, null, false, job.isEnded(), false)
          : new Known(
              element.incarnation(),
              element.isPlaced() ? element.host() : null,
              element.cancelled(),
              job.isEnded(),
              element.frozen() == FrozenBy.HAND);
    }

    Known frozen(boolean is) {
      return new Known(incarnation, host, cancelled, ended, is);
    }
  }

  /** Checks that the event is legal in the task's previous state, and updates that state. */
  private void check(Map<Long, Known> before, BooksEvent event) {
    switch (event) {
      case BooksEvent.Submitted e -> {
        if (lost.containsKey(e.job())) {
          throw new InvariantViolation("a job number was issued twice");
        }
      }
      case BooksEvent.Placed e -> {
        Known known = before.get(e.job());
        if (known.cancelled || known.ended) {
          throw new InvariantViolation("a cancelled or finished task was placed again");
        }
        if (known.frozen) {
          throw new InvariantViolation("a frozen task was placed before it was resumed");
        }
        if (known.host != null) {
          throw new InvariantViolation("a task that already has a host was placed again");
        }
        before.put(e.job(), given(known, e.incarnation(), e.host()));
      }
      case BooksEvent.Moved e -> {
        Known known = before.get(e.job());
        if (known.cancelled || known.ended) {
          throw new InvariantViolation("a cancelled or finished task was migrated");
        }
        if (!e.from().equals(known.host)) {
          throw new InvariantViolation("a task was migrated from a node that was not its host");
        }
        before.put(e.job(), given(known, e.incarnation(), e.to()));
      }
      case BooksEvent.CancelAsked e -> {
        Known known = before.get(e.job());
        before.put(
            e.job(), new Known(known.incarnation, known.host, true, known.ended, known.frozen));
      }
      case BooksEvent.Requeued e -> {
        Known known = before.get(e.job());
        before.put(
            e.job(),
            new Known(known.incarnation, null, known.cancelled, known.ended, known.frozen));
      }
      case BooksEvent.Ended e -> {
        Known known = before.get(e.job());
        if (known.ended) {
          throw new InvariantViolation("a task finished twice");
        }
        if (known.cancelled && e.outcome() != Outcome.CANCELLED) {
          throw new InvariantViolation("a cancelled task finished as " + e.outcome());
        }
        before.put(e.job(), new Known(known.incarnation, null, known.cancelled, true, false));
      }
      case BooksEvent.Held e -> {
        if (e.frozen() != null) {
          before.put(e.job(), before.get(e.job()).frozen(true));
        }
      }
      case BooksEvent.Released e -> before.put(e.job(), before.get(e.job()).frozen(false));
      case BooksEvent other -> {}
    }
  }

  private static Known given(Known known, int incarnation, HostId host) {
    if (incarnation <= known.incarnation) {
      throw new InvariantViolation("an attempt number was issued twice");
    }
    return new Known(incarnation, host, known.cancelled, known.ended, known.frozen);
  }

  /** Checks that the home has recorded the outcome of a guest that its host discards. */
  void checkDropped(Guest guest) {
    Job job = books().job(guest.id().job());
    TaskState element = job == null ? null : job.element(0);
    boolean waitedFor =
        element != null && element.isPlaced() && element.incarnation() == guest.incarnation();
    if (waitedFor && !isOfLostBooks(job.number(), guest.incarnation())) {
      throw new InvariantViolation(
          "a host discarded an exit status that the home node had not recorded");
    }
  }
}
