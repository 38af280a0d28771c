package dev.mosey.tools;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class CallerTest {
  @TempDir Path folder;
  private Path link;

  @BeforeEach
  void layOut() throws IOException {
    Files.createDirectories(folder.resolve("disk/ann/data"));
    Files.createDirectories(folder.resolve("home"));
    Files.writeString(folder.resolve("disk/notes"), "beside the disk's folder");
    link = Files.createSymbolicLink(folder.resolve("home/ann"), folder.resolve("disk/ann"));
  }

  private Caller at(Path directory) {
    return new Caller(
        Map.of("HOME", "/"), directory, null, null, null, Caller.Terminal.NONE, Signals.NONE);
  }

  @Test
  void aFileIsTheOneThatTheKernelFindsUnderItsName() {
    assertThat(at(link).file("./data/x")).isEqualTo(link.resolve("data/x"));
    assertThat(at(link).file("data/../x")).isEqualTo(link.resolve("x"));
    assertThat(at(link).file("../notes")).exists();
    assertThat(at(link).file("../new/../x")).isEqualTo(link.resolve("../new/../x").normalize());
    assertThat(at(Path.of("/")).file("..")).isEqualTo(Path.of("/"));
  }

  @Test
  void aFolderIsTheOneToWhichCdWouldGo() {
    assertThat(at(link).folder("..")).isEqualTo(folder.resolve("home"));
    assertThat(at(link).folder("data")).isEqualTo(link.resolve("data"));
  }

  @Test
  void aDirectoryIsCalledAsTheShellCallsItWhereThatIsTrue() throws Exception {
    Path physical = folder.resolve("disk/ann");
    Process there = new ProcessBuilder("cat").directory(physical.toFile()).start();
    for (String wrong : List.of("", "disk", folder + "/home", folder + "/home/../home/ann")) {
      assertThat(CallerEnvironment.directory(there.pid(), physical, Map.of("PWD", wrong)))
          .isEqualTo(physical);
    }
    assertThat(CallerEnvironment.directory(there.pid(), physical, Map.of("PWD", link.toString())))
        .isEqualTo(link);
    there.destroy();
  }

  @Test
  void whoHasNoHomeIsToldWhatToSet() {
    String before = System.setProperty("user.home", "?");
    try {
      Typist.Seen seen = new Typist(folder).without("HOME").without("MOSEY_TOKEN").types("mosq");
      assertThat(seen.err())
          .isEqualTo(
              """
              mosq: cannot determine your home directory
              hint: set HOME, or XDG_STATE_HOME and XDG_CONFIG_HOME
              """);
    } finally {
      System.setProperty("user.home", before);
    }
  }

  @Test
  void aVariableThatNamesNoFileIsSaidInOneLine() {
    Typist.Seen seen =
        new Typist(folder).without("MOSEY_TOKEN").with("HOME", "/caf\udce9").types("mosq");
    assertThat(seen.status()).isEqualTo(2);
    assertThat(seen.err()).contains("invalid file name '", "'\nhint: ");
  }
}
