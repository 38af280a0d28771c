package dev.mosey.tools.service;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.protocol.key.InvitationLine;
import dev.mosey.protocol.key.KeyDirectory;
import dev.mosey.protocol.key.KeyMaterial;
import dev.mosey.tools.TestKeys;
import dev.mosey.tools.Typist;
import dev.mosey.tools.Typist.Seen;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests that a failed join leaves no key or data behind. A script replaces mosd. */
class JoinTest {
  @TempDir Path directory;
  private final KeyMaterial key = TestKeys.material();
  private Typist typist;

  @BeforeEach
  void sitDown() {
    typist =
        new Typist(directory)
            .with("PATH", System.getenv("PATH"))
            .with("MOSEY_MOSD", directory.resolve("mosd").toString())
            .with("XDG_STATE_HOME", directory.resolve("state").toString());
  }

  private void mosd(String end) throws IOException {
    Path script = directory.resolve("mosd");
    String keepsData =
        """
        #!/bin/sh
        mkdir -p %1$s/state/mosey/$2
        echo 17 > %1$s/state/mosey/$2/store
        """
            .formatted(directory);
    Files.writeString(script, keepsData + end);
    Files.setPosixFilePermissions(script, PosixFilePermissions.fromString("rwxr-xr-x"));
  }

  /** Joins through a seed that accepts connections but never responds. */
  private Seen join(String... options) throws IOException {
    try (ServerSocket seed = new ServerSocket(0, 10, InetAddress.getLoopbackAddress())) {
      return join(seed.getLocalPort(), options);
    }
  }

  private Seen join(int port, String... options) {
    String line = new InvitationLine(key, List.of("127.0.0.1:" + port)).line();
    return typist.runs(
        Stream.concat(Stream.of("moskey", "join", line), Stream.of(options)).toList());
  }

  private void nothingStays() throws IOException {
    assertThat(new KeyDirectory(directory.resolve(".config/mosey")).read()).isEmpty();
    try (Stream<Path> kept = Files.walk(directory.resolve("state"))) {
      assertThat(kept.filter(Files::isRegularFile).toList())
          .allSatisfy(file -> assertThat(file).hasContent("{\"nodes\":[]}"));
    }
  }

  @Test
  void whoIsRefusedKeepsNothing() throws IOException {
    mosd("echo 'mosd: beta is not let in: it is called beta'; exit 1\n");
    assertThat(join("--name", "beta").err())
        .startsWith("moskey: beta did not start: beta is not let in: it is called beta\n");
    nothingStays();
  }

  /** A daemon left running could be rejected later without the user noticing. */
  @Test
  void whoGetsNoAnswerInTimeIsEndedAndKeepsNothing() throws IOException {
    mosd("exec sleep 100\n");
    List<ProcessHandle> before = ProcessHandle.current().children().toList();
    Seen seen = join("--name", "beta", "--patience", "200ms");
    assertThat(seen.status()).isEqualTo(1);
    assertThat(seen.err())
        .startsWith("moskey: beta could not join the cluster: ")
        .contains("hint: check that the other nodes can connect to 127.0.0.1:");
    nothingStays();
    assertThat(ProcessHandle.current().children().filter(child -> !before.contains(child)))
        .allSatisfy(child -> assertThat(child.onExit()).succeedsWithin(Duration.ofSeconds(30)));
  }

  /** A daemon that remembers cluster members keeps running after this error. */
  @Test
  void whoFindsAnotherKeyThereIsToldAtOnce() throws IOException {
    mosd(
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
    nothingStays();
  }

  @Test
  void whoseOwnFirewallIsInTheWayIsToldAtOnce() throws IOException {
    mosd(
        """
        echo 'mosd: beta has a problem with its port'
        echo 'cause: port_blocked'
        exec sleep 100
        """);
    assertThat(join("--name", "beta", "--patience", "100s").err())
        .isEqualTo("moskey: beta has a problem with its port\n");
    nothingStays();
  }

  @Test
  void aMistypedNameKeepsNothing() throws IOException {
    Files.createDirectories(directory.resolve("state"));
    Seen seen = join("--name", "no name");
    assertThat(seen.status()).isEqualTo(2);
    assertThat(seen.out()).isEmpty();
    nothingStays();
  }

  @Test
  void whoCantBeReachedIsNamedAndTheKeyBeforeStays() throws IOException {
    KeyDirectory keys = new KeyDirectory(directory.resolve(".config/mosey"));
    KeyMaterial before = TestKeys.material();
    keys.write(before);
    int closed;
    try (ServerSocket socket = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
      closed = socket.getLocalPort();
    }
    assertThat(join(closed, "--replace", "--name", "beta").err())
        .startsWith("moskey: cannot connect to 127.0.0.1:" + closed + ": ")
        .contains("firewall");
    assertThat(keys.read()).contains(before);
  }
}
