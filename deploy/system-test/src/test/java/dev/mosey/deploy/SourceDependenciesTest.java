package dev.mosey.deploy;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class SourceDependenciesTest {
  @TempDir Path directory;

  @Test
  void findsEveryWayToNameConstantButNoCommentOrString() throws IOException {
    String source =
        """
        package dev.mosey.low;

        import static dev.mosey.statically.Limits.SIZE_MAX;

        import dev.mosey.imported.Defaults;
        import dev.mosey.wildcard.*;
        import java.util.List;

        /** See {@link dev.mosey.documented.Other}. */
        class User {
          @SuppressWarnings(dev.mosey.annotation.Names.ALL)
          String name = "dev.mosey.quoted.Main" + dev.mosey.named.in.full.Outer.Inner.NAME.trim();

          int own = dev.mosey.low.Neighbor.COUNT;
        }
        """;
    Path file = Files.writeString(directory.resolve("User.java"), source);

    assertThat(SourceDependencies.find(List.of(file)))
        .allMatch(use -> use.origin().equals("dev.mosey.low"))
        .map(SourceDependencies.Use::target)
        .containsExactly(
            "dev.mosey.statically",
            "dev.mosey.imported",
            "dev.mosey.wildcard",
            "dev.mosey.annotation",
            "dev.mosey.named.in.full");
  }
}
