package dev.mosey.node.boot;

import dev.mosey.node.cluster.ClusterLifecycle;
import dev.mosey.node.cluster.address.AddressMonitor;
import dev.mosey.node.cluster.address.ListenAddress;
import dev.mosey.node.config.NetworkSettings;
import dev.mosey.node.config.NodeSettings;
import dev.mosey.policy.reason.JoinReasons;
import dev.mosey.protocol.id.NodeAddress;
import dev.mosey.protocol.job.Reason;
import java.io.IOException;
import java.net.BindException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.util.Objects;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Moves the node's ports to the address that {@link AddressMonitor} selects. Runs on the main
 * thread.
 */
final class AddressFollower {
  private static final Logger LOG = LoggerFactory.getLogger(Daemon.class);
  private final NodeSettings settings;
  private final ClusterLifecycle cluster;
  private ListenAddress address;
  private Reason problem;

  /**
   * Accepts the first address.
   *
   * @throws DaemonException if a port is in use, or if the configured address is probably mistyped
   */
  AddressFollower(NodeSettings settings, ClusterLifecycle cluster, AddressMonitor monitor) {
    AddressMonitor.Status status = monitor.poll();
    this.settings = settings;
    this.cluster = cluster;
    this.address = status.address();
    NetworkSettings network = settings.network();
    if (!NodeAddress.isAutomatic(network.host())) {
      if (address.isOffline() && !monitor.hasEverSelected() && cluster.view().nodes().isEmpty()) {
        throw new DaemonException(
            DaemonException.REFUSED,
            network.bindHost() + " is not an address of this machine",
            "use --host auto (MOSD_HOST=auto), or an address from 'ip address'");
      }
      if (!address.host().equals(network.host())) {
        logChange(network.host(), address.host());
      }
    }
    checkPortsFree(network, address);
    report(status.problem());
  }

  ListenAddress address() {
    return address;
  }

  /** Applies a status. After a failure, the next status is the retry. */
  void follow(AddressMonitor.Status status, Node node) {
    ListenAddress next = status.address();
    if (!next.equals(address)) {
      try {
        if (!next.bindHost().equals(address.bindHost())) {
          checkPortsFree(settings.network(), next);
        }
        node.moveTo(next);
        cluster.move(node.localEndpoints());
      } catch (DaemonException | BindException e) {
        report(JoinReasons.cannotListen(settings.name(), e.getMessage()));
        return;
      }
      logChange(address.isOffline() ? "none" : address.host(), next.host());
      address = next;
    }
    report(status.problem());
  }

  private static void logChange(String from, String to) {
    LOG.warn("event=address-changed from={} to={}", from, to);
  }

  private void report(Reason newProblem) {
    if (!Objects.equals(problem, newProblem)) {
      problem = newProblem;
      cluster.setAddressProblem(problem);
      if (problem != null) {
        LOG.warn("event=address-unusable reason=\"{}\"", problem.text());
      }
    }
  }

  /** Throws a {@link DaemonException} unless both of the node's ports can be bound. */
  static void checkPortsFree(NetworkSettings network, ListenAddress address) {
    checkPortFree(address.bindHost(), address.bindPort(network.port()), "port");
    checkPortFree(address.bindHost(), address.bindPort(network.httpPort()), "http-port");
  }

  private static void checkPortFree(String host, int port, String optionName) {
    try (ServerSocket socket = new ServerSocket()) {
      socket.setReuseAddress(true);
      socket.bind(new InetSocketAddress(InetAddress.getByName(host), port));
    } catch (IOException e) {
      throw new DaemonException(
          DaemonException.REFUSED,
          "port " + port + " on " + host + " is in use",
          "choose another port with --"
              + optionName
              + " (0 picks a free one), or stop the program that uses this one");
    }
  }
}
