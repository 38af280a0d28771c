package dev.mosey.tools.client;

import dev.mosey.protocol.option.Failure;
import dev.mosey.tools.json.JsonValue;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;

/** Selects the nodes that a client can fail over to. Any node can answer for the whole cluster. */
public final class FallbackNodes {
  private static final int MOST = 8;
  private static final Set<String> LOOPBACK = Set.of("127.0.0.1", "localhost", "::1");

  private FallbackNodes() {}

  /**
   * Returns the endpoints of suitable fallback nodes. The token must only be sent to cluster
   * members. HTTPS authenticates them; plain HTTP is allowed only for nodes on this machine,
   * because a remote node's loopback address would reach an unrelated local program.
   *
   * @param answering the name of the node that returned the list
   * @param nodes the items of {@code GET /nodes}
   * @param asked the endpoint that was queried
   */
  public static List<Endpoint> of(String answering, List<JsonValue> nodes, Endpoint asked) {
    String here = null;
    for (JsonValue node : nodes) {
      here = node.text("name", "").equals(answering) ? host(node.text("address", "")) : here;
    }
    List<Endpoint> others = new ArrayList<>();
    for (JsonValue node : nodes) {
      String name = node.text("name", "");
      String url = node.text("http");
      boolean up = url != null && "up".equals(node.text("state"));
      if (!up || name.equals(answering) || others.size() == MOST) {
        continue;
      }
      try {
        Endpoint endpoint = Endpoint.parse(url, name);
        boolean ofThisMachine =
            LOOPBACK.contains(asked.host())
                && LOOPBACK.contains(endpoint.host())
                && host(node.text("address", "")).equals(here);
        if (endpoint.secure() || ofThisMachine) {
          others.add(endpoint);
        }
      } catch (Failure noAddress) {
        // Skip a node with an invalid address.
      }
    }
    return others;
  }

  private static String host(String address) {
    return address.substring(0, Math.max(0, address.lastIndexOf(':')));
  }
}
