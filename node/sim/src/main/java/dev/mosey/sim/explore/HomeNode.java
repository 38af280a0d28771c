package dev.mosey.sim.explore;

import dev.mosey.policy.home.HomeMachine;
import dev.mosey.policy.home.books.Books;
import dev.mosey.policy.home.books.Job;
import dev.mosey.policy.home.books.TaskState;
import dev.mosey.policy.home.message.BatchResult;
import dev.mosey.policy.home.message.BooksCommand;
import dev.mosey.policy.home.message.HomeEffect;
import dev.mosey.policy.host.Guest;
import dev.mosey.policy.lease.LeaseRules;
import dev.mosey.protocol.event.BooksEvent;
import dev.mosey.protocol.event.BooksEvent.Outcome;
import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.FrozenBy;
import dev.mosey.protocol.job.Image;
import dev.mosey.protocol.wire.Orders;
import dev.mosey.protocol.wire.Report;
import dev.mosey.protocol.wire.WitnessReply;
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
  record JournalEntry(BooksEvent event, JournalEntry previous) {}

  final NodeName name;
  HomeMachine machine;
  JournalEntry journal;
  final TreeSet<String> images = new TreeSet<>();

  /** The highest attempt number of each job in job records that have since been lost. */
  private Map<Long, Integer> lostIncarnations = Map.of();

  /** True while the disk is stalled, so that new writes do not complete. */
  private boolean isStalled;

  /** The decided batch that is waiting for the disk, or null. */
  private BatchResult pendingWrite;

  /**
   * The sequence number of the last orders sent. Orders are numbered when sent, because lease
   * renewals can overtake an unwritten batch.
   */
  private long ordersSent;

  /** The number of acknowledged jobs that were missing from restored backups. */
  int lostJobCount;

  HomeNode(NodeName name) {
    this.name = name;
  }

  HomeNode copy() {
    HomeNode copy = new HomeNode(name);
    copy.machine = machine.copy();
    copy.journal = journal;
    copy.images.addAll(images);
    copy.lostIncarnations = lostIncarnations;
    copy.lostJobCount = lostJobCount;
    copy.isStalled = isStalled;
    copy.pendingWrite = pendingWrite;
    copy.ordersSent = ordersSent;
    return copy;
  }

  Books books() {
    return machine.books();
  }

  /** Decides the commands as one batch, journals the events and executes the effects. */
  void handle(ModelEnvironment environment, List<BooksCommand> batch) {
    if (pendingWrite != null) {
      batch.forEach(command -> renewLeases(command, environment));
      return;
    }
    Map<Long, TaskSnapshot> snapshots = new HashMap<>();
    books().jobs().forEach(job -> snapshots.put(job.number(), snapshotOf(job)));
    BatchResult result = machine.processBatch(batch, environment.nowAt(name));
    // The snapshots describe single tasks.
    result.events().stream()
        .filter(event -> !concernsArray(event))
        .forEach(event -> checkEvent(snapshots, event));
    if (isStalled && !result.events().isEmpty()) {
      pendingWrite = result;
    } else {
      commit(result, environment);
    }
  }

  void receive(InFlightMessage envelope, ModelEnvironment environment) {
    if (envelope.message() instanceof WitnessReply reply) {
      machine.onWitnessReply(reply, environment.nowAt(name));
    } else {
      handle(environment, List.of(new BooksCommand.HostReport((Report) envelope.message())));
    }
  }

  /** During a pending write the home only renews leases. Other commands must be retried. */
  private boolean concernsArray(BooksEvent event) {
    Job job = books().job(event.job());
    return job != null && job.spec().array() != null;
  }

  private void renewLeases(BooksCommand command, ModelEnvironment environment) {
    if (command instanceof BooksCommand.HostReport(var report)) {
      for (HomeEffect effect : machine.renew(report, environment.nowAt(name))) {
        if (effect instanceof HomeEffect.SendOrders(var to, var orders)) {
          send(to, orders, environment);
        }
      }
    }
  }

  private void commit(BatchResult result, ModelEnvironment environment) {
    appendToJournal(result);
    List<BooksCommand> commands = new ArrayList<>();
    for (HomeEffect effect : result.effects()) {
      switch (effect) {
        case HomeEffect.SendOrders(var to, var orders) -> send(to, orders, environment);
        case HomeEffect.FetchImage fetch -> commands.add(fetchImage(fetch, environment));
        case HomeEffect.CheckImage(var processId, var image) -> {
          if (!images.contains(image.blob().sha256())) {
            commands.add(new BooksCommand.ImageDamaged(processId, image.blob(), "damaged"));
          }
        }
        case HomeEffect.AskWitness(var witness, var request) ->
            environment.send(name, witness, request);
        case HomeEffect.CheckInputs ignored -> {}
        case HomeEffect.Deliver(var processId, var incarnation, _, _, _, _) ->
            commands.add(
                new BooksCommand.Delivered(
                    processId, incarnation, /* failure= */ null, /* filesDelivered= */ true));
        case HomeEffect.TrustChanged ignored -> {}
        case HomeEffect.CheckSingleton check -> {}
        case HomeEffect.AskDependency ignored -> {}
        case HomeEffect.QueueChanged ignored -> {}
      }
    }
    if (!commands.isEmpty()) {
      handle(environment, commands);
    }
  }

  private void appendToJournal(BatchResult result) {
    for (BooksEvent event : result.events()) {
      journal = new JournalEntry(event, journal);
    }
  }

  private void send(NodeName to, Orders orders, ModelEnvironment environment) {
    ordersSent++;
    environment.send(
        name,
        to,
        new Orders(
            orders.books(),
            ordersSent,
            orders.to(),
            orders.answers(),
            orders.orders(),
            orders.specs()));
  }

  /** Stalls the disk until {@link #resumeDisk} is called. */
  void stallDisk() {
    isStalled = true;
  }

  boolean isStalled() {
    return isStalled;
  }

  /** Returns the batch that is waiting for the disk, or null. */
  BatchResult pendingWrite() {
    return pendingWrite;
  }

  /** Ends the stall and completes the pending write. */
  void resumeDisk(ModelEnvironment environment) {
    isStalled = false;
    BatchResult result = pendingWrite;
    pendingWrite = null;
    if (result != null) {
      commit(result, environment);
    }
  }

  /** Crashes the home after the pending write is durable but before its effects are executed. */
  void restartAfterWrite(ModelEnvironment environment, HostId daemonId) {
    appendToJournal(pendingWrite);
    pendingWrite = null;
    restart(environment, daemonId);
  }

  private BooksCommand fetchImage(HomeEffect.FetchImage fetch, ModelEnvironment environment) {
    Image image = fetch.image();
    String blob = image.blob().sha256();
    if (!images.contains(blob) && !environment.hasImage(image.at(), blob)) {
      return new BooksCommand.ImageFetchFailed(fetch.process(), fetch.incarnation(), "gone");
    }
    images.add(blob);
    return new BooksCommand.ImageStored(
        fetch.process(),
        fetch.incarnation(),
        new Image(image.blob(), image.format(), name, 0, 0, image.takenAtMillis()));
  }

  /** Crashes the home and recovers the job records from the journal. */
  void restart(ModelEnvironment environment, HostId daemonId) {
    Books replayedBooks = replay(environment);
    if (machine != null && pendingWrite == null && !replayedBooks.equals(books())) {
      throw new InvariantViolation(
          "the job records replayed from the journal differ from those before the restart");
    }
    open(replayedBooks, /* fromBackup= */ false, environment, daemonId);
  }

  /** Crashes the home and replaces its job records with a backup. */
  void restoreBackup(JournalEntry backup, ModelEnvironment environment, HostId daemonId) {
    Map<Long, Integer> issuedIncarnations = new HashMap<>(lostIncarnations);
    books()
        .jobs()
        .forEach(job -> issuedIncarnations.merge(job.number(), lastIncarnation(job), Math::max));
    lostIncarnations = issuedIncarnations;
    int jobsBefore = books().jobs().size();
    journal = backup;
    open(replay(environment), /* fromBackup= */ true, environment, daemonId);
    lostJobCount += jobsBefore - books().jobs().size();
  }

  private Books replay(ModelEnvironment environment) {
    List<BooksEvent> events = new ArrayList<>();
    for (JournalEntry entry = journal; entry != null; entry = entry.previous()) {
      events.add(entry.event());
    }
    Books replayedBooks = new Books(name, environment.limits());
    for (int i = events.size() - 1; i >= 0; i--) {
      replayedBooks.apply(events.get(i));
    }
    return replayedBooks;
  }

  private void open(
      Books replayedBooks, boolean fromBackup, ModelEnvironment environment, HostId daemonId) {
    isStalled = false;
    pendingWrite = null;
    LeaseRules lease =
        new LeaseRules(
            0.01,
            environment.killMillis(),
            /* requiresLocalLeases= */ false,
            environment.startLeaseMillis());
    machine = new HomeMachine(replayedBooks, lease, environment.rules(), environment.nowAt(name));
    machine.links().setPeers(environment.peersOf(name), environment.nowAt(name));
    handle(environment, List.of(new BooksCommand.Open(daemonId, "store", fromBackup, fromBackup)));
  }

  /** True if the attempt was issued by lost job records, so the current ones may not know it. */
  boolean isFromLostRecords(long job, int incarnation) {
    return incarnation <= lostIncarnations.getOrDefault(job, 0);
  }

  /** Returns the highest attempt number issued for the job, or 0 if there is none. */
  static int lastIncarnation(Job job) {
    TaskState task = job.taskState(0);
    return task != null ? task.incarnation() : job.isEnded() ? job.exitOf(0).incarnation() : 0;
  }

  /** Counts the restarts and migrations in the journal. */
  long countRestarts() {
    long restarts = 0;
    for (JournalEntry entry = journal; entry != null; entry = entry.previous()) {
      boolean isRestartOrMigration =
          entry.event() instanceof BooksEvent.Moved
              || entry.event() instanceof BooksEvent.Placed placed && placed.incarnation() > 1;
      restarts += isRestartOrMigration ? 1 : 0;
    }
    return restarts;
  }

  private TaskSnapshot snapshotOf(Job job) {
    TaskSnapshot snapshot = TaskSnapshot.of(job);
    int lastIssued = Math.max(snapshot.incarnation, lostIncarnations.getOrDefault(job.number(), 0));
    return new TaskSnapshot(
        lastIssued, snapshot.host, snapshot.cancelled, snapshot.ended, snapshot.frozen);
  }

  /** The state of a task against which the next event is checked. */
  private record TaskSnapshot(
      int incarnation, HostId host, boolean cancelled, boolean ended, boolean frozen) {
    static TaskSnapshot of(Job job) {
      TaskState task = job.taskState(0);
      return task == null
          ? new TaskSnapshot(
              /* incarnation= */ 0,
              /* host= */ null,
              /* cancelled= */ false,
              job.isEnded(),
              /* frozen= */ false)
          : new TaskSnapshot(
              task.incarnation(),
              task.isPlaced() ? task.host() : null,
              task.cancelled(),
              job.isEnded(),
              task.frozen() == FrozenBy.HAND);
    }

    TaskSnapshot asCancelled() {
      return new TaskSnapshot(incarnation, host, /* cancelled= */ true, ended, frozen);
    }

    TaskSnapshot asRequeued() {
      return new TaskSnapshot(incarnation, /* host= */ null, cancelled, ended, frozen);
    }

    TaskSnapshot asEnded() {
      return new TaskSnapshot(
          incarnation, /* host= */ null, cancelled, /* ended= */ true, /* frozen= */ false);
    }

    TaskSnapshot withFrozen(boolean isFrozen) {
      return new TaskSnapshot(incarnation, host, cancelled, ended, isFrozen);
    }
  }

  /** Checks that the event is legal in the task's previous state, and updates that state. */
  private void checkEvent(Map<Long, TaskSnapshot> snapshots, BooksEvent event) {
    switch (event) {
      case BooksEvent.Submitted e -> {
        if (lostIncarnations.containsKey(e.job())) {
          throw new InvariantViolation("a job number was issued twice");
        }
      }
      case BooksEvent.Placed e -> {
        TaskSnapshot snapshot = snapshots.get(e.job());
        if (snapshot.cancelled || snapshot.ended) {
          throw new InvariantViolation("a cancelled or finished task was placed again");
        }
        if (snapshot.frozen) {
          throw new InvariantViolation("a frozen task was placed before it was resumed");
        }
        if (snapshot.host != null) {
          throw new InvariantViolation("a task that already has a host was placed again");
        }
        snapshots.put(e.job(), issueAttempt(snapshot, e.incarnation(), e.host()));
      }
      case BooksEvent.Moved e -> {
        TaskSnapshot snapshot = snapshots.get(e.job());
        if (snapshot.cancelled || snapshot.ended) {
          throw new InvariantViolation("a cancelled or finished task was migrated");
        }
        if (!e.from().equals(snapshot.host)) {
          throw new InvariantViolation("a task was migrated from a node that was not its host");
        }
        snapshots.put(e.job(), issueAttempt(snapshot, e.incarnation(), e.to()));
      }
      case BooksEvent.CancelAsked e -> {
        TaskSnapshot snapshot = snapshots.get(e.job());
        snapshots.put(e.job(), snapshot.asCancelled());
      }
      case BooksEvent.Requeued e -> {
        TaskSnapshot snapshot = snapshots.get(e.job());
        snapshots.put(e.job(), snapshot.asRequeued());
      }
      case BooksEvent.Ended e -> {
        TaskSnapshot snapshot = snapshots.get(e.job());
        if (snapshot.ended) {
          throw new InvariantViolation("a task finished twice");
        }
        if (snapshot.cancelled && e.outcome() != Outcome.CANCELLED) {
          throw new InvariantViolation("a cancelled task finished as " + e.outcome());
        }
        snapshots.put(e.job(), snapshot.asEnded());
      }
      case BooksEvent.Held e -> {
        if (e.frozen() != null) {
          snapshots.put(e.job(), snapshots.get(e.job()).withFrozen(true));
        }
      }
      case BooksEvent.Released e ->
          snapshots.put(e.job(), snapshots.get(e.job()).withFrozen(false));
      case BooksEvent other -> {}
    }
  }

  private static TaskSnapshot issueAttempt(TaskSnapshot snapshot, int incarnation, HostId host) {
    if (incarnation <= snapshot.incarnation) {
      throw new InvariantViolation("an attempt number was issued twice");
    }
    return new TaskSnapshot(incarnation, host, snapshot.cancelled, snapshot.ended, snapshot.frozen);
  }

  /** Checks that the home has recorded the outcome of a guest that its host discards. */
  void checkDropped(Guest guest, NodeName host) {
    Job job = books().job(guest.id().job());
    TaskState task = job == null ? null : books().taskState(books().taskOf(guest.id(), host));
    boolean isStillAssigned =
        task != null && task.holdsHost() && task.incarnation() == guest.incarnation();
    if (isStillAssigned && !isFromLostRecords(job.number(), guest.incarnation())) {
      throw new InvariantViolation(
          "a host discarded an exit status that the home node had not recorded");
    }
  }
}
