package dev.mosey.protocol.key;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.Base64;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

final class InvitationLineTest {
  /** A test-only key, generated with keytool. */
  private static final KeyMaterial KEY =
      new KeyMaterial(
          Base64.getDecoder()
              .decode(
                  "MEECAQAwEwYHKoZIzj0CAQYIKoZIzj0DAQcEJzAlAgEBBCBHerYkFSMK7ig2frOS"
                      + "pYAPsJHRYsQaLvtpIj1JCaPlcg=="),
          Base64.getDecoder()
              .decode(
                  "MIIBOTCB4KADAgECAgkA6d1w382Yia0wCgYIKoZIzj0EAwMwEDEOMAwGA1UEAxMFbW9zZX"
                      + "kwIBcNMjYxMTIyMTY1MjExWhgPMjEyNjEwMjkxNjUyMTFaMBAxDjAMBgNVBAMTBW1vc2V5"
                      + "MFkwEwYHKoZIzj0CAQYIKoZIzj0DAQcDQgAETwd9/6FzOgC9PRYuwD8lMYnx2zwoU3qn2F"
                      + "wO+PQZ0+qN9rg8s2DlEGmf+q4ZQ8eO0V0NBS6r/WmgCPq71i9d8qMhMB8wHQYDVR0OBBYE"
                      + "FGFoVCMeW3d2SkyrMJBATCvrjblQMAoGCCqGSM49BAMDA0gAMEUCIAWWYqxWKptdXEsDT1"
                      + "MdSU92iQ4ZHIPTsLEAD4erHOd6AiEA8hgk2gVF4Jb9g3A6JBby9lHi6UM34Oj6GrqCOmyl"
                      + "pro="),
          "a-token");

  @TempDir Path directory;

  @Test
  void roundTripsEvenWhenLineIsWrapped() {
    InvitationLine invitation = new InvitationLine(KEY, List.of("10.0.0.5:17355", "beta:1"));
    assertThat(invitation.line()).doesNotContainAnyWhitespaces().startsWith("mosey1-");
    assertThat(InvitationLine.parse(invitation.line())).isEqualTo(invitation);
    String wrapped = invitation.line().replaceAll("(.{79})", "$1\n");
    assertThat(InvitationLine.parse("  " + wrapped + "\n")).isEqualTo(invitation);
  }

  @Test
  void rejectsTruncatedOrCorruptLine() {
    String line = new InvitationLine(KEY, List.of("10.0.0.5:17355")).line();
    for (int offset = "mosey1-".length(); offset < line.length(); offset += 7) {
      String truncated = line.substring(0, offset);
      String flipped =
          line.substring(0, offset)
              + (line.charAt(offset) == 'A' ? 'B' : 'A')
              + line.substring(offset + 1);
      assertThatThrownBy(() -> InvitationLine.parse(truncated)).hasMessageContaining("incomplete");
      assertThatThrownBy(() -> InvitationLine.parse(flipped)).hasMessageContaining("incomplete");
    }
    assertThatThrownBy(() -> InvitationLine.parse("hello"))
        .hasMessageStartingWith("invalid invitation");
  }

  @Test
  void toStringHidesSecrets() {
    assertThat(new InvitationLine(KEY, List.of("a:1")).toString()).doesNotContain("a-token");
    assertThat(KEY.toString()).isEqualTo("key " + KEY.fingerprint());
  }

  @Test
  void concurrentNodesGenerateOneKey() throws Exception {
    KeyDirectory keys = new KeyDirectory(directory.resolve("mosey"));
    AtomicInteger generatedCount = new AtomicInteger();
    Callable<KeyMaterial> readOrCreateKey =
        () ->
            keys.readOrMake(() ->
                new KeyMaterial(
                    KEY.privateKey(), KEY.certificate(), "t" + generatedCount.incrementAndGet()));
    try (ExecutorService executor = Executors.newFixedThreadPool(4)) {
      List<KeyMaterial> results = new ArrayList<>();
      for (Future<KeyMaterial> future :
          executor.invokeAll(Collections.nCopies(16, readOrCreateKey))) {
        results.add(future.get());
      }
      assertThat(results).containsOnly(keys.read().orElseThrow());
    }
    assertThat(generatedCount).hasValue(1);
    for (String file : List.of("cluster.pem", "token")) {
      assertThat(
              PosixFilePermissions.toString(
                  Files.getPosixFilePermissions(keys.path().resolve(file))))
          .isEqualTo("rw-------");
    }
  }

  @Test
  void readsConsistentKeyDuringReplacement() throws IOException {
    KeyDirectory keys = new KeyDirectory(directory);
    keys.write(KEY, List.of(KEY, KEY));
    Files.writeString(directory.resolve("token"), "of the key before\n");
    assertThat(keys.read()).contains(KEY);
    assertThat(keys.accepted()).containsExactly(KEY);
    keys.write(KEY);
    assertThat(directory.resolve("changing")).isEmptyDirectory();
    assertThat(Files.readString(directory.resolve("token"))).isEqualTo("a-token\n");
  }

  @Test
  void reportsCorruptKeyWithoutOverwriting() throws IOException {
    KeyDirectory keys = new KeyDirectory(directory);
    keys.write(KEY);
    Files.writeString(directory.resolve("cluster.pem"), "nothing");
    assertThatThrownBy(() -> keys.readOrMake(() -> KEY))
        .isInstanceOf(IOException.class)
        .hasMessage(
            "the cluster key in "
                + directory
                + " is unusable: the PEM file contains no private key");
    Files.delete(directory.resolve("cluster.pem"));
    assertThatThrownBy(() -> keys.readOrMake(() -> KEY))
        .isInstanceOf(IOException.class)
        .hasMessageContaining("is incomplete");
  }

  @Test
  void runNoteDetectsWhetherNodeIsAlive() {
    RunNote note = RunNote.ofThisProcess("alpha", "http://127.0.0.1:1", null);
    long startedAtMillis = note.startedAtMillis();
    assertThat(note.alive()).isTrue();
    assertThat(new RunNote("beta", note.pid(), startedAtMillis - 5_000, note.bootId(), "u").alive())
        .isFalse();
    assertThat(new RunNote("gamma", note.pid(), startedAtMillis, "another boot", "u").alive())
        .isFalse();
  }
}
