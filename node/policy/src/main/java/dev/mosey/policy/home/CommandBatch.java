package dev.mosey.policy.home;

import dev.mosey.policy.lease.ClockReading;
import dev.mosey.policy.reason.ExitReasons;
import dev.mosey.protocol.event.BooksEvent;
import dev.mosey.protocol.event.BooksEvent.Outcome;
import dev.mosey.protocol.event.BooksEvent.Proof;
import dev.mosey.protocol.event.BooksEvent.Run;
import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.Reason;
import dev.mosey.protocol.wire.Orders.Order;
import dev.mosey.protocol.wire.Report;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Predicate;

/**
 * Processes one batch of commands for a {@link HomeMachine}. Applies their events to the job
 * records, updates the in-memory host state, and collects the replies and effects.
 */
final class CommandBatch {
  private final Books books;
  private final HomeLinks links;
  private final ClockReading now;
  private final ImageFetches fetches;
  private final List<BooksEvent> events = new ArrayList<>();
  private final List<BooksReply> replies = new ArrayList<>();
  private final List<HomeEffect> effects = new ArrayList<>();
  private final Set<NodeName> answering = new LinkedHashSet<>();
  private final Map<HostId, Set<ProcessId>> touched = new LinkedHashMap<>();
  private final Set<TaskKey> suspects = new LinkedHashSet<>();
  private boolean queueChanged;
  private final Set<NodeName> silent = new TreeSet<>();

  CommandBatch(Books books, HomeLinks links, ClockReading now) {
    this.books = books;
    this.links = links;
    this.now = now;
    this.fetches = new ImageFetches(books, links);
  }

  void take(BooksCommand given) {
    BooksCommand command = given;
    if (given instanceof BooksCommand.HostReport(Report whole)) {
      Report report = books.openedBy() == null ? null : links.heard(whole, books.id(), now);
      if (report == null) {
        replies.add(null);
        return;
      }
      command = new BooksCommand.HostReport(report);
      effects.addAll(new HostObservations(books, links, now).note(report));
      answering.add(report.host().node());
    }
    Decision decision = books.decide(command, links, now);
    replies.add(decision.reply());
    decision.events().forEach(this::apply);
    if (!(decision.reply() instanceof BooksReply.Refused)) {
      afterwards(command);
    }
  }

  BatchResult end() {
    if (books.openedBy() != null) {
      judge();
      links.lostInputs().ends(books, now).forEach(this::apply);
      settle();
      startFirst();
      answering.forEach(node -> effects.addAll(fetches.of(links.host(node))));
      OrdersWriter writer = new OrdersWriter(books, links, now);
      answering.forEach(node -> effects.addAll(writer.answer(node)));
      touched.forEach(
          (host, processes) -> {
            if (!answering.contains(host.node())) {
              effects.addAll(writer.push(host, processes));
            }
          });
    }
    if (links.trust().hasChanged(now.bootMillis())) {
      queueChanged = true;
      effects.add(new HomeEffect.TrustChanged(links.trust().excluded()));
    }
    if (queueChanged) {
      effects.add(new HomeEffect.QueueChanged(silent));
    }
    return new BatchResult(events, replies, effects);
  }

  /** Applies the changes of an accepted command that are not written to the journal. */
  private void afterwards(BooksCommand command) {
    switch (command) {
      case BooksCommand.Signal signal ->
          wish(
              signal.job(),
              signal.tasks(),
              (id, element) ->
                  new Order.Signal(id, element.incarnation(), signal.signal(), signal.request()));
      case BooksCommand.Save save ->
          wish(
              save.job(),
              save.tasks(),
              (id, element) -> new Order.Save(id, element.incarnation(), save.request()));
      case BooksCommand.DependencyEnded ended -> {
        links.news(ended);
        books.stir(ended.job());
      }
      case BooksCommand.ImageKept kept -> fetches.ended(kept.process(), kept.incarnation(), true);
      case BooksCommand.ImageNotKept not -> fetches.ended(not.process(), not.incarnation(), false);
      case BooksCommand.InputLost lost -> {
        Job job = books.job(lost.job());
        if (job != null && !job.isEnded() && !links.lostInputs().has(job.number())) {
          Reason why = ExitReasons.inputLost(job.spec(), lost.blob(), books.home());
          links.lostInput(job.number(), why);
          touchHosts(job.number(), null);
        }
      }
      case BooksCommand.Tick() -> {
        books.timeIs(now.epochMillis());
        // Node eligibility changes over time, and an earlier notification may have been lost.
        queueChanged |= !books.index().queue().isEmpty();
      }
      case BooksCommand.Trust trust -> links.trust().trust(trust.node());
      case BooksCommand.Open open -> queueChanged = true;
      case BooksCommand other -> {}
    }
  }

  private interface ToOrder {
    Order of(ProcessId id, TaskState element);
  }

  private void wish(long number, List<Run> tasks, ToOrder order) {
    Job job = books.job(number);
    if (job == null) {
      return;
    }
    long until = now.bootMillis() + books.limits().wishMillis();
    for (TaskState element : HomeCommands.placed(job, tasks)) {
      TaskKey task = new TaskKey(number, element.position());
      ProcessId id = books.processOf(task);
      links.wish(new HomeLinks.Wish(task, order.of(id, element), until));
      touch(element.host(), id);
    }
  }

  private void touch(HostId host, ProcessId id) {
    touched.computeIfAbsent(host, h -> new LinkedHashSet<>()).add(id);
  }

  private void apply(BooksEvent event) {
    if (links.deliveries().holdsUp(event, books, effects)) {
      return;
    }
    events.add(event);
    books.apply(event);
    switch (event) {
      case BooksEvent.Placed e -> placed(e);
      case BooksEvent.Moved e -> {
        TaskKey task = new TaskKey(e.job(), e.task());
        links.left(task);
        links.trust().left(task, now.bootMillis());
        links.leases().placed(task, e.incarnation(), now.bootMillis());
        touch(e.from(), books.processOf(task));
        touch(e.to(), books.processOf(task));
      }
      case BooksEvent.MoveAborted e -> touchHost(e.job(), e.task());
      case BooksEvent.CancelAsked e -> touchHosts(e.job(), e.tasks());
      case BooksEvent.Requeued e -> {
        TaskKey task = new TaskKey(e.job(), e.task());
        links.left(task);
        links.trust().left(task, now.bootMillis());
        queueChanged = true;
        if (e.hostLostAt() > 0) {
          suspects.add(task);
        }
        if (e.proof() == Proof.LEASE_LAPSED) {
          lapsed(books.elementOf(task).host());
        }
      }
      case BooksEvent.Cleared e -> {
        queueChanged = true;
        suspects.add(new TaskKey(e.job(), e.task()));
      }
      case BooksEvent.Ended e -> {
        ended(e);
        queueChanged = true;
        if (e.outcome() == Outcome.LOST) {
          lapsed(e.host());
        }
      }
      case BooksEvent.Checkpointed e -> {}
      case BooksEvent.ImageLost e -> {
        links.lostImage(new TaskKey(e.job(), e.task()), e.image());
        queueChanged = true;
      }
      case BooksEvent.Opened e -> {}
      case BooksEvent.Submitted e -> queueChanged = true;
      case BooksEvent.Held e -> {
        queueChanged = true;
        if (e.frozen() != null) {
          touchHosts(e.job(), e.tasks());
        }
      }
      case BooksEvent.Released e -> {
        queueChanged = true;
        touchHosts(e.job(), e.tasks());
      }
      case BooksEvent.Ordered e -> queueChanged = true;
      case BooksEvent.DependencyMet e -> queueChanged = true;
      case BooksEvent.Retried e -> {
        links.lostInputs().forget(e.job());
        queueChanged = true;
        touchHosts(e.job(), e.tasks());
      }
    }
  }

  private void lapsed(HostId last) {
    if (last != null && !links.speaks(last.node(), books.limits(), now)) {
      silent.add(last.node());
    }
  }

  private void placed(BooksEvent.Placed e) {
    queueChanged = true;
    for (Run run : e.tasks()) {
      for (int position = run.from(); position <= run.to(); position++) {
        TaskKey task = new TaskKey(e.job(), position);
        links.left(task);
        links.leases().placed(task, e.incarnation(), now.bootMillis());
        links.trust().placed(e.host().node(), task, now.bootMillis());
        touch(e.host(), books.processOf(task));
      }
    }
  }

  private void ended(BooksEvent.Ended e) {
    for (Run run : e.tasks()) {
      for (int position = run.from(); position <= run.to(); position++) {
        TaskKey task = new TaskKey(e.job(), position);
        links.ended(task);
        links.trust().left(task, now.bootMillis());
      }
    }
    Job job = books.job(e.job());
    if (job == null || job.isEnded()) {
      links.endedJob(e.job());
    }
  }

  private void touchHosts(long number, List<Run> tasks) {
    HomeCommands.placed(books.job(number), tasks)
        .forEach(element -> touchHost(number, element.position()));
  }

  private void touchHost(long job, int position) {
    TaskKey task = new TaskKey(job, position);
    TaskState element = books.elementOf(task);
    if (element != null && element.isPlaced()) {
      touch(element.host(), books.processOf(task));
    }
  }

  /**
   * Holds tasks that appear to crash their nodes. Runs at the end of the batch, so that
   * simultaneous node losses are evaluated together.
   */
  private void judge() {
    PoisonTaskDetector suspicion = new PoisonTaskDetector(books.lost(), books.limits(), now);
    for (TaskKey task : suspects) {
      TaskState element = books.elementOf(task);
      Reason why = element == null ? null : suspicion.against(task.job(), element);
      if (why != null) {
        List<Run> alone = List.of(Run.of(task.position()));
        apply(new BooksEvent.Held(task.job(), now.epochMillis(), alone, why.text()));
      }
    }
  }

  private void settle() {
    DependencyResolver settler = new DependencyResolver(books, links, now);
    while (!books.unsettled().isEmpty()) {
      List<Long> numbers = List.copyOf(books.unsettled());
      books.looked(numbers);
      for (long number : numbers) {
        Job job = books.job(number);
        if (job != null) {
          DependencyResolver.Settlement settlement = settler.settle(job);
          settlement.events().forEach(this::apply);
          settlement
              .ask()
              .forEach(
                  after -> {
                    if (links.ask(after.job())) {
                      effects.add(new HomeEffect.AskDependency(after.job()));
                    }
                  });
        }
      }
    }
  }

  /**
   * Promotes the jobs that qualify for an immediate start. Each promotion counts against the quota
   * before the next job is chosen.
   */
  private void startFirst() {
    if (queueChanged) {
      UserQuota room = new UserQuota(books, links);
      Predicate<Job> mayStart = job -> room.of(job) > 0;
      for (Optional<Job> next = books.index().firstToStart(mayStart);
          next.isPresent();
          next = books.index().firstToStart(mayStart)) {
        apply(HomeCommands.startNow(books, next.get().number()));
      }
    }
  }
}
