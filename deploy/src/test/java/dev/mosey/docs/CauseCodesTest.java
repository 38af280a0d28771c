package dev.mosey.docs;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.protocol.job.Cause;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** The manual lists every cause code. */
class CauseCodesTest {

  @Test
  void httpApiPageListsExactlyAllCauseCodes() throws IOException {
    String page = Files.readString(Path.of("../docs/reference/http-api.md"));
    String table = page.substring(page.indexOf("| why | codes |"), page.indexOf("## Events"));
    Set<String> documentedCodes =
        Pattern.compile("`([a-z_]+)`")
            .matcher(table)
            .results()
            .map(match -> match.group(1))
            .filter(word -> !word.equals("cause"))
            .collect(Collectors.toSet());
    assertThat(documentedCodes)
        .containsExactlyInAnyOrderElementsOf(Stream.of(Cause.values()).map(Cause::word).toList());
  }
}
