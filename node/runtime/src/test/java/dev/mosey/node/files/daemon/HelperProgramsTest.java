package dev.mosey.node.files.daemon;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.node.files.copy.CopyHelper;
import java.io.IOException;
import java.util.List;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class HelperProgramsTest {
  /** The first option causes a logged warning, and the second output that is not logged. */
  @ParameterizedTest
  @ValueSource(strings = {"-XX:NewSize=64m", "-XX:+PrintCommandLineFlags"})
  void jvmWritesNothingIntoTheMessagesOfHelperWithoutCache(String option)
      throws IOException, InterruptedException {
    List<String> command = HelperPrograms.javaCommand(CopyHelper.class, List.of(option));
    Process helper = HelperPrograms.launcher(/* account= */ null, command).start();
    helper.getOutputStream().close();
    assertThat(helper.getInputStream().readAllBytes()).asString().isEmpty();
    assertThat(helper.waitFor()).isZero();
  }
}
