package dev.mosey.tools.client;

import dev.mosey.protocol.option.Failure;
import dev.mosey.tools.json.JsonValue;
import dev.mosey.tools.json.NodeKey;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;

/** Selects the nodes that a client can fail over to. Any node can answer for the whole cluster. */
public final class FallbackNodes {
  private static final int FALLBACKS_MAX = 8;
  private static final Set<String> LOOPBACK = Set.of("127.0.0.1", "localhost", "::1");

  private FallbackNodes() {}

  /**
   * Returns the endpoints of suitable fallback nodes. The token must only be sent to cluster
   * members. HTTPS authenticates them; plain HTTP is allowed only for nodes on this machine,
   * because a remote node's loopback address would reach an unrelated local program.
   *
   * @param respondingNode the name of the node that returned the list
   * @param nodes the items of {@code GET /nodes}
   * @param queriedEndpoint the endpoint that was queried
   */
  public static List<Endpoint> select(
      String respondingNode, List<JsonValue> nodes, Endpoint queriedEndpoint) {
    String respondingHost = null;
    for (JsonValue node : nodes) {
      respondingHost =
          node.text(NodeKey.NAME, "").equals(respondingNode)
              ? host(node.text(NodeKey.ADDRESS, ""))
              : respondingHost;
    }
    List<Endpoint> fallbacks = new ArrayList<>();
    for (JsonValue node : nodes) {
      String name = node.text(NodeKey.NAME, "");
      String url = node.text(NodeKey.HTTP);
      boolean isUp = url != null && "up".equals(node.text(NodeKey.STATE));
      if (!isUp || name.equals(respondingNode) || fallbacks.size() == FALLBACKS_MAX) {
        continue;
      }
      try {
        Endpoint endpoint = Endpoint.parse(url, name);
        boolean isLocal =
            LOOPBACK.contains(queriedEndpoint.host())
                && LOOPBACK.contains(endpoint.host())
                && host(node.text(NodeKey.ADDRESS, "")).equals(respondingHost);
        if (endpoint.secure() || isLocal) {
          fallbacks.add(endpoint);
        }
      } catch (Failure e) {
        // Skip a node with an invalid address.
      }
    }
    return fallbacks;
  }

  private static String host(String address) {
    return address.substring(0, Math.max(0, address.lastIndexOf(':')));
  }
}
