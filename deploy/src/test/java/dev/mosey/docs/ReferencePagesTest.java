package dev.mosey.docs;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import org.junit.jupiter.api.Test;

/** Checks that docs/reference is current. {@code -Dmosey.wording.write=true} regenerates it. */
class ReferencePagesTest {
  private static final Path ROOT = Path.of(System.getProperty("mosey.root"));

  @Test
  void committedPagesMatchTheSource() throws IOException {
    Path directory = ROOT.resolve("docs/reference");
    Map<String, String> pages =
        ReferencePages.render(
            Files.readString(ROOT.resolve("node/config/src/main/resources/reference.conf")));
    for (Map.Entry<String, String> page : pages.entrySet()) {
      Path file = directory.resolve(page.getKey());
      if (Boolean.getBoolean("mosey.wording.write")) {
        Files.writeString(file, page.getValue());
      }
      assertThat(file).as("regenerate with -Dmosey.wording.write=true").hasContent(page.getValue());
    }
    assertThat(directory.resolve("commands").toFile().list())
        .allMatch(name -> pages.containsKey("commands/" + name));
  }

  @Test
  void settingsStayUnderTheirOwnHeadingAndDescriptionsAreEscaped() {
    String settings =
        """
        mosd {
          # A group.
          group {
            # Matches *.txt in
            # <MY_DIR>.
            size = 1
          }
          # Chosen names.
          names {}
        }
        include "internal-reference.conf"
        """;
    assertThat(
            ReferencePages.render(settings)
                .get("settings.md")
                .lines()
                .filter(line -> !line.isEmpty()))
        .endsWith(
            "## mosd",
            "- `mosd.names = {}`",
            "  Chosen names.",
            "## mosd.group",
            "A group.",
            "- `mosd.group.size = 1`",
            "  Matches \\*.txt in \\<MY_DIR>.");
  }
}
