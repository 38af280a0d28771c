package dev.mosey.tools.server;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.mosey.tools.CallerEnvironment;
import dev.mosey.tools.FakeNode;
import dev.mosey.tools.Signals;
import dev.mosey.tools.Typist.Seen;
import dev.mosey.tools.json.JsonText;
import dev.mosey.tools.json.JsonValue;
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
      script(tool, "echo \"java $(basename $0) $*\"; exit 7\n");
    }
    script("tool-server", "echo $1 > %1$s/new; mv %1$s/new %1$s/path\n".formatted(directory));
  }

  private void script(String name, String body) throws IOException {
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

  private Process start(String input, String... words) throws IOException {
    List<String> command = new ArrayList<>(List.of(home.resolve("bin/" + words[0]).toString()));
    command.addAll(Arrays.asList(words).subList(1, words.length));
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

  private Seen types(String input, String... words) throws Exception {
    Process process = start(input, words);
    String out = new String(process.getInputStream().readAllBytes(), UTF_8);
    String err = new String(process.getErrorStream().readAllBytes(), UTF_8);
    return new Seen(process.waitFor(), out, err);
  }

  /**
   * Returns the server's socket path, which the front end passes to the stub server launcher on the
   * second invocation.
   */
  private Path socket() throws Exception {
    types("", "mosq", "list");
    types("", "mosq", "list");
    while (!Files.exists(directory.resolve("path"))) {
      LockSupport.parkNanos(1_000_000);
    }
    return Path.of(Files.readString(directory.resolve("path")).strip());
  }

  private void serve() throws Exception {
    server = new ToolServer(socket());
    Thread.ofPlatform().daemon().start(server::serve);
  }

  @Test
  void withoutAServerTheLauncherRunsTheCommand() throws Exception {
    assertThat(types("", "mosq", "list", "-o", "wide"))
        .isEqualTo(new Seen(7, "java mosq list -o wide\n", ""));
    assertThat(directory.resolve("path")).as("one call needs no server").doesNotExist();
    assertThat(types("", "mosixd", "status").out()).isEqualTo("java mosixd status\n");
  }

  /** Otherwise the server would hold a caller's file lock until the server exits. */
  @Test
  void theServerHasNothingOpenThatItsFirstCallerHad() throws Exception {
    script("tool-server", "cd %s; ls -l /proc/$$/fd >fds; mv fds path\n".formatted(directory));
    script("holding", "exec 7>%s/held; exec %s/bin/mosq list\n".formatted(directory, home));
    types("", "../libexec/holding");
    types("", "../libexec/holding");
    while (!Files.exists(directory.resolve("path"))) {
      LockSupport.parkNanos(1_000_000);
    }
    assertThat(directory.resolve("path")).content().contains(".lock").doesNotContain("held");
  }

  @Test
  void aServerRunsTheCommandAsIfHere() throws Exception {
    serve();
    node.on("POST /jobs", 201, "{\"id\":\"alpha.1\"}");
    assertThat(types("one\ntwo\n", "mosq", "submit", "--each-line", "-", "--", "echo", "{}"))
        .isEqualTo(new Seen(0, "alpha.1\n", ""));
    assertThat(node.asked().getFirst().body())
        .contains("\"entries\":[\"one\",\"two\"]")
        .contains("\"cwd\":\"" + directory + "\"")
        .contains("\"XDG_CONFIG_HOME\":\"" + config + "\"");
    assertThat(types("", "mosq", "lsit"))
        .isEqualTo(
            new Seen(2, "", "mosq: unknown subcommand 'lsit'\nhint: did you mean mosq list?\n"));
    node.on(
        "GET /jobs/alpha.3/wait?timeout=30",
        "{\"id\":\"alpha.3\",\"state\":\"failed\",\"exit\":{\"code\":9}}");
    assertThat(types("", "mosq", "wait", "alpha.3").status()).isEqualTo(9);
  }

  @Test
  void withAndWithoutAServerAJobGetsWhatItsSubmitterHas() throws Exception {
    script("mosq", "cat /proc/self/fd/$MOSEY_CALLER\n");
    script(
        "calling",
        "ulimit -S -c 0; ulimit -S -s 1234; ulimit -S -n 77; umask 027; export home=mine; LC_ALL=C"
            + " _JAVA_OPTIONS=-Xmx3g LATIN=$(printf 'caf\\351') exec env MOSEY_UMASK=other"
            + " 'BASH_FUNC_f%%=() { :; }' "
            + home
            + "/bin/mosq submit -- true\n");
    Map<String, String> alone = CallerEnvironment.read(types("", "../libexec/calling").out());
    assertThat(alone)
        .containsEntry("LATIN", "caf\udce9")
        .containsEntry("BASH_FUNC_f%%", "() { :; }")
        .containsEntry("_JAVA_OPTIONS", "-Xmx3g")
        .containsEntry("home", "mine")
        .containsEntry("LC_ALL", "C")
        .containsEntry("MOSEY_UMASK", "0027")
        .doesNotContainKey("MOSEY_CALLER");
    assertThat(alone.get("MOSEY_LIMITS")).contains("stack=1263616 core=0 nofile=77");
    serve();
    node.on("POST /jobs", 201, "{\"id\":\"alpha.1\"}");
    assertThat(types("", "../libexec/calling").out()).isEqualTo("alpha.1\n");
    Map<String, String> served = new HashMap<>();
    JsonValue env = JsonText.parse(node.asked().getFirst().body()).get("env");
    ((JsonValue.Members) env).all().forEach((name, value) -> served.put(name, env.text(name)));
    alone.keySet().removeAll(List.of("MOSEY_TOKEN", "_"));
    assertThat(served).isEqualTo(alone);
  }

  @Test
  void largeOutputComesWhole() throws Exception {
    serve();
    String text = "0123456789".repeat(300_000) + "\n";
    String prefix = "GET /jobs/alpha.1.1/output?stream=stderr&offset=";
    node.on(prefix + "0", 200, Map.of("Mosey-Offset", "0"), text);
    node.on(prefix + text.length(), 200, Map.of(), "");
    assertThat(types("", "mosq", "logs", "alpha.1.1", "--stderr").out()).isEqualTo(text);
  }

  @Test
  void onlyTheOwnerCanConnect() throws Exception {
    Path path = socket();
    server = new ToolServer(path);
    assertThat(PosixFilePermissions.toString(Files.getPosixFilePermissions(path)))
        .isEqualTo("rw-------");
    Files.setPosixFilePermissions(
        config.resolve("mosey"), PosixFilePermissions.fromString("rwxrwxrwx"));
    assertThat(types("", "mosq", "list").out()).isEqualTo("java mosq list\n");
  }

  @Test
  void someToolsAndOptionsAreNotForwarded() throws Exception {
    serve();
    assertThat(types("", "mosixd", "status").out()).isEqualTo("java mosixd status\n");
    assertThat(types("", "mosq", "logs", "alpha.1", "--to", "d").out())
        .isEqualTo("java mosq logs alpha.1 --to d\n");
  }

  /** In the server, these paths would refer to the server's own descriptors. */
  @ParameterizedTest
  @ValueSource(strings = {"/dev/stdin", "/dev/fd/63", "--in=/dev/fd/63", "/proc/self/fd/0"})
  void whatOnlyTheCallersProcessCanOpenIsNotForwarded(String word) throws Exception {
    serve();
    assertThat(types("", "mosq", "submit", "--stdin", word, "cat").out())
        .isEqualTo("java mosq submit --stdin " + word + " cat\n");
  }

  @Test
  void aWordThatIsNoTextIsLeftToTheLauncher() throws Exception {
    serve();
    script("typing", "exec %s/bin/mosrun \"$(printf 'a\\351')\"\n".formatted(home));
    assertThat(types("", "../libexec/typing").out()).startsWith("java mosrun a");
  }

  @ParameterizedTest
  @CsvSource({"mosq, 1", "mosrun, 125"})
  void aDirectoryThatIsGoneIsSaidInOneLine(String tool, int status) throws Exception {
    script(
        "leaving",
        "mkdir gone; cd gone; rmdir ../gone; exec %s/bin/%s true\n".formatted(home, tool));
    String message =
        ": the current directory no longer exists\nhint: change to an existing directory\n";
    assertThat(types("", "../libexec/leaving")).isEqualTo(new Seen(status, "", tool + message));
  }

  /** Starts a server that sends one frame and disconnects. */
  private void serveOnce(byte[] frame) throws Exception {
    Path path = socket();
    ServerSocketChannel broken = ServerSocketChannel.open(StandardProtocolFamily.UNIX);
    broken.bind(UnixDomainSocketAddress.of(path));
    Thread.ofVirtual()
        .start(
            () -> {
              try (broken;
                  SocketChannel front = broken.accept()) {
                front.read(ByteBuffer.allocate(1 << 20));
                front.write(ByteBuffer.wrap(frame));
              } catch (IOException e) {
                throw new java.io.UncheckedIOException(e);
              }
            });
  }

  @Test
  void fallsBackWhenTheServerEndsBeforeItObeyed() throws Exception {
    serveOnce(new byte[0]);
    assertThat(types("", "mosq", "list").out()).isEqualTo("java mosq list\n");
  }

  @Test
  void fallsBackWhenTheServerLivesElsewhere() throws Exception {
    serveOnce(new byte[] {'f', 0, 0, 0, 0});
    assertThat(types("", "mosq", "list").out()).isEqualTo("java mosq list\n");
  }

  @Test
  void doesNotDoTwiceWhatTheServerHasBegun() throws Exception {
    serveOnce(new byte[] {'a', 0, 0, 0, 0});
    Seen seen = types("", "mosq", "submit", "true");
    assertThat(seen.status()).isEqualTo(1);
    assertThat(seen.out()).isEmpty();
    assertThat(seen.err())
        .startsWith(
            "mosq: lost the connection to the background tool server; the command may or may not");
  }

  @Test
  void aCommandWhoseFrontIsKilledEnds() throws Exception {
    serve();
    try (ServerSocket silent = new ServerSocket(0, 5, InetAddress.getLoopbackAddress())) {
      Process front =
          start("", "mosq", "--node", "http://127.0.0.1:" + silent.getLocalPort(), "list");
      try (Socket asked = silent.accept()) {
        asked.getInputStream().read();
        front.destroyForcibly();
        asked.getInputStream().readAllBytes();
      }
    }
    while (server.active() > 0) {
      LockSupport.parkNanos(1_000_000);
    }
  }

  /** A fake tool server through which a test exchanges frames with the front end. */
  private final class Scripted implements AutoCloseable {
    private final ServerSocketChannel listening;
    private SocketChannel front;
    private DataInputStream from;

    Scripted() throws Exception {
      Path path = socket();
      listening = ServerSocketChannel.open(StandardProtocolFamily.UNIX);
      listening.bind(UnixDomainSocketAddress.of(path));
    }

    /** Accepts the connection, then reads and acknowledges the request. */
    void obey() throws IOException {
      front = listening.accept();
      from = new DataInputStream(Channels.newInputStream(front));
      from.readFully(new byte[from.readInt()]);
      says('a', "");
    }

    void says(char type, String text) throws IOException {
      byte[] bytes = text.getBytes(ISO_8859_1);
      ByteBuffer frame = ByteBuffer.allocate(5 + bytes.length);
      frame.put((byte) type).putInt(bytes.length).put(bytes).flip();
      while (frame.hasRemaining()) {
        front.write(frame);
      }
    }

    /** Reads the number of the next forwarded signal. */
    int signal() throws IOException {
      int told = from.readInt();
      assertThat(told).isNegative();
      return told & 0x7f;
    }

    String input() throws IOException {
      byte[] part = new byte[from.readInt()];
      from.readFully(part);
      return new String(part, UTF_8);
    }

    @Override
    public void close() throws IOException {
      listening.close();
      if (front != null) {
        front.close();
      }
    }
  }

  private Process attached() throws IOException {
    return attached(home + "/bin/mosrun", "cat");
  }

  private Process attached(String... command) throws IOException {
    // Reset signal dispositions: the front end would inherit the signals that a background build
    // ignores.
    ProcessBuilder builder = new ProcessBuilder("env", "--default-signal");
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
  private static boolean isStuck(Process process) throws IOException {
    Path facts = Path.of("/proc/" + process.pid());
    String where = Files.readString(facts.resolve("wchan"));
    return Files.readString(facts.resolve("stat")).contains(") S ")
        && (where.contains("pipe") || where.equals("0"));
  }

  @Test
  void theSignalsOfAProgramAreToldAndDoNotEndItsFront() throws Exception {
    try (Scripted tools = new Scripted()) {
      Process front = attached();
      tools.obey();
      tools.says('o', "ready");
      assertThat(read(front, 5)).isEqualTo("ready");
      kill("INT", front);
      assertThat(tools.signal()).isEqualTo(Signals.INT);
      kill("TERM", front);
      assertThat(tools.signal()).isEqualTo(Signals.TERM);
      tools.says('x', "\u008f");
      assertThat(front.waitFor()).isEqualTo(128 + Signals.TERM);
    }
  }

  @Test
  void aProgramIsToldOfASignalWhileNobodyReadsItsOutput() throws Exception {
    try (Scripted tools = new Scripted()) {
      Process front = attached();
      tools.obey();
      tools.says('o', "ready");
      assertThat(read(front, 5)).isEqualTo("ready");
      tools.says('o', "y".repeat(600_000)); // Exceeds the pipe's capacity.
      while (!isStuck(front)) {
        LockSupport.parkNanos(1_000_000);
      }
      kill("TERM", front);
      assertThat(tools.signal()).isEqualTo(Signals.TERM);
      front.destroyForcibly();
    }
  }

  @Test
  void itsFrontStopsWhenItIsToldAndTellsThatItGoesOn() throws Exception {
    try (Scripted tools = new Scripted()) {
      Process front = attached();
      tools.obey();
      tools.says('o', "ready");
      assertThat(read(front, 5)).isEqualTo("ready");
      kill("TSTP", front);
      assertThat(tools.signal()).isEqualTo(Signals.TSTP);
      tools.says('s', "");
      Path stat = Path.of("/proc/" + front.pid() + "/stat");
      while (!Files.readString(stat).contains(") T ")) {
        LockSupport.parkNanos(1_000_000);
      }
      kill("CONT", front);
      assertThat(tools.signal()).isEqualTo(Signals.CONT);
      tools.says('x', "\u0000");
      assertThat(front.waitFor()).isZero();
    }
  }

  /** Without a job-control shell, the front end resumes immediately after suspending. */
  @Test
  void aKeyTypedRightAfterItGoesOnIsTheProgramsBeforeTheServerHasSaidSo() throws Exception {
    assumeTrue(
        Files.isExecutable(Path.of("/usr/bin/script")),
        "script(1) is required to create a terminal");
    try (Scripted tools = new Scripted()) {
      Process terminal = attached("script", "-qec", home + "/bin/mosrun cat", "/dev/null");
      tools.obey();
      tools.says('l', "");
      tools.says('r', "");
      tools.says('z', "");
      while (tools.signal() != Signals.CONT) {
        // Skip any window size signals.
      }
      terminal.getOutputStream().write(CTRL_D);
      terminal.getOutputStream().flush();
      assertThat(tools.input()).isEqualTo(Character.toString(CTRL_D));
      tools.says('x', "\u0000");
      assertThat(terminal.waitFor()).isZero();
    }
  }

  @Test
  void outputComesWhileInputIsWaitedFor() throws Exception {
    try (Scripted tools = new Scripted()) {
      Process front = attached();
      tools.obey();
      tools.says('r', "");
      tools.says('o', "your name? ");
      assertThat(read(front, 11)).isEqualTo("your name? ");
      front.getOutputStream().write("Ann\n".getBytes(UTF_8));
      front.getOutputStream().flush();
      assertThat(tools.input()).isEqualTo("Ann\n");
      tools.says('r', "");
      front.getOutputStream().close();
      assertThat(tools.input()).isEmpty();
      tools.says('x', "\u0003");
      assertThat(front.waitFor()).isEqualTo(3);
    }
  }

  @Test
  void whoseOutputNobodyReadsAnyMoreIsTold() throws Exception {
    try (Scripted tools = new Scripted()) {
      Process front = attached();
      tools.obey();
      front.getInputStream().close();
      tools.says('o', "in vain");
      assertThat(tools.signal()).isEqualTo(Signals.PIPE);
      front.getErrorStream().close();
      tools.says('e', "in vain");
      assertThat(tools.signal()).isEqualTo(Signals.ERROR_PIPE);
      tools.says('o', "once more");
      tools.says('x', "\u0003");
      assertThat(front.waitFor()).isEqualTo(3);
    }
  }

  @Test
  void whatTheServerBeganAndDidNotEndIsNoProgramsStatus() throws Exception {
    serveOnce(new byte[] {'a', 0, 0, 0, 0});
    assertThat(types("", "mosrun", "true").status()).isEqualTo(125);
  }
}
