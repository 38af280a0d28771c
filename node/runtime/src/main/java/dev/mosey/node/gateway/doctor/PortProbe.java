package dev.mosey.node.gateway.doctor;

import dev.mosey.node.cluster.MembershipView;
import dev.mosey.policy.doctor.NodeFacts.FailedConnection;
import dev.mosey.protocol.id.NodeAddress;
import dev.mosey.protocol.option.TimeFactor;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.net.URI;
import java.net.UnknownHostException;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentSkipListSet;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;

/** The result of connecting from this node to the ports of the other known nodes. */
record PortProbe(List<FailedConnection> failures, Set<String> connectedNodes) {
  private static final int TIMEOUT_MILLIS = TimeFactor.scale(3_000);

  /** Tries all ports at once; blocks. */
  static PortProbe of(List<MembershipView.Node> peers, Map<String, Integer> testPorts) {
    PortProbe probe = new PortProbe(new CopyOnWriteArrayList<>(), new ConcurrentSkipListSet<>());
    try (ExecutorService executor = Executors.newVirtualThreadPerTaskExecutor()) {
      for (MembershipView.Node peer : peers) {
        String name = peer.name().value();
        if (peer.address() != null && !peer.address().isEmpty()) {
          executor.execute(
              () -> probe.connectToCluster(name, peer.address(), testPorts.getOrDefault(name, 0)));
        }
        if (peer.hello() != null && peer.hello().httpUrl() != null) {
          executor.execute(() ->
              probe.connect(
                  name, URI.create(peer.hello().httpUrl()).getAuthority(), /* isHttp= */ true));
        }
      }
    }
    probe.failures.sort(Comparator.comparing(FailedConnection::node));
    return probe;
  }

  /** A blocked cluster port is the only finding, because it must be opened first. */
  private void connectToCluster(String node, String address, int testPort) {
    if (connect(node, address, /* isHttp= */ false) && testPort > 0) {
      NodeAddress target = new NodeAddress(NodeAddress.parse(address).host(), testPort);
      findError(target)
          .ifPresent(error ->
              failures.add(
                  new FailedConnection(
                      node, target.toString(), /* http= */ false, error, /* randomPort= */ true)));
    }
  }

  private boolean connect(String node, String address, boolean isHttp) {
    Optional<String> error = findError(NodeAddress.parse(address));
    error.ifPresentOrElse(
        text -> failures.add(new FailedConnection(node, address, isHttp, text)),
        () -> connectedNodes.add(node));
    return error.isEmpty();
  }

  private static Optional<String> findError(NodeAddress target) {
    try (Socket socket = new Socket()) {
      socket.connect(new InetSocketAddress(target.host(), target.port()), TIMEOUT_MILLIS);
      return Optional.empty();
    } catch (IOException e) {
      return Optional.of(
          e instanceof UnknownHostException ? "unknown host name" : String.valueOf(e.getMessage()));
    }
  }
}
