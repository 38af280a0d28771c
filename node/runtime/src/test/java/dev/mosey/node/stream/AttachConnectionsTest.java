package dev.mosey.node.stream;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.protocol.id.NodeName;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

class AttachConnectionsTest {
  private static final NodeName BETA = NodeName.of("beta");
  private final List<String> firstLines = new ArrayList<>();
  private final ByteArrayOutputStream sent = new ByteArrayOutputStream();

  /** Each connection delivers the next of the replies; null refuses the connection. */
  private AttachConnections host(String... replies) {
    return new AttachConnections((_, line) -> {
      String reply = replies[firstLines.size()];
      firstLines.add(line);
      return reply == null
          ? null
          : new BlobConnectionPool.Duplex(new Socket(), stream(reply), sent);
    });
  }

  private static InputStream stream(String text) {
    return new ByteArrayInputStream(text.getBytes(StandardCharsets.US_ASCII));
  }

  private static String delimited(String text) {
    return "\0\0\0" + (char) text.length() + text + "\0\0\0\0";
  }

  private static String receive(AttachConnections connections) throws IOException {
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    try (AttachConnections.Exchange exchange = connections.open(BETA, "OUT")) {
      exchange.receive(out);
    }
    return out.toString(StandardCharsets.US_ASCII);
  }

  @Test
  void reusesAConnectionUntilTheHostClosesIt() throws IOException {
    AttachConnections connections =
        host("NO\nOK\nOK\n" + delimited("one"), "OK\n" + delimited("two"));
    assertThat(connections.open(BETA, "IN")).isNull();
    try (AttachConnections.Exchange exchange = connections.open(BETA, "IN")) {
      exchange.send(stream("input"));
    }
    assertThat(sent.toString(StandardCharsets.US_ASCII)).endsWith(delimited("input"));
    assertThat(receive(connections)).isEqualTo("one");
    assertThat(firstLines).hasSize(1);
    assertThat(receive(connections)).isEqualTo("two");
  }

  @Test
  void dropsTheConnectionOfAnUnfinishedStream() throws IOException {
    AttachConnections connections =
        host("OK\nOK\n" + delimited("stale"), "OK\n" + delimited("new"));
    connections.open(BETA, "OUT").close();
    assertThat(receive(connections)).isEqualTo("new");
  }

  @Test
  void usesAPlainConnectionToAnOlderHost() throws IOException {
    assertThat(receive(host(null, "plain"))).isEqualTo("plain");
    assertThat(firstLines).containsExactly(AttachConnections.SESSION, "OUT");
  }
}
