package dev.mosey.node.gateway;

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

  private static List<String> names(
      MatchingFiles files, Set<MatchingFiles.Named> known, Instant now) throws IOException {
    return FinishedFiles.of(files, known, now).stream().map(MatchingFiles.Named::name).toList();
  }

  @Test
  void whatIsOpenForWritingOrWasJustChangedIsNotFinished() throws IOException {
    MatchingFiles files = new MatchingFiles(Users.ONE, null, directory, List.of("plots"));
    Instant begun = Instant.now();
    Files.createDirectory(directory.resolve("plots"));
    Files.writeString(directory.resolve("plots/a"), "1");
    Files.writeString(directory.resolve("other"), "2");
    Instant later = Instant.now().plusSeconds(60);
    try (OutputStream out = Files.newOutputStream(directory.resolve("plots/b"))) {
      out.write(3);
      assertThat(names(files, Set.of(), later)).containsExactly("plots/a");
    }
    assertThat(names(files, Set.of(), later)).containsExactlyInAnyOrder("plots/a", "plots/b");
    assertThat(names(files, Set.of(), begun)).isEmpty();
    Set<MatchingFiles.Named> known = FinishedFiles.of(files, Set.of(), later);
    assertThat(names(files, known, later)).isEmpty();
    Files.writeString(directory.resolve("plots/a"), "changed");
    assertThat(names(files, known, later)).containsExactly("plots/a");
  }
}
