package dev.mosey.node.files.daemon;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.node.files.copy.CopyHelper;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class HelperProgramsTest {
  /** The first option causes a logged warning, and the second output that is not logged. */
  @ParameterizedTest
  @ValueSource(strings = {"-XX:NewSize=64m", "-XX:+PrintCommandLineFlags"})
  void jvmWritesNothingIntoTheMessagesOfHelperWithoutCache(String option)
      throws IOException, InterruptedException {
    List<String> command = new ArrayList<>(HelperPrograms.javaCommand(CopyHelper.class));
    command.add(command.size() - 1, option);
    Process helper =
        HelperPrograms.prepare(/* account= */ null, Path.of("/"), command)
            .redirectError(ProcessBuilder.Redirect.DISCARD)
            .start();
    helper.getOutputStream().close();
    assertThat(helper.getInputStream().readAllBytes()).asString().isEmpty();
    assertThat(helper.waitFor()).isZero();
  }
}
