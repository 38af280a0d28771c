package dev.mosey.tools.server;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.mosey.protocol.attach.AttachFrame;
import dev.mosey.tools.CliRunner.CliResult;
import dev.mosey.tools.FakeNode;
import dev.mosey.tools.caller.CallerEnvironment;
import dev.mosey.tools.caller.Signals;
import dev.mosey.tools.json.JsonText;
import dev.mosey.tools.json.JsonValue;
import java.io.ByteArrayOutputStream;
import java.io.DataInputStream;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.net.StandardProtocolFamily;
import java.net.UnixDomainSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.Channels;
import java.nio.channels.ServerSocketChannel;
import java.nio.channels.SocketChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.locks.LockSupport;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests the compiled native front end, with stub launchers that only print their arguments. */
class FrontTest {
  private static final Path FRONT =
      Path.of(System.getProperty("mosey.root", ".."), "tools/target/native/sanitized-front");

  private static final char CTRL_D = 4;

  @TempDir Path directory;
  private final FakeNode node = new FakeNode();
  private Path home;
  private Path config;
  private ToolServer server;

  @BeforeEach
  void install() throws IOException {
    assumeTrue(Files.isExecutable(FRONT), "the native front is not built");
    home = directory.resolve("home");
    config = directory.resolve("config");
    Files.createDirectories(home.resolve("lib"));
    Files.createDirectories(home.resolve("bin"));
    Files.createDirectories(
        config.resolve("mosey"),
        PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rwx------")));
    Files.copy(FRONT, home.resolve("bin/mosey-front"));
    for (String tool : List.of("mosq", "mosixd", "mosrun")) {
      Files.createSymbolicLink(home.resolve("bin").resolve(tool), Path.of("mosey-front"));
      writeScript(tool, "echo \"java $(basename $0) $*\"; exit 7\n");
    }
    writeScript("tool-server", "echo $1 > %1$s/new; mv %1$s/new %1$s/path\n".formatted(directory));
  }

  private void writeScript(String name, String body) throws IOException {
    Path file = home.resolve("libexec").resolve(name);
    Files.createDirectories(file.getParent());
    Files.writeString(file, "#!/bin/sh\n" + body);
    Files.setPosixFilePermissions(file, PosixFilePermissions.fromString("rwxr-xr-x"));
  }

  @AfterEach
  void stop() throws IOException {
    node.close();
    if (server != null) {
      server.close();
    }
  }

  private Process start(String input, String... arguments) throws IOException {
    List<String> command = new ArrayList<>(List.of(home.resolve("bin/" + arguments[0]).toString()));
    command.addAll(Arrays.asList(arguments).subList(1, arguments.length));
    ProcessBuilder builder = new ProcessBuilder(command).directory(directory.toFile());
    builder.environment().keySet().removeAll(List.of("XDG_RUNTIME_DIR", "MOSEY_FORMAT"));
    builder.environment().put("XDG_CONFIG_HOME", config.toString());
    builder.environment().put("MOSEY_NODE", node.url());
    builder.environment().put("MOSEY_TOKEN", "secret");
    Process process = builder.start();
    process.getOutputStream().write(input.getBytes(UTF_8));
    process.getOutputStream().close();
    return process;
  }

  private CliResult run(String input, String... arguments) throws Exception {
    Process process = start(input, arguments);
    String out = new String(process.getInputStream().readAllBytes(), UTF_8);
    String err = new String(process.getErrorStream().readAllBytes(), UTF_8);
    return new CliResult(process.waitFor(), out, err);
  }

  /**
   * Returns the server's socket path, which the front end passes to the stub server launcher on the
   * second invocation.
   */
  private Path socketPath() throws Exception {
    run("", "mosq", "list");
    run("", "mosq", "list");
    while (!Files.exists(directory.resolve("path"))) {
      LockSupport.parkNanos(1_000_000);
    }
    return Path.of(Files.readString(directory.resolve("path")).strip());
  }

  private void startServer() throws Exception {
    server = new ToolServer(socketPath());
    Thread.ofPlatform().daemon().start(server::serve);
  }

  @Test
  void usesLauncherWithoutServer() throws Exception {
    assertThat(run("", "mosq", "list", "-o", "wide"))
        .isEqualTo(new CliResult(7, "java mosq list -o wide\n", ""));
    assertThat(directory.resolve("path")).as("one call needs no server").doesNotExist();
    assertThat(run("", "mosixd", "status").out()).isEqualTo("java mosixd status\n");
  }

  /** Otherwise the server would hold a caller's file lock until the server exits. */
  @Test
  void serverDoesNotInheritCallerDescriptors() throws Exception {
    writeScript("tool-server", "cd %s; ls -l /proc/$$/fd >fds; mv fds path\n".formatted(directory));
    writeScript("holding", "exec 7>%s/held; exec %s/bin/mosq list\n".formatted(directory, home));
    run("", "../libexec/holding");
    run("", "../libexec/holding");
    while (!Files.exists(directory.resolve("path"))) {
      LockSupport.parkNanos(1_000_000);
    }
    assertThat(directory.resolve("path")).content().contains(".lock").doesNotContain("held");
  }

  @Test
  void serverUsesCallerStreamsDirectoryAndEnvironment() throws Exception {
    startServer();
    node.on("POST /jobs", 201, "{\"id\":\"alpha.1\"}");
    assertThat(run("one\ntwo\n", "mosq", "submit", "--each-line", "-", "--", "echo", "{}"))
        .isEqualTo(new CliResult(0, "alpha.1\n", ""));
    assertThat(node.requests().getFirst().body())
        .contains("\"entries\":[\"one\",\"two\"]")
        .contains("\"cwd\":\"" + directory + "\"")
        .contains("\"XDG_CONFIG_HOME\":\"" + config + "\"");
    assertThat(run("", "mosq", "lsit"))
        .isEqualTo(
            new CliResult(
                2, "", "mosq: unknown subcommand 'lsit'\nhint: did you mean mosq list?\n"));
    node.on(
        "GET /jobs/alpha.3/wait?timeout=30",
        "{\"id\":\"alpha.3\",\"state\":\"failed\",\"exit\":{\"code\":9}}");
    assertThat(run("", "mosq", "wait", "alpha.3").status()).isEqualTo(9);
  }

  @Test
  void capturesSameEnvironmentWithAndWithoutServer() throws Exception {
    writeScript("mosq", "cat /proc/self/fd/$MOSEY_CALLER\n");
    writeScript(
        "calling",
        "ulimit -S -c 0; ulimit -S -s 1234; ulimit -S -n 77; umask 027; export home=mine; LC_ALL=C"
            + " _JAVA_OPTIONS=-Xmx3g LATIN=$(printf 'caf\\351') exec env MOSEY_UMASK=other"
            + " 'BASH_FUNC_f%%=() { :; }' "
            + home
            + "/bin/mosq submit -- true\n");
    Map<String, String> launcherEnvironment =
        CallerEnvironment.decodeHex(run("", "../libexec/calling").out());
    assertThat(launcherEnvironment)
        .containsEntry("LATIN", "caf\udce9")
        .containsEntry("BASH_FUNC_f%%", "() { :; }")
        .containsEntry("_JAVA_OPTIONS", "-Xmx3g")
        .containsEntry("home", "mine")
        .containsEntry("LC_ALL", "C")
        .containsEntry("MOSEY_UMASK", "0027")
        .doesNotContainKey("MOSEY_CALLER");
    assertThat(launcherEnvironment.get("MOSEY_LIMITS")).contains("stack=1263616 core=0 nofile=77");
    startServer();
    node.on("POST /jobs", 201, "{\"id\":\"alpha.1\"}");
    assertThat(run("", "../libexec/calling").out()).isEqualTo("alpha.1\n");
    Map<String, String> serverEnvironment = new HashMap<>();
    JsonValue env = JsonText.parse(node.requests().getFirst().body()).get("env");
    ((JsonValue.Members) env)
        .entries()
        .forEach((name, value) -> serverEnvironment.put(name, env.text(name)));
    launcherEnvironment.keySet().removeAll(List.of("MOSEY_TOKEN", "_"));
    assertThat(serverEnvironment).isEqualTo(launcherEnvironment);
  }

  @Test
  void forwardsLargeOutputCompletely() throws Exception {
    startServer();
    String text = "0123456789".repeat(300_000) + "\n";
    String prefix = "GET /jobs/alpha.1.1/output?stream=stderr&offset=";
    node.on(prefix + "0", 200, Map.of("Mosey-Offset", "0"), text);
    node.on(prefix + text.length(), 200, Map.of(), "");
    assertThat(run("", "mosq", "logs", "alpha.1.1", "--stderr").out()).isEqualTo(text);
  }

  @Test
  void onlyOwnerCanConnect() throws Exception {
    Path path = socketPath();
    server = new ToolServer(path);
    assertThat(PosixFilePermissions.toString(Files.getPosixFilePermissions(path)))
        .isEqualTo("rw-------");
    Files.setPosixFilePermissions(
        config.resolve("mosey"), PosixFilePermissions.fromString("rwxrwxrwx"));
    assertThat(run("", "mosq", "list").out()).isEqualTo("java mosq list\n");
  }

  @Test
  void someToolsAndOptionsAreNotForwarded() throws Exception {
    startServer();
    assertThat(run("", "mosixd", "status").out()).isEqualTo("java mosixd status\n");
    assertThat(run("", "mosq", "logs", "alpha.1", "--to", "d").out())
        .isEqualTo("java mosq logs alpha.1 --to d\n");
  }

  /** In the server, these paths would refer to the server's own descriptors. */
  @ParameterizedTest
  @ValueSource(strings = {"/dev/stdin", "/dev/fd/63", "--in=/dev/fd/63", "/proc/self/fd/0"})
  void doesNotForwardCommandWithProcessLocalPath(String argument) throws Exception {
    startServer();
    assertThat(run("", "mosq", "submit", "--stdin", argument, "cat").out())
        .isEqualTo("java mosq submit --stdin " + argument + " cat\n");
  }

  @Test
  void usesLauncherForInvalidUtf8Argument() throws Exception {
    startServer();
    writeScript("typing", "exec %s/bin/mosrun \"$(printf 'a\\351')\"\n".formatted(home));
    assertThat(run("", "../libexec/typing").out()).startsWith("java mosrun a");
  }

  @ParameterizedTest
  @CsvSource({"mosq, 1", "mosrun, 125"})
  void reportsDeletedWorkingDirectory(String tool, int status) throws Exception {
    writeScript(
        "leaving",
        "mkdir gone; cd gone; rmdir ../gone; exec %s/bin/%s true\n".formatted(home, tool));
    String message =
        ": the current directory no longer exists\nhint: change to an existing directory\n";
    assertThat(run("", "../libexec/leaving")).isEqualTo(new CliResult(status, "", tool + message));
  }

  /** Starts a server that sends one frame and disconnects. */
  private void serveOnce(byte[] frame) throws Exception {
    Path path = socketPath();
    ServerSocketChannel listener = ServerSocketChannel.open(StandardProtocolFamily.UNIX);
    listener.bind(UnixDomainSocketAddress.of(path));
    Thread.ofVirtual()
        .start(() -> {
          try (listener;
              SocketChannel front = listener.accept()) {
            front.read(ByteBuffer.allocate(1 << 20));
            front.write(ByteBuffer.wrap(frame));
          } catch (IOException e) {
            throw new java.io.UncheckedIOException(e);
          }
        });
  }

  @Test
  void fallsBackWhenServerDisconnectsBeforeAccepting() throws Exception {
    serveOnce(new byte[0]);
    assertThat(run("", "mosq", "list").out()).isEqualTo("java mosq list\n");
  }

  @Test
  void fallsBackWhenServerDeclines() throws Exception {
    serveOnce(new byte[] {'f', 0, 0, 0, 0});
    assertThat(run("", "mosq", "list").out()).isEqualTo("java mosq list\n");
  }

  @Test
  void doesNotRepeatCommandAcceptedByServer() throws Exception {
    serveOnce(new byte[] {'a', 0, 0, 0, 0});
    CliResult result = run("", "mosq", "submit", "true");
    assertThat(result.status()).isEqualTo(1);
    assertThat(result.out()).isEmpty();
    assertThat(result.err())
        .startsWith(
            "mosq: lost the connection to the background tool server; the command may or may not");
  }

  @Test
  void abortsCommandWhenFrontEndIsKilled() throws Exception {
    startServer();
    try (ServerSocket unresponsiveNode = new ServerSocket(0, 5, InetAddress.getLoopbackAddress())) {
      Process front =
          start(
              "", "mosq", "--node", "http://127.0.0.1:" + unresponsiveNode.getLocalPort(), "list");
      try (Socket connection = unresponsiveNode.accept()) {
        connection.getInputStream().read();
        front.destroyForcibly();
        connection.getInputStream().readAllBytes();
      }
    }
    while (server.activeCount() > 0) {
      LockSupport.parkNanos(1_000_000);
    }
  }

  /** A fake tool server through which a test exchanges frames with the front end. */
  private final class ScriptedServer implements AutoCloseable {
    private final ServerSocketChannel listener;
    private SocketChannel front;
    private DataInputStream in;

    ScriptedServer() throws Exception {
      Path path = socketPath();
      listener = ServerSocketChannel.open(StandardProtocolFamily.UNIX);
      listener.bind(UnixDomainSocketAddress.of(path));
    }

    /** Accepts the connection, then reads and acknowledges the request. */
    void acceptRequest() throws IOException {
      front = listener.accept();
      in = new DataInputStream(Channels.newInputStream(front));
      in.readFully(new byte[in.readInt()]);
      sendFrame('a', "");
    }

    void sendFrame(char type, String text) throws IOException {
      byte[] bytes = text.getBytes(ISO_8859_1);
      ByteBuffer frame = ByteBuffer.allocate(5 + bytes.length);
      frame.put((byte) type).putInt(bytes.length).put(bytes).flip();
      while (frame.hasRemaining()) {
        front.write(frame);
      }
    }

    /** Reads the number of the next forwarded signal. */
    int readSignal() throws IOException {
      int header = in.readInt();
      assertThat(header).isNegative();
      return header & 0x7f;
    }

    String readInput() throws IOException {
      byte[] bytes = new byte[in.readInt()];
      in.readFully(bytes);
      return new String(bytes, UTF_8);
    }

    @Override
    public void close() throws IOException {
      listener.close();
      if (front != null) {
        front.close();
      }
    }
  }

  private Process startAttached() throws IOException {
    return startAttached(home + "/bin/mosrun", "cat");
  }

  private Process startAttached(String... command) throws IOException {
    // Reset signal dispositions: the front end would inherit the signals that a background build
    // ignores. The env of older uutils cannot do this.
    String reset = "$SIG{$_} = 'DEFAULT' for keys %SIG; exec { $ARGV[0] } @ARGV";
    ProcessBuilder builder = new ProcessBuilder("perl", "-e", reset);
    builder.command().addAll(List.of(command));
    builder.environment().remove("XDG_RUNTIME_DIR");
    builder.environment().put("XDG_CONFIG_HOME", config.toString());
    return builder.start();
  }

  private static void kill(String signal, Process process) throws Exception {
    assertThat(new ProcessBuilder("kill", "-" + signal, "" + process.pid()).start().waitFor())
        .isZero();
  }

  private static String read(Process process, int bytes) throws IOException {
    return new String(process.getInputStream().readNBytes(bytes), UTF_8);
  }

  /** True if the process is blocked on a pipe. Some kernels always report a wait channel of 0. */
  private static boolean isBlockedOnPipe(Process process) throws IOException {
    Path procDirectory = Path.of("/proc/" + process.pid());
    String waitChannel = Files.readString(procDirectory.resolve("wchan"));
    return Files.readString(procDirectory.resolve("stat")).contains(") S ")
        && (waitChannel.contains("pipe") || waitChannel.equals("0"));
  }

  @Test
  void forwardsSignalsWithoutExiting() throws Exception {
    try (ScriptedServer fakeServer = new ScriptedServer()) {
      Process front = startAttached();
      fakeServer.acceptRequest();
      fakeServer.sendFrame('o', "ready");
      assertThat(read(front, 5)).isEqualTo("ready");
      kill("INT", front);
      assertThat(fakeServer.readSignal()).isEqualTo(Signals.INT);
      kill("TERM", front);
      assertThat(fakeServer.readSignal()).isEqualTo(Signals.TERM);
      fakeServer.sendFrame('x', "\u008f");
      assertThat(front.waitFor()).isEqualTo(128 + Signals.TERM);
    }
  }

  @Test
  void forwardsSignalWhileOutputIsBlocked() throws Exception {
    try (ScriptedServer fakeServer = new ScriptedServer()) {
      Process front = startAttached();
      fakeServer.acceptRequest();
      fakeServer.sendFrame('o', "ready");
      assertThat(read(front, 5)).isEqualTo("ready");
      fakeServer.sendFrame('o', "y".repeat(600_000)); // Exceeds the pipe's capacity.
      while (!isBlockedOnPipe(front)) {
        LockSupport.parkNanos(1_000_000);
      }
      kill("TERM", front);
      assertThat(fakeServer.readSignal()).isEqualTo(Signals.TERM);
      front.destroyForcibly();
    }
  }

  @Test
  void suspendsOnRequestAndForwardsSigcont() throws Exception {
    try (ScriptedServer fakeServer = new ScriptedServer()) {
      Process front = startAttached();
      fakeServer.acceptRequest();
      fakeServer.sendFrame('o', "ready");
      assertThat(read(front, 5)).isEqualTo("ready");
      kill("TSTP", front);
      assertThat(fakeServer.readSignal()).isEqualTo(Signals.TSTP);
      fakeServer.sendFrame('s', "");
      Path stat = Path.of("/proc/" + front.pid() + "/stat");
      while (!Files.readString(stat).contains(") T ")) {
        LockSupport.parkNanos(1_000_000);
      }
      kill("CONT", front);
      assertThat(fakeServer.readSignal()).isEqualTo(Signals.CONT);
      fakeServer.sendFrame('x', "\u0000");
      assertThat(front.waitFor()).isZero();
    }
  }

  /** Without a job-control shell, the front end resumes immediately after suspending. */
  @Test
  void forwardsRawInputImmediatelyAfterResume() throws Exception {
    assumeTrue(
        Files.isExecutable(Path.of("/usr/bin/script")),
        "script(1) is required to create a terminal");
    try (ScriptedServer fakeServer = new ScriptedServer()) {
      Process terminal = startAttached("script", "-qec", home + "/bin/mosrun cat", "/dev/null");
      fakeServer.acceptRequest();
      fakeServer.sendFrame('l', "");
      fakeServer.sendFrame('r', "");
      fakeServer.sendFrame('z', "");
      while (fakeServer.readSignal() != Signals.CONT) {
        // Skip any window size signals.
      }
      terminal.getOutputStream().write(CTRL_D);
      terminal.getOutputStream().flush();
      assertThat(fakeServer.readInput()).isEqualTo(Character.toString(CTRL_D));
      fakeServer.sendFrame('x', "\u0000");
      assertThat(terminal.waitFor()).isZero();
    }
  }

  @Test
  void printsOutputWhileWaitingForInput() throws Exception {
    try (ScriptedServer fakeServer = new ScriptedServer()) {
      Process front = startAttached();
      fakeServer.acceptRequest();
      fakeServer.sendFrame('r', "");
      fakeServer.sendFrame('o', "your name? ");
      assertThat(read(front, 11)).isEqualTo("your name? ");
      front.getOutputStream().write("Ann\n".getBytes(UTF_8));
      front.getOutputStream().flush();
      assertThat(fakeServer.readInput()).isEqualTo("Ann\n");
      fakeServer.sendFrame('r', "");
      front.getOutputStream().close();
      assertThat(fakeServer.readInput()).isEmpty();
      fakeServer.sendFrame('x', "\u0003");
      assertThat(front.waitFor()).isEqualTo(3);
    }
  }

  @Test
  void waitsWhileNonBlockingStdoutIsFull() throws Exception {
    String output = "x".repeat(1_000_000);
    try (ScriptedServer fakeServer = new ScriptedServer()) {
      Process front =
          startAttached(
              "sh",
              "-c",
              "dd oflag=nonblock count=0 status=none; exec \"$0\" cat",
              home + "/bin/mosrun");
      fakeServer.acceptRequest();
      fakeServer.sendFrame('o', output);
      fakeServer.sendFrame('x', "\u0000");
      assertThat(front.getInputStream().readAllBytes().length).isEqualTo(output.length());
      assertThat(front.waitFor()).isZero();
    }
  }

  @Test
  void reportsBrokenPipesToServer() throws Exception {
    try (ScriptedServer fakeServer = new ScriptedServer()) {
      Process front = startAttached();
      fakeServer.acceptRequest();
      front.getInputStream().close();
      fakeServer.sendFrame('o', "in vain");
      assertThat(fakeServer.readSignal()).isEqualTo(Signals.PIPE);
      front.getErrorStream().close();
      fakeServer.sendFrame('e', "in vain");
      assertThat(fakeServer.readSignal()).isEqualTo(Signals.STDERR_CLOSED);
      fakeServer.sendFrame('o', "once more");
      fakeServer.sendFrame('x', "\u0003");
      assertThat(front.waitFor()).isEqualTo(3);
    }
  }

  @Test
  void mosrunReturns125WhenServerIsLost() throws Exception {
    serveOnce(new byte[] {'a', 0, 0, 0, 0});
    assertThat(run("", "mosrun", "true").status()).isEqualTo(125);
  }

  @Test
  void serverReleasesCallersPipesWhenAttachedToolExits() throws Exception {
    startServer();
    ByteArrayOutputStream frames = new ByteArrayOutputStream();
    AttachFrame.of(AttachFrame.INPUT_AT, 0).writeTo(frames);
    new AttachFrame(AttachFrame.STDOUT, 0, "one\n".getBytes(UTF_8)).writeTo(frames);
    new AttachFrame(AttachFrame.EXIT, 0, "{\"code\":0}".getBytes(UTF_8)).writeTo(frames);
    node.on("POST /jobs", 201, "{\"id\":\"alpha.1\"}");
    node.streamOn("GET /jobs/alpha.1/attached?stdout=0&stderr=0", frames.toByteArray());
    writeScript(
        "pipeline",
        """
        mkfifo exited
        (cat exited; echo two) | (%s/bin/mosrun ./sim; : >exited; cat) | timeout 20 cat
        """
            .formatted(home));
    assertThat(run("", "../libexec/pipeline")).isEqualTo(new CliResult(0, "one\ntwo\n", ""));
  }

  @ParameterizedTest
  @ValueSource(strings = {"mosrun sort -S 1M", "mosrun -J x gcc -S", "mosq submit -- prog --token"})
  void programsOptionsDoNotStartJvm(String line) throws Exception {
    startServer();
    run("", line.split(" "));
    assertThat(node.requestLines()).contains("POST /jobs");
  }

  @Test
  void sharedServerDeclinesCommandFile() throws Exception {
    startServer();
    assertThat(run("", "mosrun", "-J", "x", "-S2", "a,b").out()).startsWith("java mosrun");
  }
}
