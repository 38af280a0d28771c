package dev.mosey.node.host;

import dev.mosey.node.cluster.MembershipView;
import dev.mosey.node.cluster.Transport;
import dev.mosey.node.config.BootClock;
import dev.mosey.node.files.JobFiles;
import dev.mosey.node.files.daemon.HostMounts;
import dev.mosey.node.files.daemon.Resumption;
import dev.mosey.node.host.state.HostStateStore;
import dev.mosey.node.host.step.StepRelay;
import dev.mosey.node.host.workload.HostHandoverState;
import dev.mosey.node.host.workload.HostSettings;
import dev.mosey.node.keeper.Keeper;
import dev.mosey.node.software.JobSoftware;
import dev.mosey.node.store.blob.BlobStore;
import dev.mosey.node.stream.Attachments;
import dev.mosey.node.stream.BlobSource;
import dev.mosey.node.stream.MemoryTransfers;
import dev.mosey.node.user.Users;
import dev.mosey.policy.host.Capacity;
import dev.mosey.policy.host.HostPolicySettings;
import dev.mosey.policy.lease.SafetyRules;
import dev.mosey.protocol.id.NodeName;
import java.nio.file.Path;
import java.time.InstantSource;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.LongSupplier;
import java.util.function.Supplier;

/**
 * The dependencies of a process host.
 *
 * @param transport sends messages to homes and hosts
 * @param machineId distinguishes this machine from others that have used the node's name; may be
 *     null
 * @param keeper runs the workloads; the caller closes it
 * @param blobs this node's blob store
 * @param blobSource fetches blobs from other nodes
 * @param attachments connects attached programs to their clients
 * @param stateStore stores the state that survives a daemon restart
 * @param bootClock the clock for leases
 * @param clock the wall clock
 * @param directory the parent of the guests' directories, cleared at startup; see {@link
 *     GuestDirectories#root}
 * @param capacity the node's slots and resources
 * @param settings the host's limits
 * @param guestSettings the timing of leases, reports and migrations
 * @param rules the rules that keep a task from running twice at once: {@link SafetyRules#SAFE}
 * @param effectObserver called with each effect before it is executed
 * @param handoverState the state handed over by the previous daemon, or null
 * @param peers supplies the other known nodes
 * @param users the users that tasks run as
 * @param jobFiles gives tasks the files of their submitters
 * @param software gives tasks their installed software
 * @param mounts the mounts of running tasks; null for a host without any
 * @param rollback asks a task's home to roll its files back; null for a host without mounts
 * @param gpuSamples measures the GPUs
 * @param memoryTransfers connects the hosts of direct migrations
 * @param freeMemoryBytes measures the free memory and swap; blocks
 * @param stepRelay connects the nodes of multi-node tasks
 * @param nodeAddresses returns a node's host name or IP address, or null if it is unknown
 */
public record HostDependencies(
    MemoryTransfers memoryTransfers,
    LongSupplier freeMemoryBytes,
    StepRelay stepRelay,
    Function<NodeName, String> nodeAddresses,
    GpuSamples gpuSamples,
    Transport transport,
    String machineId,
    Keeper keeper,
    BlobStore blobs,
    BlobSource blobSource,
    Attachments attachments,
    HostStateStore stateStore,
    BootClock bootClock,
    InstantSource clock,
    Path directory,
    Capacity capacity,
    HostSettings settings,
    HostPolicySettings guestSettings,
    SafetyRules rules,
    Consumer<Object> effectObserver,
    HostHandoverState handoverState,
    Supplier<List<MembershipView.Node>> peers,
    Users users,
    JobFiles jobFiles,
    JobSoftware software,
    HostMounts mounts,
    Function<Resumption, CompletableFuture<Resumption.Answer>> rollback) {}
