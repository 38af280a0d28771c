package dev.mosey.node.schedule;

import dev.mosey.node.cluster.Transport;
import dev.mosey.node.config.BootClock;
import dev.mosey.node.host.ProcessHost;
import dev.mosey.policy.home.BooksCommand;
import dev.mosey.policy.host.HostInput.Mode;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.Resources;
import dev.mosey.protocol.wire.NextJob;
import java.time.InstantSource;
import java.util.Optional;
import java.util.concurrent.CompletionStage;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.random.RandomGenerator;

/**
 * What a scheduler works with.
 *
 * @param settings of its section
 * @param post to the other nodes
 * @param ledger of moves; closed with the actor
 * @param kept the switches
 * @param costs measured by moves
 * @param clock for ages
 * @param wall for what users see
 * @param random for ties
 * @param home takes what is to be placed
 * @param host takes moves and the mode
 * @param mode told this node's mode, at the start and when it changes
 * @param next told what would start next at this node's home, or null, when that changes
 * @param fates what has become of a process, as its home says; empty when that does not know it
 * @param has what a node has for jobs that ask for it by name: {@code ClusterLifecycle.has}
 */
public record SchedulerDependencies(
    ScheduleSettings settings,
    Transport post,
    MoveLedger ledger,
    NodeModeFile kept,
    MigrationCostFile costs,
    BootClock clock,
    InstantSource wall,
    RandomGenerator random,
    Consumer<BooksCommand> home,
    Consumer<ProcessHost.Command> host,
    Consumer<Mode> mode,
    Consumer<NextJob> next,
    Function<ProcessId, CompletionStage<Optional<TaskOutcome>>> fates,
    Function<NodeName, Resources> has) {}
