package dev.mosey.node.cluster;

import dev.mosey.node.config.ClusterSettings;
import dev.mosey.protocol.id.BooksId;
import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.NodeAddress;
import dev.mosey.protocol.job.Reason;
import java.util.List;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.Supplier;

/**
 * What a membership is wired to.
 *
 * @param settings of the cluster
 * @param seeds to knock at
 * @param self this node in its present session
 * @param books identity of its books
 * @param capabilities what it can do, by name
 * @param httpUrl of its HTTP interface
 * @param streamAddress opens a port for streams alone, for nodes of the first release
 * @param office the post
 * @param courier visits those that the post does not reach
 * @param key tells of nodes with another key
 * @param file the members remembered
 * @param changed told of every change, from the actor
 * @param refused told, in one line, when this node is not let in
 * @param rival told, in one line, when this node must give its cluster up for another one
 */
record MembershipDependencies(
    ClusterSettings settings,
    List<NodeAddress> seeds,
    HostId self,
    BooksId books,
    Set<String> capabilities,
    String httpUrl,
    Supplier<String> streamAddress,
    ClusterTransport office,
    ReachabilityProbe courier,
    ClusterKey key,
    MemberFile file,
    Consumer<MembershipView> changed,
    Consumer<Reason> refused,
    Consumer<String> rival) {}
