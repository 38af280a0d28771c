package dev.mosey.node.admission;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.protocol.api.SubmitRequest;
import dev.mosey.protocol.json.Json;
import java.nio.charset.StandardCharsets;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class InputChecksumTest {
  private static String checksumOf(String fields) {
    SubmitRequest request =
        Json.parse(
            ("{\"command\":[\"run\"],\"cwd\":\"/\"," + fields.replace('\'', '"') + "}")
                .getBytes(StandardCharsets.UTF_8),
            SubmitRequest.class);
    return InputChecksum.of(request, /* entries= */ null);
  }

  @Test
  void dependsOnVariablesAndFiles() {
    String blob = "{'sha256':'" + "%s".repeat(64) + "','bytes':1}";
    assertThat(
            Stream.of(
                    "'env':{'PART':'1'}",
                    "'env':{'PART':'2'}",
                    "'stdin':" + blob.replace("%s", "a"),
                    "'stdin':" + blob.replace("%s", "b"),
                    "'script':" + blob.replace("%s", "a"))
                .map(InputChecksumTest::checksumOf))
        .doesNotHaveDuplicates();
  }

  @Test
  void ignoresTheVariablesOfTheShellAndTheLogin() {
    assertThat(checksumOf("'env':{'OLDPWD':'/a','SSH_TTY':'1','PART':'1'}"))
        .isEqualTo(checksumOf("'env':{'PART':'1','OLDPWD':'/b'}"));
  }
}
