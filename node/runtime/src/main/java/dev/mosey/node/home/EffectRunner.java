package dev.mosey.node.home;

import dev.mosey.node.store.StoreException;
import dev.mosey.policy.home.BooksCommand;
import dev.mosey.policy.home.HomeEffect;
import dev.mosey.policy.reason.ExitReasons;
import dev.mosey.protocol.id.JobId;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.Blob;
import dev.mosey.protocol.job.Image;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.wire.Orders;
import dev.mosey.protocol.wire.Orders.Order;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutorService;
import java.util.function.Consumer;
import java.util.function.Function;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs the effects of a committed batch: sends orders, fetches images, delivers output and queries
 * job dependencies. Results return to the home as commands.
 */
final class EffectRunner {
  private static final Logger LOG = LoggerFactory.getLogger(EffectRunner.class);

  private static final int COPIES_AT_ONCE = 4;

  private record Fetch(ProcessId process, int incarnation, Image image) {}

  private record Input(long job, Blob blob) {}

  private final HomeDependencies parts;
  private final Consumer<BooksCommand> learnt;
  private final OutputCopies copies;
  private final SlurmOutputFiles growing;
  private final EarlyResults early;

  /** Runs output deliveries. Threads exist only while there is work. */
  private final ExecutorService copying;

  private final TaskEntries lines;
  private final JobHistory history;
  private final Set<Fetch> fetching = ConcurrentHashMap.newKeySet();
  private final Set<Input> checking = ConcurrentHashMap.newKeySet();
  private final Set<JobId> asked = ConcurrentHashMap.newKeySet();
  private final Set<JobId> asking = ConcurrentHashMap.newKeySet();
  private long ordersSent;

  EffectRunner(
      HomeDependencies parts,
      OutputCopies copies,
      SlurmOutputFiles growing,
      EarlyResults early,
      Consumer<BooksCommand> learnt) {
    this.parts = parts;
    this.learnt = learnt;
    this.copies = copies;
    this.growing = growing;
    this.copying = parts.users().threads("copy-", COPIES_AT_ONCE);
    this.early = early;
    this.lines = new TaskEntries(parts.blobs());
    this.history = new JobHistory(parts.history().get(), parts.name());
  }

  void run(HomeEffect effect) {
    parts.passing().accept(effect);
    switch (effect) {
      case HomeEffect.SendOrders send -> sendOrders(send);
      case HomeEffect.FetchImage fetch ->
          fetch(new Fetch(fetch.process(), fetch.incarnation(), fetch.image()));
      case HomeEffect.Deliver deliver -> deliver(deliver);
      case HomeEffect.CheckImage(var process, var image) ->
          check(
              image.blob(),
              "checkpoint-damaged id=" + process,
              why -> new BooksCommand.ImageDamaged(process, image.blob(), why));
      case HomeEffect.CheckInputs(var job, var blobs) -> checkInputs(job, blobs);
      case HomeEffect.AskDependency ask -> asked.add(ask.job());
      case HomeEffect.TrustChanged changed ->
          LOG.warn(
              "event=hosts-left-out hosts={}",
              changed.excluded().isEmpty() ? "none" : changed.excluded());
      case HomeEffect.QueueChanged changed -> {
        // The home actor notifies queue observers itself.
      }
    }
  }

  /**
   * Queries the unresolved job dependencies again.
   *
   * @param historyIsComplete true if all finished tasks are in the history
   */
  void tick(boolean historyIsComplete) {
    for (JobId job : asked) {
      boolean here = job.home().equals(parts.name());
      if ((!here || historyIsComplete) && asking.add(job)) {
        ask(job, here);
      }
    }
  }

  private void ask(JobId job, boolean here) {
    CompletionStage<Optional<BooksCommand.DependencyEnded>> answer =
        here
            ? CompletableFuture.supplyAsync(() -> Optional.of(history.dependency(job)))
            : askAway(job);
    answer.whenComplete(
        (found, failure) -> {
          if (failure != null) {
            LOG.debug("event=dependency-unknown job={}", job, failure);
          } else if (found.isPresent()) {
            asked.remove(job);
            learnt.accept(found.get());
          }
          asking.remove(job);
        });
  }

  /**
   * Queries another home. Errors become a failed future, so that an unreachable or unknown home
   * causes a retry and not a crash.
   */
  private CompletionStage<Optional<BooksCommand.DependencyEnded>> askAway(JobId job) {
    try {
      return parts.dependencies().find(job);
    } catch (RuntimeException cannotBeAsked) {
      return CompletableFuture.failedFuture(cannotBeAsked);
    }
  }

  private void fetch(Fetch fetch) {
    if (!fetching.add(fetch)) {
      return;
    }
    Image image = fetch.image;
    parts
        .fetcher()
        .fetch(List.of(image.at()), image.blob())
        .whenComplete(
            (blob, failure) -> {
              fetching.remove(fetch);
              learnt.accept(
                  failure == null
                      ? new BooksCommand.ImageKept(fetch.process, fetch.incarnation, atHome(image))
                      : new BooksCommand.ImageNotKept(
                          fetch.process, fetch.incarnation, String.valueOf(failure.getMessage())));
            });
  }

  private void deliver(HomeEffect.Deliver what) {
    JobSpec spec = what.spec();
    boolean grows = spec.slurm() != null;
    boolean collected = spec.staging() != null && spec.staging().collected() != null;
    OutputCopies.Wanted wanted =
        new OutputCopies.Wanted(
            what.process(),
            spec.user(),
            grows ? null : spec.stdoutFile(),
            grows ? null : spec.stderrFile(),
            spec.cwd(),
            collected && !Files.isDirectory(Path.of(spec.cwd())) ? null : what.files(),
            spec.env());
    copying.execute(
        () -> {
          OutputCopies.Copied copied;
          try {
            String failure = grows ? growing.finish(what.process(), spec) : null;
            early.over(what.process());
            copied = copies.copy(wanted).and(failure);
            early.settle(what.process(), copied.files() ? what.files() : null);
          } catch (RuntimeException bug) {
            LOG.error("event=not-delivered id={}", what.process(), bug);
            copied = new OutputCopies.Copied("cannot copy the output: " + bug, false);
          }
          learnt.accept(
              new BooksCommand.Delivered(
                  what.process(), what.incarnation(), copied.failure(), copied.files()));
        });
  }

  private void checkInputs(long job, List<Blob> blobs) {
    for (Blob blob : blobs) {
      Input input = new Input(job, blob);
      if (checking.add(input)) {
        check(
                blob,
                "input-damaged job=" + new JobId(parts.name(), job),
                why -> new BooksCommand.InputLost(job, blob))
            .whenComplete((done, failure) -> checking.remove(input));
      }
    }
  }

  /**
   * Verifies a blob in the background and deletes it if it is corrupt.
   *
   * @param event the log event for a corrupt blob
   * @param lost turns the error message into the command that reports the loss
   */
  private CompletableFuture<Void> check(
      Blob blob, String event, Function<String, BooksCommand> lost) {
    return CompletableFuture.runAsync(
        () -> {
          String damage = damage(blob);
          if (damage != null) {
            LOG.warn("event={} why=\"{}\"", event, damage);
            // Otherwise a new upload with the same hash would be skipped as a duplicate.
            parts.blobs().delete(blob.sha256());
            learnt.accept(lost.apply(damage));
          }
        });
  }

  /**
   * Returns why the blob is missing or corrupt, or null if it is intact or the error may be
   * transient.
   */
  private String damage(Blob blob) {
    if (!parts.blobs().has(blob.sha256())) {
      return "the file is missing from the data directory";
    }
    try {
      parts.blobs().verify(blob.sha256());
      return null;
    } catch (StoreException e) {
      return e.kind() == StoreException.Kind.CORRUPT ? e.getMessage() : null;
    }
  }

  private Image atHome(Image image) {
    return new Image(
        image.blob(),
        image.format(),
        parts.name(),
        image.stdout(),
        image.stderr(),
        image.takenAtMillis());
  }

  private void sendOrders(HomeEffect.SendOrders send) {
    int bytesMax = parts.limits().ordersBytesMax();
    for (Orders some : withEntries(send.orders())) {
      for (Orders page : OrderPages.of(some, bytesMax, () -> ++ordersSent)) {
        parts.post().send(send.to(), page);
      }
    }
  }

  /**
   * Adds the task's input line to each start order of a job with per-task entries. If the entry is
   * a whole command, the order goes in a separate message with a spec for that task alone.
   */
  private List<Orders> withEntries(Orders orders) {
    if (orders.specs().values().stream()
        .allMatch(spec -> spec.entries() == null && !hasList(spec))) {
      return List.of(orders);
    }
    List<Order> filled = new ArrayList<>(orders.orders().size());
    List<Orders> alone = new ArrayList<>();
    Set<Long> broken = new HashSet<>();
    for (Order order : orders.orders()) {
      JobSpec spec =
          order instanceof Order.Start start ? orders.specs().get(start.id().job()) : null;
      if (spec == null || spec.entries() == null) {
        filled.add(order);
        continue;
      }
      Order.Start start = (Order.Start) order;
      try {
        TaskEntries.Entry entry = lines.of(spec, start.id());
        if (entry.command() == null) {
          filled.add(with(start, entry.line()));
        } else {
          JobSpec own = spec.ofTask(entry.command());
          alone.add(with(orders, List.of(start), Map.of(start.id().job(), own)));
        }
      } catch (RuntimeException unreadable) {
        // Never start a task with the wrong line. If the entries become readable, a later order
        // starts the task.
        boolean gone = !parts.blobs().has(spec.entries().sha256());
        if (gone) {
          filled.add(
              Order.Stop.of(start.id(), start.incarnation(), 0, ExitReasons.INPUT_LINE_LOST));
        }
        if (broken.add(start.id().job())) {
          if (!gone) {
            LOG.error("event=entries-unreadable job={}", start.id().jobId(), unreadable);
          }
          checkInputs(start.id().job(), List.of(spec.entries()));
        }
      }
    }
    Map<Long, JobSpec> specs = new HashMap<>(orders.specs());
    specs.replaceAll((job, spec) -> hasList(spec) ? spec.ofTask(spec.command()) : spec);
    alone.addFirst(with(orders, filled, specs));
    return alone;
  }

  private static boolean hasList(JobSpec spec) {
    return spec.array() != null && spec.array().ranges().size() > 1;
  }

  private static Order.Start with(Order.Start start, String line) {
    return new Order.Start(
        start.id(),
        start.incarnation(),
        start.image(),
        start.move(),
        start.leaseMillis(),
        line,
        start.now());
  }

  private static Orders with(Orders all, List<Order> orders, Map<Long, JobSpec> specs) {
    return new Orders(all.books(), all.seq(), all.to(), all.answers(), orders, specs);
  }
}
