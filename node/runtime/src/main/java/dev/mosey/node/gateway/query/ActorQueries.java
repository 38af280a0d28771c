package dev.mosey.node.gateway.query;

import dev.mosey.node.home.Home;
import dev.mosey.node.home.HomeView;
import dev.mosey.node.load.LoadMonitor;
import dev.mosey.node.load.LoadView;
import dev.mosey.node.schedule.Scheduler;
import dev.mosey.node.schedule.SchedulerView;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import org.apache.pekko.actor.typed.ActorRef;
import org.apache.pekko.actor.typed.ActorSystem;
import org.apache.pekko.actor.typed.javadsl.AskPattern;

/**
 * Sends queries to this node's actors. A future fails if the reply does not arrive in time.
 *
 * @param actors the actors to query
 * @param timeout how long to wait for a reply
 */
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
    return ask(actors.home(), replyTo -> new Home.Read<>(query, replyTo));
  }

  /** Queries loads and tunes. */
  public <T> CompletableFuture<T> queryLoads(Function<LoadView, T> query) {
    return ask(actors.loadMonitor(), replyTo -> new LoadMonitor.Read<>(query, replyTo));
  }

  /** Queries placement and migration state. */
  public <T> CompletableFuture<T> queryScheduler(Function<SchedulerView, T> query) {
    return ask(actors.scheduler(), replyTo -> new Scheduler.Read<>(query, replyTo));
  }
}
