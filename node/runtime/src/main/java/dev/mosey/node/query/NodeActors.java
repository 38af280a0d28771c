package dev.mosey.node.query;

import dev.mosey.node.home.Home;
import dev.mosey.node.host.ProcessHost;
import dev.mosey.node.load.LoadMonitor;
import dev.mosey.node.schedule.Scheduler;
import org.apache.pekko.actor.typed.ActorRef;
import org.jspecify.annotations.NullUnmarked;

/**
 * The actors that the gateway queries.
 *
 * @param home owns the job records
 * @param scheduler decides placement and migration
 * @param loadMonitor tracks loads and tunes
 * @param host runs tasks
 */
@NullUnmarked
public record NodeActors(
    ActorRef<Home.Command> home,
    ActorRef<Scheduler.Command> scheduler,
    ActorRef<LoadMonitor.Command> loadMonitor,
    ActorRef<ProcessHost.Command> host) {}
