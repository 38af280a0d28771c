package dev.mosey.node.host.workload;

import dev.mosey.node.cluster.MembershipView;
import dev.mosey.node.files.daemon.Resumption;
import dev.mosey.node.host.code.GuestCode;
import dev.mosey.node.keeper.Keeper;
import dev.mosey.node.store.blob.BlobStore;
import dev.mosey.node.stream.Attachments;
import dev.mosey.node.stream.MemoryTransfers;
import dev.mosey.protocol.id.NodeName;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.Function;
import java.util.function.LongSupplier;
import java.util.function.Supplier;

/**
 * The node's services that workloads use.
 *
 * @param node this node's name
 * @param keeper runs OS processes
 * @param blobs stores images, jars and input files
 * @param blockingExecutor runs work that blocks on disk I/O
 * @param bootMillis the clock for leases
 * @param settings the host's limits
 * @param attachments connects attached programs to their clients
 * @param peers supplies the other known nodes
 * @param homeAllowances the space that the homes have for checkpoints
 * @param code finds the instruction sets that live commands can use
 * @param files manages the guests' directories
 * @param rollback asks a task's home to roll its files back
 * @param memoryTransfers connects the hosts of direct migrations
 * @param gpus lists the machine's GPUs; blocks
 */
public record WorkloadServices(
    NodeName node,
    Keeper keeper,
    BlobStore blobs,
    Executor blockingExecutor,
    LongSupplier bootMillis,
    HostSettings settings,
    Attachments attachments,
    Supplier<List<MembershipView.Node>> peers,
    HomeAllowances homeAllowances,
    GuestCode code,
    GuestFiles files,
    Function<Resumption, CompletableFuture<Resumption.Answer>> rollback,
    Function<NodeName, String> nodeAddresses,
    MemoryTransfers memoryTransfers,
    Supplier<GpuInventory> gpus) {}
