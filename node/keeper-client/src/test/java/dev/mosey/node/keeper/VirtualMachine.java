package dev.mosey.node.keeper;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.mosey.node.user.NativePrograms;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;

/** A root shell in the emulated machine of {@code vm.sh}. All boots use the same disk. */
final class VirtualMachine implements AutoCloseable {
  /** Runs the rest of a command as an ordinary user. */
  static final String AS_USER = "setpriv --reuid 1000 --regid 1000 --clear-groups ";

  /** The output of {@code registers.c} if its registers and stack are intact. */
  static final String INTACT_REGISTERS = "11 22 33 44 2.5 2 3.491";

  /** The last line of {@code live restore} after a job has succeeded. */
  static final String SUCCESS = "status 0, up";

  /** The resource lock of the tests that create the disk. */
  static final String DISK_LOCK = "emulated-disk";

  private static final String SCRIPT =
      System.getProperty("mosey.root") + "/node/keeper-client/src/test/resources/vm/vm.sh";
  private static final Path DIRECTORY = Path.of("target/vm");
  private static final String END_MARKER = "-- exit status ";
  private static final int SILENCE_MILLIS_MAX = 600_000;

  /** The kernels of Debian 12 and 13. */
  enum Kernel {
    LINUX_6_1("bookworm"),
    LINUX_6_12("trixie");

    private final String release;

    Kernel(String release) {
      this.release = release;
    }
  }

  private final Process emulator;
  private final Socket shell;
  private final BufferedReader output;

  private VirtualMachine(
      String program, Kernel kernel, String cpu, String options, Map<String, String> environment)
      throws IOException {
    try (ServerSocket server = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
      String port = Integer.toString(server.getLocalPort());
      ProcessBuilder builder =
          new ProcessBuilder(
              "timeout",
              "--signal=KILL",
              "30m",
              SCRIPT,
              program,
              DIRECTORY.toString(),
              port,
              kernel.release,
              cpu,
              options);
      builder.environment().putAll(environment);
      emulator = builder.start();
      emulator.onExit().thenRun(() -> stopListening(server));
      shell = server.accept();
    } catch (IOException e) {
      throw new IOException("the emulator did not start; see the logs in " + DIRECTORY, e);
    }
    shell.setSoTimeout(SILENCE_MILLIS_MAX);
    output =
        new BufferedReader(new InputStreamReader(shell.getInputStream(), StandardCharsets.UTF_8));
    // The serial port drops what arrives before it is set up.
    assertThat(output.readLine()).as("see the logs in %s", DIRECTORY).isEqualTo("booted");
  }

  private static void stopListening(ServerSocket server) {
    try {
      server.close();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /** Boots with a CPU model, given as for QEMU's {@code -cpu}, and options for the kernel. */
  static VirtualMachine inQemu(Kernel kernel, String cpu, String... options) throws IOException {
    return new VirtualMachine("qemu", kernel, cpu, String.join(" ", options), Map.of());
  }

  /** Boots with one of Bochs's CPU models, which takes about a minute. */
  static VirtualMachine inBochs(String cpu) throws IOException {
    return new VirtualMachine("bochs", Kernel.LINUX_6_12, cpu, "", Map.of());
  }

  /** Boots at one end, 0 or 1, of a network link that uses a UDP port and the next one. */
  static VirtualMachine onLink(int port, int end, String emulator, Kernel kernel, String cpu)
      throws IOException {
    return new VirtualMachine(
        emulator, kernel, cpu, "", Map.of("LINK_PORT", "" + port, "LINK_END", "" + end));
  }

  /**
   * Creates a new disk with the native programs. If classes are given, it also has their code and a
   * JDK.
   */
  static void create(Class<?>... classes) throws IOException {
    assumeTrue(
        Files.exists(Path.of("/usr/bin/qemu-system-x86_64")), "requires Debian's qemu-system-x86");
    Path share = DIRECTORY.resolve("share");
    runOnHost("rm", "-rf", share.toString());
    Files.createDirectories(share.resolve("java"));
    runOnHost("cp", "-r", NativePrograms.directory() + "/.", share.toString());
    for (Class<?> type : classes) {
      String code = type.getProtectionDomain().getCodeSource().getLocation().getPath();
      runOnHost("cp", "-r", code.endsWith("/") ? code + "." : code, share + "/java");
    }
    String jdk = classes.length == 0 ? "" : System.getProperty("java.home");
    runOnHost(SCRIPT, "create", DIRECTORY.toString(), jdk);
  }

  private static void runOnHost(String... command) throws IOException {
    Process process = new ProcessBuilder(command).redirectErrorStream(true).start();
    String output = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
    assertThat(process.onExit().join().exitValue()).as("%s", output).isZero();
  }

  /** Runs a script that must succeed, and returns its output. */
  String run(String script) throws IOException {
    String command =
        "(set -e; " + script + "\n) </dev/null; printf '\\n" + END_MARKER + "%s\\n' $?\n";
    shell.getOutputStream().write(command.getBytes(StandardCharsets.UTF_8));
    StringBuilder text = new StringBuilder();
    while (true) {
      String line = output.readLine();
      assertThat(line)
          .as("the machine stopped; see the logs in %s%n%s", DIRECTORY, text)
          .isNotNull();
      if (line.startsWith(END_MARKER)) {
        assertThat(line).as("%s%n%s", script, text).isEqualTo(END_MARKER + 0);
        return text.toString().strip();
      }
      text.append(line).append('\n');
    }
  }

  /** Runs a subcommand of {@code live.sh} as an ordinary user. */
  String live(String arguments) throws IOException {
    return run(AS_USER + "live " + arguments);
  }

  /** Starts programs as one job, which is saved once each of them waits. Returns the reply. */
  String save(String image, String... programs) throws IOException {
    return live(
        "save %s %d '%s & wait'".formatted(image, programs.length, String.join(" & ", programs)));
  }

  @Override
  public void close() throws IOException {
    try (shell) {
      run("sync");
    } finally {
      emulator.descendants().forEach(ProcessHandle::destroyForcibly); // Bochs ignores SIGTERM.
      emulator.onExit().join();
    }
  }
}
