package dev.mosey.node.keeper;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

class ProcessTableTest {
  /** Unmaps its environment, as a slot's copy of a spread process does, and waits for input. */
  private static final String WITHOUT_ENVIRONMENT =
      """
      #include <stdint.h>
      #include <sys/mman.h>
      #include <unistd.h>
      int main(int count, char **arguments, char **environment) {
        uintptr_t page = sysconf(_SC_PAGESIZE);
        if (munmap((void *)((uintptr_t)environment[0] / page * page), page)) return 1;
        return write(1, "+", 1) != 1 || read(0, &count, 1) < 0;
      }
      """;

  @Test
  @Timeout(90) // Waiting for the end of an execve would take 250 s in total.
  void doesNotWaitForEnvironmentThatIsUnmapped(@TempDir Path directory) throws Exception {
    String program = compile(directory);
    // The long argument keeps the stack out of the environment's first page.
    ProcessBuilder builder = new ProcessBuilder(program, "x".repeat(70_000));
    builder.environment().put("NAME", "value");
    Process process = builder.start();
    try {
      assertThat(process.getInputStream().read()).isEqualTo('+');
      assertThat(Files.readAllBytes(Path.of("/proc/" + process.pid() + "/environ"))).isEmpty();

      for (int i = 0; i < 500; i++) {
        assertThat(ProcessTable.environmentContains(process.pid(), "NAME=value")).isFalse();
      }
    } finally {
      process.destroyForcibly();
    }
  }

  private static String compile(Path directory) throws IOException, InterruptedException {
    Path source = Files.writeString(directory.resolve("program.c"), WITHOUT_ENVIRONMENT);
    String program = directory.resolve("program").toString();
    Process compiler = new ProcessBuilder("gcc", "-o", program, source.toString()).start();
    assertThat(compiler.waitFor()).isZero();
    return program;
  }
}
