package dev.mosey.policy.home;

import dev.mosey.policy.home.PendingOrders.Delivery;
import dev.mosey.policy.home.books.Books;
import dev.mosey.policy.home.books.Job;
import dev.mosey.policy.home.books.PoisonTaskDetector;
import dev.mosey.policy.home.books.TaskKey;
import dev.mosey.policy.home.books.TaskState;
import dev.mosey.policy.home.message.BatchResult;
import dev.mosey.policy.home.message.BooksCommand;
import dev.mosey.policy.home.message.BooksReply;
import dev.mosey.policy.home.message.Decision;
import dev.mosey.policy.home.message.HomeEffect;
import dev.mosey.policy.lease.ClockReading;
import dev.mosey.policy.reason.ExitReasons;
import dev.mosey.protocol.event.BooksEvent;
import dev.mosey.protocol.event.BooksEvent.Outcome;
import dev.mosey.protocol.event.BooksEvent.Proof;
import dev.mosey.protocol.event.BooksEvent.Run;
import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.Reason;
import dev.mosey.protocol.job.SignalTarget;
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
  private final Set<NodeName> reportingNodes = new LinkedHashSet<>();
  private final Map<HostId, Set<ProcessId>> changedTasksByHost = new LinkedHashMap<>();
  private final Set<TaskKey> poisonSuspects = new LinkedHashSet<>();
  private final Set<Job> jobsWithFailures = new LinkedHashSet<>();
  private boolean queueChanged;
  private final Set<NodeName> unreachableHosts = new TreeSet<>();

  CommandBatch(Books books, HomeLinks links, ClockReading now) {
    this.books = books;
    this.links = links;
    this.now = now;
    this.fetches = new ImageFetches(books, links);
  }

  void process(BooksCommand originalCommand) {
    BooksCommand command = originalCommand;
    if (originalCommand instanceof BooksCommand.HostReport(Report rawReport)) {
      Report report =
          books.openedBy() == null ? null : links.recordReport(rawReport, books.id(), now);
      if (report == null) {
        replies.add(null);
        return;
      }
      command = new BooksCommand.HostReport(report);
      effects.addAll(new HostObservations(books, links, now).record(report));
      reportingNodes.add(report.host().node());
      applyHostCancellations(report);
      wakeFirstNodes(report);
    }
    if (command instanceof BooksCommand.Tick && books.openedBy() != null) {
      effects.addAll(new WitnessQueries(books, links, now).tick());
    }
    Decision decision = new HomeCommands(books, links, now).decide(command);
    replies.add(decision.reply());
    decision.events().forEach(this::apply);
    if (!(decision.reply() instanceof BooksReply.Refused)) {
      updateTransientState(command);
    }
    settleMultiNodeTasks();
    for (Job job : jobsWithFailures) {
      FailureLimit.enforce(job, now).forEach(this::apply);
    }
    jobsWithFailures.clear();
  }

  /** Cancels the tasks that users cancelled on the host, even if they have moved on since. */
  private void applyHostCancellations(Report report) {
    ReportReconciler reconciler = new ReportReconciler(books, links, now);
    for (Report.Guest guest : report.guests()) {
      reconciler.cancellationOf(guest).forEach(this::apply);
    }
  }

  /** Sends a waiting command its lease as soon as the task's last node is running. */
  private void wakeFirstNodes(Report report) {
    for (TaskKey task : books.index().multiNodeTasks()) {
      TaskState state = books.taskState(task);
      if (!links.hasRun(task, state.incarnation())
          && state.group().indexOf(report.host().node()) > 0
          && !MultiNodeAttempts.awaitsOtherNodes(books, links, task)) {
        markChanged(state.host(), books.processOf(task));
      }
    }
  }

  /** Checks all such tasks, because a restart forgets the exits that await their delivery. */
  private void settleMultiNodeTasks() {
    if (books.openedBy() != null) {
      for (TaskKey task : List.copyOf(books.index().multiNodeTasks())) {
        MultiNodeAttempts.settle(task, books.taskState(task), links.rules(), now.epochMillis())
            .ifPresent(this::apply);
      }
    }
  }

  BatchResult finish() {
    if (books.openedBy() != null) {
      holdPoisonTasks();
      links.lostInputs().failPendingTasks(books, now).forEach(this::apply);
      resolveDependencies();
      effects.addAll(new SingletonResolver(books, links).startChecks(now));
      promoteImmediateStarts();
      reportingNodes.forEach(node -> effects.addAll(fetches.startFetches(links.host(node))));
      OrdersWriter writer = new OrdersWriter(books, links, now);
      reportingNodes.forEach(node -> effects.addAll(writer.replyTo(node)));
      changedTasksByHost.forEach((host, processes) -> {
        if (!reportingNodes.contains(host.node())) {
          effects.addAll(writer.push(host, processes));
        }
      });
    }
    queueChanged |= links.circuitBreaker().haveBlockedHostsChanged(now.bootMillis());
    if (links.circuitBreaker().haveExcludedHostsChanged()) {
      queueChanged = true;
      effects.add(new HomeEffect.TrustChanged(links.circuitBreaker().excludedHosts()));
    }
    if (queueChanged) {
      effects.add(new HomeEffect.QueueChanged(unreachableHosts));
    }
    return new BatchResult(events, replies, effects);
  }

  /** Applies the changes of an accepted command that are not written to the journal. */
  private void updateTransientState(BooksCommand command) {
    switch (command) {
      case BooksCommand.Signal signal -> enqueueSignals(signal);
      case BooksCommand.SingletonClaims answer ->
          links.dependencyQueries().onSingletonCheckFinished(answer, now);
      case BooksCommand.Checkpoint checkpoint ->
          enqueueOrders(
              checkpoint.job(),
              checkpoint.tasks(),
              checkpoint.requestId(),
              Delivery.UNTIL_DEADLINE,
              /* defersStop= */ false,
              (id, incarnation) -> new Order.Save(id, incarnation, checkpoint.requestId()));
      case BooksCommand.DependencyEnded ended -> {
        if (links.dependencyQueries().record(ended)) {
          books.recheckDependents(ended.job());
        }
      }
      case BooksCommand.ImageStored stored ->
          fetches.onFetchFinished(stored.process(), stored.incarnation(), /* failure= */ null);
      case BooksCommand.ImageFetchFailed fetchFailed ->
          fetches.onFetchFinished(
              fetchFailed.process(), fetchFailed.incarnation(), fetchFailed.reason());
      case BooksCommand.InputLost inputLost -> {
        Job job = books.job(inputLost.job());
        if (job != null && !job.isEnded() && !links.lostInputs().contains(job.number())) {
          Reason reason = ExitReasons.inputLost(job.spec(), inputLost.blob(), books.home());
          links.onInputLost(job.number(), reason);
          markTasksChanged(job.number(), /* tasks= */ null);
        }
      }
      case BooksCommand.Tick() -> {
        books.advanceTime(now.epochMillis());
        links.dependencyQueries().prune(books, now);
        // Node eligibility changes over time, and an earlier notification may have been lost.
        queueChanged |= !books.index().queue().isEmpty();
      }
      case BooksCommand.TrustHost trustHost -> links.circuitBreaker().reset(trustHost.node());
      case BooksCommand.Open open -> queueChanged = true;
      case BooksCommand other -> {}
    }
  }

  private interface OrderFactory {
    Order create(ProcessId id, int incarnation);
  }

  private void enqueueSignals(BooksCommand.Signal signal) {
    Job job = books.job(signal.job());
    // The program of a job that was not written for Slurm is its only step.
    boolean targetsSteps =
        signal.target() == SignalTarget.STEPS
            && (job.spec().slurm() != null || signal.step() != null);
    SignalTarget target = signal.target() == SignalTarget.BATCH ? SignalTarget.BATCH : null;
    enqueueOrders(
        job.number(),
        new BooksView(books, links).select(job, signal.tasks(), signal.filter()).ranges(),
        signal.requestId(),
        Delivery.UNTIL_ACKNOWLEDGED,
        /* defersStop= */ signal.cancelledBy() != null,
        (id, incarnation) ->
            targetsSteps
                ? new Order.SignalSteps(
                    id, incarnation, signal.signal(), signal.requestId(), signal.step())
                : new Order.Signal(
                    id,
                    incarnation,
                    signal.signal(),
                    signal.requestId(),
                    target,
                    /* step= */ null));
  }

  private void enqueueOrders(
      long jobNumber,
      List<Run> tasks,
      String requestId,
      Delivery delivery,
      boolean defersStop,
      OrderFactory orderFactory) {
    Job job = books.job(jobNumber);
    if (job == null) {
      return;
    }
    long untilMillis = now.bootMillis() + books.limits().orderResendMillis();
    for (TaskState taskState : HomeCommands.placedTasks(job, tasks)) {
      TaskKey task = new TaskKey(jobNumber, taskState.position());
      ProcessId id = books.processOf(task);
      links
          .pendingOrders()
          .add(
              task,
              new PendingOrders.Request(
                  requestId,
                  incarnation -> orderFactory.create(id, incarnation),
                  taskState.group() == null ? delivery : Delivery.UNTIL_DEADLINE,
                  untilMillis,
                  defersStop));
      markTaskChanged(jobNumber, taskState.position());
    }
  }

  private void markChanged(HostId host, ProcessId id) {
    changedTasksByHost.computeIfAbsent(host, key -> new LinkedHashSet<>()).add(id);
  }

  private void apply(BooksEvent event) {
    if (links.deliveries().intercept(event, books, effects)) {
      return;
    }
    events.add(event);
    books.apply(event);
    switch (event) {
      case BooksEvent.Placed e -> onPlaced(e);
      case BooksEvent.Moved e -> onMoved(e);
      case BooksEvent.MoveAborted e -> markTaskChanged(e.job(), e.task());
      case BooksEvent.CancelAsked e -> markTasksChanged(e.job(), e.tasks());
      case BooksEvent.Requeued e -> {
        TaskKey task = new TaskKey(e.job(), e.task());
        links.onTaskLeftHost(task);
        links.circuitBreaker().onTaskLeftHost(task, now.bootMillis());
        queueChanged = true;
        if (e.hostLostAt() > 0) {
          poisonSuspects.add(task);
        }
        if (e.proof() == Proof.LEASE_LAPSED) {
          onLeaseExpired(books.taskState(task).host());
        }
      }
      case BooksEvent.ShareEnded e -> onShareEnded(e);
      case BooksEvent.Cleared e -> {
        queueChanged = true;
        poisonSuspects.add(new TaskKey(e.job(), e.task()));
      }
      case BooksEvent.Ended e -> {
        onEnded(e);
        queueChanged = true;
        if (e.outcome() == Outcome.LOST) {
          onLeaseExpired(e.host());
        }
      }
      case BooksEvent.Checkpointed e -> {}
      case BooksEvent.ImageLost e -> {
        links.onImageLost(new TaskKey(e.job(), e.task()), e.image());
        queueChanged = true;
      }
      case BooksEvent.Opened e -> {}
      case BooksEvent.Submitted e -> onQueued(e.spec());
      case BooksEvent.Updated e -> {
        onQueued(e.spec());
        markTasksChanged(e.job(), /* tasks= */ null);
      }
      case BooksEvent.SingletonChecked e -> queueChanged = true;
      case BooksEvent.Held e -> {
        queueChanged = true;
        if (e.frozen() != null) {
          markTasksChanged(e.job(), e.tasks());
        }
      }
      case BooksEvent.Released e -> {
        queueChanged = true;
        markTasksChanged(e.job(), e.tasks());
      }
      case BooksEvent.Ordered e -> queueChanged = true;
      case BooksEvent.DependencyMet e -> queueChanged = true;
      case BooksEvent.Retried e -> {
        links.lostInputs().remove(e.job());
        onQueued(books.job(e.job()).spec());
        markTasksChanged(e.job(), e.tasks());
      }
    }
  }

  private void onMoved(BooksEvent.Moved e) {
    TaskKey task = new TaskKey(e.job(), e.task());
    links.onTaskLeftHost(task);
    links.circuitBreaker().onTaskLeftHost(task, now.bootMillis());
    links.leases().recordPlacement(task, e.incarnation(), now.bootMillis());
    markChanged(e.from(), books.processOf(task));
    markChanged(e.to(), books.processOf(task));
  }

  private void onShareEnded(BooksEvent.ShareEnded e) {
    TaskKey share = new TaskKey(e.job(), e.task(), e.share());
    if (e.share() > 0) {
      links.onTaskFinished(share);
      links.circuitBreaker().onTaskLeftHost(share, now.bootMillis());
    }
    queueChanged = true;
    onLeaseExpired(books.taskState(share).host());
    markTaskChanged(e.job(), e.task());
  }

  private void onQueued(JobSpec spec) {
    queueChanged = true;
    links.dependencyQueries().invalidate(spec);
  }

  private void onLeaseExpired(HostId lastHost) {
    if (lastHost != null && !links.hasReportedRecently(lastHost.node(), books.limits(), now)) {
      unreachableHosts.add(lastHost.node());
    }
  }

  private void onPlaced(BooksEvent.Placed e) {
    queueChanged = true;
    for (Run range : e.tasks()) {
      for (int position = range.from(); position <= range.to(); position++) {
        TaskKey task = new TaskKey(e.job(), position);
        links.onTaskLeftHost(task);
        if (books.taskState(task).image() == null) {
          links.pendingOrders().remove(task); // The signalled program no longer exists.
        }
        links.recordDequeued(task, now);
        List<HostId> hosts = books.taskState(task).hosts();
        for (int index = 0; index < hosts.size(); index++) {
          TaskKey share = task.withShare(index);
          links.leases().recordPlacement(share, e.incarnation(), now.bootMillis());
          links.circuitBreaker().onTaskPlaced(hosts.get(index).node(), share, now.bootMillis());
          markChanged(hosts.get(index), books.processOf(task));
        }
      }
    }
  }

  private void onEnded(BooksEvent.Ended e) {
    for (Run range : e.tasks()) {
      for (int position = range.from(); position <= range.to(); position++) {
        TaskKey task = new TaskKey(e.job(), position);
        links.onTaskFinished(task);
        links.circuitBreaker().onTaskLeftHost(task, now.bootMillis());
      }
    }
    Job job = books.job(e.job());
    if (job == null || job.isEnded()) {
      links.onJobFinished(e.job());
    } else if (FailureLimit.isFailure(e.outcome())) {
      jobsWithFailures.add(job);
    }
  }

  private void markTasksChanged(long jobNumber, List<Run> tasks) {
    HomeCommands.placedTasks(books.job(jobNumber), tasks)
        .forEach(taskState -> markTaskChanged(jobNumber, taskState.position()));
  }

  private void markTaskChanged(long job, int position) {
    TaskKey task = new TaskKey(job, position);
    TaskState taskState = books.taskState(task);
    if (taskState != null && taskState.isPlaced()) {
      taskState.hosts().forEach(host -> markChanged(host, books.processOf(task)));
    }
  }

  /**
   * Holds tasks that appear to crash their nodes. Runs at the end of the batch, so that
   * simultaneous node losses are evaluated together.
   */
  private void holdPoisonTasks() {
    PoisonTaskDetector detector = new PoisonTaskDetector(books.lostNodes(), books.limits(), now);
    for (TaskKey task : poisonSuspects) {
      TaskState taskState = books.taskState(task);
      Reason reason = taskState == null ? null : detector.holdReason(task.job(), taskState);
      if (reason != null) {
        List<Run> singleTask = List.of(Run.of(task.position()));
        apply(new BooksEvent.Held(task.job(), now.epochMillis(), singleTask, reason.text()));
      }
    }
  }

  private void resolveDependencies() {
    while (!books.jobsToRecheck().isEmpty()) {
      DependencyResolver resolver = new DependencyResolver(books, links, now);
      List<Long> jobNumbers = List.copyOf(books.jobsToRecheck());
      books.markDependenciesChecked(jobNumbers);
      for (long jobNumber : jobNumbers) {
        Job job = books.job(jobNumber);
        if (job != null) {
          DependencyResolver.Resolution resolution = resolver.resolve(job);
          resolution.events().forEach(this::apply);
          resolution
              .dependenciesToQuery()
              .forEach(dependency -> {
                if (links.dependencyQueries().markQueried(dependency.job())) {
                  effects.add(new HomeEffect.AskDependency(dependency.job()));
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
  private void promoteImmediateStarts() {
    if (queueChanged) {
      UserQuota userQuota = new UserQuota(books, links);
      Predicate<Job> mayStart = job -> userQuota.allowedTasks(job) > 0;
      for (Optional<Job> next = books.index().nextImmediateStart(mayStart);
          next.isPresent();
          next = books.index().nextImmediateStart(mayStart)) {
        apply(HomeCommands.startNow(books, next.get().number()));
      }
    }
  }
}
