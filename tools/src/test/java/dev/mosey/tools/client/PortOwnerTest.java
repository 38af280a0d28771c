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

  private boolean isSomebodyElses(long user, long own) throws IOException {
    Path table =
        Files.writeString(
            directory.resolve("tcp"),
            """
              sl  local_address rem_address   st tx_queue rx_queue tr tm->when retrnsmt   uid
               0: 0100007F:1DCA 0100007F:9C40 01 00000000:00000000 00:00000000 00000000  1234 0 1
               1: 0100007F:1DCA 00000000:0000 0A 00000000:00000000 00:00000000 00000000  %d 0 1
            """
                .formatted(user));
    return isSomebodyElses(own, table);
  }

  private static boolean isSomebodyElses(long own, Path table) throws IOException {
    return PortOwner.isSomebodyElses(PORT, own, List.of(table));
  }

  @Test
  void aPortOfAnotherPersonIsNotTakenForTheNodes() throws IOException {
    assertThat(isSomebodyElses(1001, 1002)).isTrue();
    assertThat(isSomebodyElses(1001, 1001)).isFalse();
    assertThat(isSomebodyElses(0, 1002)).as("root").isFalse();
    assertThat(isSomebodyElses(997, 1002)).as("a service").isFalse();
    assertThat(isSomebodyElses(1002, directory.resolve("none"))).isFalse();
  }

  @Test
  void onesOwnIsKnownByTheKernel() throws IOException {
    try (ServerSocket own = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
      assertThat(PortOwner.isSomebodyElses(own.getLocalPort())).isFalse();
    }
  }
}
