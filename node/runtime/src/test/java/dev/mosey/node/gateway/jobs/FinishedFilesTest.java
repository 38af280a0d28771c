package dev.mosey.node.gateway.jobs;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.node.user.Users;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class FinishedFilesTest {
  @TempDir Path directory;

  private static List<String> finishedNames(
      MatchingFiles files, Set<MatchingFiles.FileEntry> knownFiles, Instant now)
      throws IOException {
    return FinishedFiles.find(files, knownFiles, now).stream()
        .map(MatchingFiles.FileEntry::name)
        .toList();
  }

  @Test
  void excludesFilesOpenForWritingOrRecentlyModified() throws IOException {
    MatchingFiles files = new MatchingFiles(Users.SINGLE_USER, null, directory, List.of("plots"));
    Instant startTime = Instant.now();
    Files.createDirectory(directory.resolve("plots"));
    Files.writeString(directory.resolve("plots/a"), "1");
    Files.writeString(directory.resolve("other"), "2");
    Instant oneMinuteLater = Instant.now().plusSeconds(60);
    try (OutputStream out = Files.newOutputStream(directory.resolve("plots/b"))) {
      out.write(3);
      assertThat(finishedNames(files, Set.of(), oneMinuteLater)).containsExactly("plots/a");
    }
    assertThat(finishedNames(files, Set.of(), oneMinuteLater))
        .containsExactlyInAnyOrder("plots/a", "plots/b");
    assertThat(finishedNames(files, Set.of(), startTime)).isEmpty();
    Set<MatchingFiles.FileEntry> knownFiles = FinishedFiles.find(files, Set.of(), oneMinuteLater);
    assertThat(finishedNames(files, knownFiles, oneMinuteLater)).isEmpty();
    Files.writeString(directory.resolve("plots/a"), "changed");
    assertThat(finishedNames(files, knownFiles, oneMinuteLater)).containsExactly("plots/a");
  }
}
