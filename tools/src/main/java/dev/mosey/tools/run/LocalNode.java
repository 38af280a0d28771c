package dev.mosey.tools.run;

import dev.mosey.protocol.option.Failure;
import dev.mosey.tools.client.Request;
import dev.mosey.tools.command.CommandContext;
import dev.mosey.tools.json.NodeKey;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.DatagramSocket;
import java.net.InetAddress;
import java.net.NetworkInterface;
import java.net.URI;
import java.util.List;
import org.jspecify.annotations.NullMarked;

/**
 * This machine's place in the cluster.
 *
 * @param names the machine's own node, if it has one
 * @param address the address at which the nodes reach this machine
 */
@NullMarked
record LocalNode(List<String> names, String address) {
  /**
   * A job knows its host. Otherwise the node that answers is the local one if it has a local
   * address.
   */
  static LocalNode find(CommandContext context) {
    String host = context.caller().variable("MOSEY_HOST");
    String name =
        host != null
            ? host
            : context.client().execute(Request.getAbsolute("/health")).json().text("node");
    URI address =
        URI.create(
            "tcp://"
                + context
                    .client()
                    .execute(Request.get("/nodes/" + name))
                    .json()
                    .text(NodeKey.ADDRESS));
    // Connecting a UDP socket sends nothing, but chooses the source address.
    try (DatagramSocket socket = new DatagramSocket()) {
      InetAddress node = InetAddress.getByName(address.getHost());
      if (host != null
          || node.isLoopbackAddress()
          || NetworkInterface.getByInetAddress(node) != null) {
        return new LocalNode(List.of(name), node.getHostAddress());
      }
      socket.connect(node, address.getPort());
      return new LocalNode(List.of(), socket.getLocalAddress().getHostAddress());
    } catch (IOException | UncheckedIOException e) {
      throw Failure.refused(
          "cannot find this machine's route to " + name + ": " + e.getMessage(), /* hint= */ null);
    }
  }
}
