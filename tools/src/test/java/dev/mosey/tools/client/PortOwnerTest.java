package dev.mosey.tools.client;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class PortOwnerTest {
  private static final int PORT = 7626;

  @TempDir Path directory;

  private boolean isOwnedByOtherUser(long listenerUid, long callerUid) throws IOException {
    Path table =
        Files.writeString(
            directory.resolve("tcp"),
            """
              sl  local_address rem_address   st tx_queue rx_queue tr tm->when retrnsmt   uid
               0: 0100007F:1DCA 0100007F:9C40 01 00000000:00000000 00:00000000 00000000  1234 0 1
               1: 0100007F:1DCA 00000000:0000 0A 00000000:00000000 00:00000000 00000000  %d 0 1
            """
                .formatted(listenerUid));
    return isOwnedByOtherUser(callerUid, table);
  }

  private static boolean isOwnedByOtherUser(long callerUid, Path table) throws IOException {
    return PortOwner.isOwnedByOtherUser(PORT, callerUid, List.of(table));
  }

  @Test
  void detectsPortOfAnotherRegularUser() throws IOException {
    assertThat(isOwnedByOtherUser(1001, 1002)).isTrue();
    assertThat(isOwnedByOtherUser(1001, 1001)).isFalse();
    assertThat(isOwnedByOtherUser(0, 1002)).as("root").isFalse();
    assertThat(isOwnedByOtherUser(997, 1002)).as("a service").isFalse();
    assertThat(isOwnedByOtherUser(1002, directory.resolve("none"))).isFalse();
  }

  @Test
  void acceptsPortOfCurrentUser() throws IOException {
    try (ServerSocket socket = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
      assertThat(PortOwner.isOwnedByOtherUser(socket.getLocalPort())).isFalse();
    }
  }
}
