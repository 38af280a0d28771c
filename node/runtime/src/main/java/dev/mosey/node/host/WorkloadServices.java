package dev.mosey.node.host;

import dev.mosey.node.files.Resumption;
import dev.mosey.node.keeper.Keeper;
import dev.mosey.node.store.BlobStore;
import dev.mosey.node.stream.Attachments;
import dev.mosey.policy.balance.MachineCompatibility;
import dev.mosey.protocol.id.NodeName;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.Function;
import java.util.function.LongSupplier;
import java.util.function.Supplier;

/**
 * What a node offers its bodies.
 *
 * @param node its name
 * @param keeper runs operating-system processes
 * @param blobs images, jars, input files
 * @param blocking where work that waits for the disk is done
 * @param bootMillis the clock of the leases
 * @param settings the bounds
 * @param attachments where the streams of attached programs are met by their clients
 * @param others of which kinds the other nodes are; null among them of who does not say
 * @param files where they have what is theirs
 * @param rollback asks a task's home to roll its files back
 */
record WorkloadServices(
    NodeName node,
    Keeper keeper,
    BlobStore blobs,
    Executor blocking,
    LongSupplier bootMillis,
    HostSettings settings,
    Attachments attachments,
    Supplier<List<MachineCompatibility>> others,
    GuestFiles files,
    Function<Resumption, CompletableFuture<Resumption.Answer>> rollback) {}
