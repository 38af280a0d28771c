package dev.mosey.tools.client;

import dev.mosey.protocol.option.Failure;
import dev.mosey.tools.json.JsonValue;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;

/** Who may be asked in the place of a node that is gone: any other shows the whole cluster. */
public final class FallbackNodes {
  private static final int MOST = 8;
  private static final Set<String> LOOPBACK = Set.of("127.0.0.1", "localhost", "::1");

  private FallbackNodes() {}

  /**
   * The addresses of other nodes that may be asked instead. The token must go to nodes of this
   * cluster only: over HTTPS they prove to be that; without it only nodes of this very machine may
   * be asked, since 127.0.0.1 of a node elsewhere is some other program here.
   *
   * @param answering the name of the node that listed them
   * @param nodes as {@code GET /nodes} has them
   * @param asked where that node answered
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
        // Then it can't be asked.
      }
    }
    return others;
  }

  private static String host(String address) {
    return address.substring(0, Math.max(0, address.lastIndexOf(':')));
  }
}
