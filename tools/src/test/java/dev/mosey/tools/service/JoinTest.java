package dev.mosey.tools.service;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.protocol.key.InvitationLine;
import dev.mosey.protocol.key.KeyDirectory;
import dev.mosey.protocol.key.KeyMaterial;
import dev.mosey.tools.CliRunner;
import dev.mosey.tools.CliRunner.CliResult;
import dev.mosey.tools.TestKeys;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests that a failed join leaves no key or data behind. A script replaces mosd. */
class JoinTest {
  @TempDir Path directory;
  private final KeyMaterial key = TestKeys.material();
  private CliRunner cli;

  @BeforeEach
  void setUp() {
    cli =
        new CliRunner(directory)
            .withEnv("PATH", System.getenv("PATH"))
            .withEnv("MOSEY_MOSD", directory.resolve("mosd").toString())
            .withEnv("XDG_STATE_HOME", directory.resolve("state").toString());
  }

  private void writeFakeMosd(String scriptTail) throws IOException {
    Path script = directory.resolve("mosd");
    String scriptHead =
        """
        #!/bin/sh
        mkdir -p %1$s/state/mosey/$2
        echo 17 > %1$s/state/mosey/$2/store
        """
            .formatted(directory);
    Files.writeString(script, scriptHead + scriptTail);
    Files.setPosixFilePermissions(script, PosixFilePermissions.fromString("rwxr-xr-x"));
  }

  /** Joins through a seed that accepts connections but never responds. */
  private CliResult join(String... options) throws IOException {
    try (ServerSocket seed = new ServerSocket(0, 10, InetAddress.getLoopbackAddress())) {
      return join(seed.getLocalPort(), options);
    }
  }

  private CliResult join(int port, String... options) {
    String line = new InvitationLine(key, List.of("127.0.0.1:" + port)).line();
    return cli.runArgs(
        Stream.concat(Stream.of("moskey", "join", line), Stream.of(options)).toList());
  }

  private void assertNoStateRemains() throws IOException {
    assertThat(new KeyDirectory(directory.resolve(".config/mosey")).read()).isEmpty();
    try (Stream<Path> files = Files.walk(directory.resolve("state"))) {
      assertThat(files.filter(Files::isRegularFile).toList())
          .allSatisfy(file -> assertThat(file).hasContent("{\"nodes\":[]}"));
    }
  }

  @Test
  void rejectedJoinLeavesNoState() throws IOException {
    writeFakeMosd("echo 'mosd: beta is not let in: it is called beta'; exit 1\n");
    assertThat(join("--name", "beta").err())
        .startsWith("moskey: beta did not start: beta is not let in: it is called beta\n");
    assertNoStateRemains();
  }

  /** A daemon left running could be rejected later without the user noticing. */
  @Test
  void timeoutStopsDaemonAndLeavesOnlyItsLog() throws IOException {
    writeFakeMosd("exec sleep 100\n");
    List<ProcessHandle> existingChildren = ProcessHandle.current().children().toList();
    CliResult result = join("--name", "beta", "--patience", "200ms");
    assertThat(result.status()).isEqualTo(1);
    assertThat(result.err())
        .startsWith("moskey: beta could not join the cluster: ")
        .contains("hint: check that the other nodes can connect to 127.0.0.1:");
    assertThat(Files.deleteIfExists(directory.resolve("state/mosey/beta.log"))).isTrue();
    assertNoStateRemains();
    assertThat(
            ProcessHandle.current().children().filter(child -> !existingChildren.contains(child)))
        .allSatisfy(child -> assertThat(child.onExit()).succeedsWithin(Duration.ofSeconds(30)));
  }

  /** A daemon that remembers cluster members keeps running after this error. */
  @Test
  void failsFastOnWrongKey() throws IOException {
    writeFakeMosd(
        """
        echo 'mosd: beta has a problem with c:1'
        echo 'hint: invite'
        echo 'cause: wrong_key'
        exec sleep 100
        """);
    assertThat(join("--name", "beta", "--patience", "100s").err())
        .isEqualTo(
            """
            moskey: beta has a problem with c:1
            hint: invite
            """);
    assertNoStateRemains();
  }

  @Test
  void failsFastOnBlockedLocalPort() throws IOException {
    writeFakeMosd(
        """
        echo 'mosd: beta has a problem with its port'
        echo 'cause: port_blocked'
        exec sleep 100
        """);
    assertThat(join("--name", "beta", "--patience", "100s").err())
        .isEqualTo("moskey: beta has a problem with its port\n");
    assertNoStateRemains();
  }

  @Test
  void renamedMachineJoinsAgainUnderItsSavedName() throws IOException {
    Path state = Files.createDirectories(directory.resolve("state/mosey"));
    Files.writeString(
        LocalNodeSettings.file(state),
        "{\"nodes\":[{\"name\":\"old\",\"seeds\":[\"127.0.0.1:1\"]}]}");
    writeFakeMosd("exit 1\n");
    assertThat(join().err()).startsWith("moskey: old did not start");
  }

  /** A firewall admits only the usual ports. */
  @Test
  void nodeThatJoinsAgainKeepsItsPorts() throws IOException {
    int port = Ports.findFree(/* firstPort= */ 9_300, "127.0.0.1", Set.of());
    List<Integer> ports = List.of(port, Ports.findFree(port + 1, "127.0.0.1", Set.of()));
    cli =
        cli.withEnv("MOSD_PORT", ports.getFirst().toString())
            .withEnv("MOSD_HTTP_PORT", ports.getLast().toString());
    Path state = Files.createDirectories(directory.resolve("state/mosey"));
    Files.writeString(
        LocalNodeSettings.file(state),
        "{\"nodes\":[{\"name\":\"beta\",\"port\":%d,\"http_port\":%d}]}"
            .formatted(ports.getFirst(), ports.getLast()));
    writeFakeMosd("echo \"$@\" >%s/arguments; exit 1\n".formatted(directory));

    join("--name", "beta");

    assertThat(directory.resolve("arguments"))
        .content()
        .contains("--port %d --http-port %d".formatted(ports.getFirst(), ports.getLast()));
  }

  @Test
  void invalidNameLeavesNoState() throws IOException {
    Files.createDirectories(directory.resolve("state"));
    CliResult result = join("--name", "no name");
    assertThat(result.status()).isEqualTo(2);
    assertThat(result.out()).isEmpty();
    assertNoStateRemains();
  }

  @Test
  void reportsUnreachableSeedAndKeepsPreviousKey() throws IOException {
    KeyDirectory keys = new KeyDirectory(directory.resolve(".config/mosey"));
    KeyMaterial previousKey = TestKeys.material();
    keys.write(previousKey);
    int closedPort;
    try (ServerSocket socket = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
      closedPort = socket.getLocalPort();
    }
    assertThat(join(closedPort, "--replace", "--name", "beta").err())
        .startsWith("moskey: cannot connect to 127.0.0.1:" + closedPort + ": ")
        .contains("firewall");
    assertThat(keys.read()).contains(previousKey);
  }
}
