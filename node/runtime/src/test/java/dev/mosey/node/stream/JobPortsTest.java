package dev.mosey.node.stream;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.testkit.Prerequisites;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

class JobPortsTest {
  @Test
  @Tag("extended")
  void reachesIpv6WildcardOnHostWithoutIpv6Loopback() throws Exception {
    Prerequisites.assumeCanMount();
    Prerequisites.assumeInstalled("ip");
    String script =
        "ip link set lo up; ip addr add fd00::1 dev lo; ip addr del ::1/128 dev lo; exec \"$@\"";
    Process process =
        new ProcessBuilder(
                "unshare",
                "--net",
                "sh",
                "-ec",
                script,
                "sh",
                System.getProperty("java.home") + "/bin/java",
                "-cp",
                System.getProperty("java.class.path"),
                JobPortsTest.class.getName())
            .redirectErrorStream(true)
            .start();
    assertThat(process.getInputStream()).hasContent("127.0.0.1");
  }

  /** Runs in the network namespace. */
  public static void main(String[] arguments) throws IOException {
    InetAddress wildcard = InetAddress.ofLiteral("::");
    try (ServerSocket server = new ServerSocket(0, 1, wildcard);
        Socket socket = JobPorts.connect(new InetSocketAddress(wildcard, server.getLocalPort()))) {
      System.out.println(socket.getInetAddress().getHostAddress());
    }
  }
}
