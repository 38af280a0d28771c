package dev.mosey.node.keeper;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;

/** A root shell in the emulated machine of {@code vm.sh}. All boots use the same disk. */
final class VirtualMachine implements AutoCloseable {
  private static final String SCRIPT = "src/test/resources/vm/vm.sh";
  private static final Path DIRECTORY = Path.of("target/vm");
  private static final String END_MARKER = "-- exit status ";

  private final Process qemu;

  /** Boots with a CPU model, given as for QEMU's {@code -cpu}. */
  VirtualMachine(String cpu) throws IOException {
    String jdk = System.getProperty("java.home");
    qemu =
        new ProcessBuilder("timeout", "20m", SCRIPT, "boot", DIRECTORY.toString(), cpu, jdk)
            .start();
  }

  /** Creates an empty disk, and shares the native programs and the code of these classes. */
  static void create(Class<?>... classes) throws IOException {
    Path share = DIRECTORY.resolve("share");
    runOnHost(SCRIPT, "create", DIRECTORY.toString());
    runOnHost("cp", "-r", "target/native/.", share.toString());
    runOnHost("rm", "-rf", share + "/java");
    Files.createDirectory(share.resolve("java"));
    for (Class<?> type : classes) {
      String code = type.getProtectionDomain().getCodeSource().getLocation().getPath();
      runOnHost("cp", "-r", code.endsWith("/") ? code + "." : code, share + "/java");
    }
    runOnHost("chmod", "-R", "a+rX", share.toString());
  }

  private static void runOnHost(String... command) throws IOException {
    Process process = new ProcessBuilder(command).redirectErrorStream(true).start();
    String output = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
    assertThat(process.onExit().join().exitValue()).as("%s", output).isZero();
  }

  /** Runs a script that must succeed, and returns its output. */
  String run(String script) throws IOException {
    qemu.outputWriter()
        .append("(set -e; " + script + "\n) </dev/null; printf '\\n" + END_MARKER + "%s\\n' $?\n")
        .flush();
    StringBuilder output = new StringBuilder();
    while (true) {
      String line = qemu.inputReader().readLine();
      assertThat(line)
          .as("the machine stopped; see the logs in %s%n%s", DIRECTORY, output)
          .isNotNull();
      if (line.startsWith(END_MARKER)) {
        assertThat(line).as("%s%n%s", script, output).isEqualTo(END_MARKER + 0);
        return output.toString().strip();
      }
      output.append(line).append('\n');
    }
  }

  @Override
  public void close() throws IOException {
    try {
      run("sync");
    } finally {
      qemu.destroy();
      qemu.onExit().join();
    }
  }
}
