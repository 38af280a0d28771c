package dev.mosey.node.schedule;

import dev.mosey.node.cluster.Transport;
import dev.mosey.node.config.BootClock;
import dev.mosey.node.config.ScheduleSettings;
import dev.mosey.node.host.ProcessHost;
import dev.mosey.policy.home.message.BooksCommand;
import dev.mosey.policy.host.HostInput.Mode;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.Resources;
import dev.mosey.protocol.wire.NextJob;
import java.time.InstantSource;
import java.util.Optional;
import java.util.concurrent.CompletionStage;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.random.RandomGenerator;

/**
 * The dependencies of the scheduler.
 *
 * @param ledger the move ledger; closed when the actor stops
 * @param modeFile persists the node's mode and switches
 * @param costs the measured migration costs
 * @param clock the monotonic clock, for ages and timeouts
 * @param wallClock the wall clock, for times shown to users
 * @param random used to break ties
 * @param home receives placement commands
 * @param host receives migration commands and mode changes
 * @param modeListener receives this node's mode and its reason, which may be empty, at startup and
 *     on every change
 * @param nextJobListener receives the local home's next job, or null, when it changes
 * @param outcomeLookup queries a task's home for its status; empty if the home does not know the
 *     task
 * @param resourceLookup returns a node's labels and named resources
 */
public record SchedulerDependencies(
    ScheduleSettings settings,
    Transport transport,
    MoveLedger ledger,
    NodeModeFile modeFile,
    MigrationCostFile costs,
    BootClock clock,
    InstantSource wallClock,
    RandomGenerator random,
    Consumer<BooksCommand> home,
    Consumer<ProcessHost.Command> host,
    BiConsumer<Mode, String> modeListener,
    Consumer<NextJob> nextJobListener,
    Function<ProcessId, CompletionStage<Optional<TaskOutcome>>> outcomeLookup,
    Function<NodeName, Resources> resourceLookup) {}
