package dev.mosey.node.gateway.doctor;

import dev.mosey.node.cluster.MembershipView;
import dev.mosey.policy.doctor.NodeFacts.FailedConnection;
import dev.mosey.protocol.id.NodeAddress;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.net.URI;
import java.net.UnknownHostException;
import java.util.Comparator;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentSkipListSet;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;

/** The result of connecting from this node to both ports of the other known nodes. */
record PortProbe(List<FailedConnection> failures, Set<String> connectedNodes) {
  private static final int TIMEOUT_MILLIS = 3_000;

  /** Tries all ports at once; blocks. */
  static PortProbe of(List<MembershipView.Node> peers) {
    PortProbe probe = new PortProbe(new CopyOnWriteArrayList<>(), new ConcurrentSkipListSet<>());
    try (ExecutorService executor = Executors.newVirtualThreadPerTaskExecutor()) {
      for (MembershipView.Node peer : peers) {
        String name = peer.name().value();
        if (peer.address() != null && !peer.address().isEmpty()) {
          executor.execute(() -> probe.connect(name, peer.address(), /* isHttp= */ false));
        }
        if (peer.hello() != null && peer.hello().httpUrl() != null) {
          executor.execute(
              () ->
                  probe.connect(
                      name, URI.create(peer.hello().httpUrl()).getAuthority(), /* isHttp= */ true));
        }
      }
    }
    probe.failures.sort(Comparator.comparing(FailedConnection::node));
    return probe;
  }

  private void connect(String node, String address, boolean isHttp) {
    NodeAddress target = NodeAddress.parse(address);
    try (Socket socket = new Socket()) {
      socket.connect(new InetSocketAddress(target.host(), target.port()), TIMEOUT_MILLIS);
      connectedNodes.add(node);
    } catch (IOException e) {
      String error = e instanceof UnknownHostException ? "unknown host name" : e.getMessage();
      failures.add(new FailedConnection(node, address, isHttp, error));
    }
  }
}
