package dev.mosey.node.user;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.testkit.Await;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

class LauncherTest {
  private static final Duration TIMEOUT = Duration.ofMinutes(2);

  private static Launcher shell(String script) {
    return Launcher.inheriting(List.of("sh", "-c", script));
  }

  @Test
  void returnsOutputThatExceedsPipeBuffer() throws IOException {
    Launcher.Result result = shell("head -c 300000 /dev/zero; echo end; exit 3").run(TIMEOUT);

    assertThat(result.exitCode()).isEqualTo(3);
    assertThat(result.text()).hasSize(300_004).endsWith("end\n");
  }

  @Test
  void discardsExcessOutputWithoutFailingProgram() throws IOException {
    Launcher.Result result = shell("head -c 5000000 /dev/zero").run(TIMEOUT);

    assertThat(result.exitCode()).isZero();
    assertThat(result.output().length).isEqualTo(4 << 20);
  }

  @Test
  void doesNotWaitForBackgroundProcessThatHoldsOutput() throws IOException {
    Launcher.Result result = shell("sleep 1000 & echo $!").run(TIMEOUT);

    ProcessHandle background =
        ProcessHandle.of(Long.parseLong(result.text().strip())).orElseThrow();
    assertThat(background.destroyForcibly()).isTrue();
    assertThat(result.hasTimedOut()).isFalse();
  }

  @Test
  void timeoutKillsDescendantsEvenIfTheyKeepWriting() throws IOException {
    Process process = shell("yes & wait").start();
    assertThat(process.getInputStream().read()).isEqualTo('y');

    Launcher.Result result = Launcher.await(process, Duration.ofMillis(100));

    assertThat(result.killed()).hasSize(2);
    Await.until(TIMEOUT, "the processes to exit", () -> !result.isStuck());
  }

  @Test
  void isolatedProgramSeesOnlyGivenVariables() throws IOException {
    Launcher env = Launcher.isolated(List.of("env")).with(Map.of("A", "1"));

    assertThat(env.run(TIMEOUT).text()).isEqualTo("A=1\n");
  }
}
