package dev.mosey.tools.mon;

import dev.mosey.protocol.option.Failure;
import dev.mosey.tools.client.Client;
import dev.mosey.tools.client.Endpoint;
import dev.mosey.tools.client.FallbackNodes;
import java.util.List;
import java.util.function.Function;

/**
 * Fetches snapshots from the node that the user selected, and fails over to another known node if
 * that one is unreachable. Any node can report the whole cluster. Not thread-safe.
 */
final class NodeFailover implements AutoCloseable {
  private final Function<String, Client> clients;
  private Client client;
  private ClusterSnapshot last = ClusterSnapshot.UNKNOWN;
  private String change;

  /**
   * Does not contact any node yet.
   *
   * @param clients creates a client for comma-separated node addresses, or for the user's selected
   *     node if given null
   */
  NodeFailover(Function<String, Client> clients) {
    this.clients = clients;
    this.client = clients.apply(null);
  }

  /**
   * Fetches a snapshot.
   *
   * @throws Failure if no node responds, or the request is rejected
   */
  ClusterSnapshot read() {
    ClusterSnapshot read;
    try {
      read = ClusterReader.of(client);
    } catch (Failure failed) {
      if (failed.exit() != Failure.UNREACHED) {
        throw failed;
      }
      read = elsewhere(failed);
    }
    String before = last.node();
    if (before != null && !before.equals(read.node())) {
      change = before + " is unreachable; switched to " + read.node();
    }
    last = read;
    return read;
  }

  /**
   * Tries the other known nodes. Also recreates the default client, to find local nodes that have
   * started since.
   */
  private ClusterSnapshot elsewhere(Failure failed) {
    List<String> urls =
        FallbackNodes.of(last.node(), last.nodes(), client.current()).stream()
            .map(Endpoint::toString)
            .toList();
    client.close();
    client = clients.apply(null);
    if (urls.isEmpty()) {
      throw failed;
    }
    Client other = clients.apply(String.join(",", urls));
    try {
      ClusterSnapshot read = ClusterReader.of(other);
      client.close();
      client = other;
      return read;
    } catch (Failure neither) {
      other.close();
      // Report the original failure. The next poll tries the user's selected node again.
      throw failed;
    }
  }

  /** Returns the address of the node that responded last. */
  String current() {
    return client.current().toString();
  }

  /** Returns and clears the message about the last failover; null if there is none. */
  String change() {
    String said = change;
    change = null;
    return said;
  }

  @Override
  public void close() {
    client.close();
  }
}
