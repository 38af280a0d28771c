package dev.mosey.tools.mon;

import dev.mosey.protocol.option.Failure;
import dev.mosey.tools.client.Client;
import dev.mosey.tools.client.Endpoint;
import dev.mosey.tools.client.FallbackNodes;
import java.util.List;
import java.util.function.Function;

/**
 * Whom to ask: what the user named, and when that is gone any other node that was seen. Each node
 * shows the whole cluster. For one thread.
 */
final class NodeFailover implements AutoCloseable {
  private final Function<String, Client> clients;
  private Client client;
  private ClusterSnapshot last = ClusterSnapshot.UNKNOWN;
  private String change;

  /**
   * Nobody is asked yet.
   *
   * @param clients makes one for the addresses of nodes with commas between, or for null: for whom
   *     the user named
   */
  NodeFailover(Function<String, Client> clients) {
    this.clients = clients;
    this.client = clients.apply(null);
  }

  /**
   * Asks.
   *
   * @throws Failure when no node answers, or the one that does refuses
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

  /** Over any other node; a node of the user's that was started meanwhile, too. */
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
      // Of whom the user named it is told, and they are asked again.
      throw failed;
    }
  }

  /** Who answered last. */
  String current() {
    return client.current().toString();
  }

  /** That another node is asked now, in a sentence, once; null when there is nothing to say. */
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
