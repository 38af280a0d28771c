package dev.mosey.node.host.command;

import dev.mosey.node.keeper.KeeperWorkload;
import dev.mosey.node.keeper.WorkloadListener;
import java.util.function.Function;
import org.jspecify.annotations.NullMarked;
import org.jspecify.annotations.Nullable;

/**
 * What a task that leaves a lane needs besides its handover state.
 *
 * @param connector passes the lane's further events to a listener, on another thread; null if the
 *     task has already exited
 * @param exitAgeMillis how long ago such a task has exited
 * @param peakRssBytes its peak memory
 */
@NullMarked
public record LaneOrigin(
    @Nullable Function<WorkloadListener, KeeperWorkload> connector,
    long exitAgeMillis,
    long peakRssBytes) {}
