package dev.mosey.node.query;

import dev.mosey.node.home.Home;
import dev.mosey.node.home.HomeView;
import dev.mosey.node.host.workload.ErrorMessages;
import dev.mosey.node.load.LoadMonitor;
import dev.mosey.node.load.LoadView;
import dev.mosey.node.route.ApiException;
import dev.mosey.node.schedule.Scheduler;
import dev.mosey.node.schedule.SchedulerView;
import dev.mosey.policy.home.message.BooksCommand;
import dev.mosey.policy.home.message.BooksReply;
import dev.mosey.protocol.id.NodeName;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Function;
import org.apache.pekko.actor.typed.ActorRef;
import org.apache.pekko.actor.typed.ActorSystem;
import org.apache.pekko.actor.typed.javadsl.AskPattern;
import org.jspecify.annotations.NullUnmarked;

/**
 * Sends queries to this node's actors. A future fails if the reply does not arrive in time.
 *
 * @param actors the actors to query
 * @param timeout how long to wait for a reply
 */
@NullUnmarked
public record ActorQueries(ActorSystem<?> system, NodeActors actors, Duration timeout) {
  public ActorQueries withTimeout(Duration newTimeout) {
    return new ActorQueries(system, actors, newTimeout);
  }

  /** Sends a message to an actor and returns the reply. */
  public <C, T> CompletableFuture<T> ask(
      ActorRef<C> actor, org.apache.pekko.japi.function.Function<ActorRef<T>, C> message) {
    return AskPattern.ask(actor, message, timeout, system.scheduler()).toCompletableFuture();
  }

  /** Queries the job records. */
  public <T> CompletableFuture<T> queryHome(Function<HomeView, T> query) {
    return this.<Home.Command, T>askAndAwait(
        actors.home(), replyTo -> new Home.Read<>(catching(query), replyTo));
  }

  /** Queries loads and tunes. */
  public <T> CompletableFuture<T> queryLoads(Function<LoadView, T> query) {
    return this.<LoadMonitor.Command, T>askAndAwait(
        actors.loadMonitor(), replyTo -> new LoadMonitor.Read<>(catching(query), replyTo));
  }

  /** Queries placement and migration state. */
  public <T> CompletableFuture<T> queryScheduler(Function<SchedulerView, T> query) {
    return this.<Scheduler.Command, T>askAndAwait(
        actors.scheduler(), replyTo -> new Scheduler.Read<>(catching(query), replyTo));
  }

  /** Sends a message whose reply is a future, and returns that future's result. */
  private <C, T> CompletableFuture<T> askAndAwait(
      ActorRef<C> actor,
      org.apache.pekko.japi.function.Function<ActorRef<CompletableFuture<T>>, C> message) {
    return ask(actor, message).thenCompose(Function.identity());
  }

  /** Passes a query's exception to the caller, which would otherwise report a timeout. */
  private static <V, T> Function<V, CompletableFuture<T>> catching(Function<V, T> query) {
    return view -> CompletableFuture.completedFuture(view).thenApply(query);
  }

  /**
   * Waits for the write of a change that is already in effect. If the write fails or is too slow,
   * the result is an {@link ApiException} that says so.
   */
  public CompletableFuture<Void> awaitSaved(NodeName node, CompletableFuture<Void> write) {
    // Half the timeout lets this error arrive before the request as a whole times out.
    return write
        .copy()
        .orTimeout(timeout.toMillis() / 2, TimeUnit.MILLISECONDS)
        .exceptionally(failure -> {
          String reason =
              failure instanceof TimeoutException
                  ? "its disk is not responding"
                  : ErrorMessages.of(ErrorMessages.unwrap(failure));
          throw new ApiException(
              507,
              "not_saved",
              "the change is in effect, but " + node + " has not saved it: " + reason,
              "check the disk of "
                  + node
                  + ", then repeat the command; until then, a restart of that node may undo the"
                  + " change");
        });
  }

  /** Sends a command to the local home, which replies after syncing to disk. */
  public CompletableFuture<BooksReply> askHome(BooksCommand command) {
    return ask(actors().home(), replyTo -> new Home.Request(command, replyTo));
  }
}
