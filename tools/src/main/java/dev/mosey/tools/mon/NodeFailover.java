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
  private final Function<String, Client> clientFactory;
  private Client client;
  private ClusterSnapshot lastSnapshot = ClusterSnapshot.UNKNOWN;
  private String failoverMessage;

  /**
   * Does not contact any node yet.
   *
   * @param clientFactory creates a client for comma-separated node addresses, or for the user's
   *     selected node if given null
   */
  NodeFailover(Function<String, Client> clientFactory) {
    this.clientFactory = clientFactory;
    this.client = clientFactory.apply(null);
  }

  /**
   * Fetches a snapshot.
   *
   * @throws Failure if no node responds, or the request is rejected
   */
  ClusterSnapshot read() {
    ClusterSnapshot snapshot;
    try {
      snapshot = ClusterReader.fetch(client);
    } catch (Failure failure) {
      if (failure.exit() != Failure.UNREACHED) {
        throw failure;
      }
      snapshot = readFromFallback(failure);
    }
    String previousNode = lastSnapshot.node();
    if (previousNode != null && !previousNode.equals(snapshot.node())) {
      failoverMessage = previousNode + " is unreachable; switched to " + snapshot.node();
    }
    lastSnapshot = snapshot;
    return snapshot;
  }

  /**
   * Tries the other known nodes. Also recreates the default client, to find local nodes that have
   * started since.
   */
  private ClusterSnapshot readFromFallback(Failure failure) {
    List<String> urls =
        FallbackNodes.select(lastSnapshot.node(), lastSnapshot.nodes(), client.current()).stream()
            .map(Endpoint::toString)
            .toList();
    client.close();
    client = clientFactory.apply(null);
    if (urls.isEmpty()) {
      throw failure;
    }
    Client fallbackClient = clientFactory.apply(String.join(",", urls));
    try {
      ClusterSnapshot snapshot = ClusterReader.fetch(fallbackClient);
      client.close();
      client = fallbackClient;
      return snapshot;
    } catch (Failure fallbackFailure) {
      fallbackClient.close();
      // Report the original failure. The next poll tries the user's selected node again.
      throw failure;
    }
  }

  /** Returns the address of the node that responded last. */
  String currentEndpoint() {
    return client.current().toString();
  }

  /** Returns and clears the message about the last failover; null if there is none. */
  String takeFailoverMessage() {
    String message = failoverMessage;
    failoverMessage = null;
    return message;
  }

  @Override
  public void close() {
    client.close();
  }
}
