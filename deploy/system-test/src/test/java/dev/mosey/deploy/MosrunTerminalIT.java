package dev.mosey.deploy;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.ResourceLock;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests {@code mosrun} in a terminal, using tmux to send keys and read the screen. */
@ResourceLock(Installation.SHARED_CLUSTER_LOCK)
class MosrunTerminalIT {
  private static Installation mosey;

  /**
   * The tmux server name. Each terminal gets a new server, because a killed server lingers briefly.
   */
  private static String server;

  private static int serverCount;

  @BeforeAll
  static void install() {
    mosey = Installation.shared();
    assumeTrue(mosey.run("sh", "-c", "command -v tmux").status() == 0, "there is no tmux");
  }

  @AfterAll
  static void stop() {
    mosey.close();
  }

  private static Installation.CommandResult tmux(String... arguments) {
    List<String> command = new ArrayList<>(List.of("tmux", "-L", server));
    command.addAll(List.of(arguments));
    return mosey.run(command.toArray(String[]::new));
  }

  @BeforeEach
  void openTerminal() {
    server = "mosey-" + ProcessHandle.current().pid() + "-" + ++serverCount;
    tmux("-f", "/dev/null", "new-session", "-d", "-x", "80", "-y", "24", "sh").ok();
  }

  @AfterEach
  void closeTerminal() {
    tmux("kill-server");
  }

  private static void sendKeys(String... keys) {
    List<String> arguments = new ArrayList<>(List.of("send-keys"));
    arguments.addAll(List.of(keys));
    tmux(arguments.toArray(String[]::new)).ok();
  }

  private static String screen() {
    return tmux("capture-pane", "-p").ok().out();
  }

  private static void awaitScreen(String text) {
    mosey.await(
        "'" + text + "' on the screen", MosrunTerminalIT::screen, screen -> screen.contains(text));
  }

  @Test
  void programSeesTerminalSizeAndResizes() {
    String program =
        "trap \"echo now \\$(stty size)\" WINCH; echo at $(stty size) on $MOSEY_HOST;"
            + " while :; do sleep 0.1; done";
    // Without the trap, the shell skips the rest of the line after Ctrl-C.
    sendKeys("trap : INT; mosrun -r beta sh -c '" + program + "'; echo was $?", "Enter");
    awaitScreen("at 24 80 on beta");
    tmux("resize-window", "-x", "100", "-y", "30").ok();
    awaitScreen("now 30 100");
    sendKeys("C-c");
    awaitScreen("was 130");
  }

  @ParameterizedTest
  @ValueSource(strings = {"", "MOSEY_NO_SERVER=1 "})
  void ctrlCEndsCallingScript(String environmentPrefix) {
    String script = "mosrun -r beta sh -c 'stty size; exec sleep 600'; exit 7";
    sendKeys(
        "trap : INT; " + environmentPrefix + "bash -c \"" + script + "\"; echo was $?", "Enter");
    awaitScreen("24 80");
    sendKeys("C-c");
    awaitScreen("was 130");
  }

  @Test
  void remoteEditorWorksAndTerminalIsRestored() throws IOException {
    assumeTrue(mosey.run("sh", "-c", "command -v vi").status() == 0, "there is no vi");
    sendKeys("stty -g >before; mosrun -r beta vi -u NONE note", "Enter");
    awaitScreen("~");
    sendKeys("ihello", "Escape", "C-z");
    awaitScreen("Stopped");
    sendKeys("fg; echo was $?; stty -g >after", "Enter");
    awaitScreen("hello");
    sendKeys(":wq", "Enter");
    awaitScreen("was 0");
    Path folder = mosey.folder();
    // The shell creates the file before stty writes to it.
    mosey.await("after", () -> folder.resolve("after").toFile().length(), length -> length > 0);
    assertThat(folder.resolve("note")).hasContent("hello");
    assertThat(folder.resolve("after")).hasSameTextualContentAs(folder.resolve("before"));
  }

  /**
   * The awaited text must not appear in the typed command, which the shell echoes when a job stops
   * or resumes. Otherwise a key could be sent at the wrong time and reach the shell instead of the
   * program.
   */
  @ParameterizedTest
  @ValueSource(strings = {"", "MOSEY_NO_SERVER=1 "})
  void ctrlZSuspendsWholeScriptAndFgResumes(String environmentPrefix) {
    String program = "stty size; while read word; do echo got \\$word; done";
    mosey.await(
        "a tool server",
        () -> mosey.run("sh", "-c", "mosctl status; ls $XDG_RUNTIME_DIR/mosey/*.sock").status(),
        status -> status == 0);
    sendKeys(
        environmentPrefix + "sh -c \"mosrun -r beta sh -c '" + program + "'; echo was \\$?\"",
        "Enter");
    awaitScreen("24 80");
    assertThat(isNativeFrontRunning()).isEqualTo(environmentPrefix.isEmpty());
    sendKeys("C-z");
    awaitScreen("Stopped");
    sendKeys("echo here $((40 + 2))", "Enter");
    awaitScreen("here 42");
    sendKeys("fg", "Enter");
    sendKeys("word", "Enter");
    awaitScreen("got word");
    sendKeys("C-d");
    awaitScreen("was 0");
  }

  /**
   * True if a process in this terminal is the native front end, which runs without a JVM of its
   * own.
   */
  private static boolean isNativeFrontRunning() {
    String front = mosey.binDirectory().resolve("mosey-front").toString();
    long shellPid = Long.parseLong(tmux("display-message", "-p", "#{pane_pid}").ok().line());
    return ProcessHandle.of(shellPid)
        .orElseThrow()
        .descendants()
        .anyMatch(process -> process.info().command().filter(front::equals).isPresent());
  }

  @Test
  void backgroundRunLeavesKeyboardInputToShell() {
    sendKeys(
        "mosrun -r beta sh -c 'echo be\\gun; until [ -e go ]; do sleep 0.1; done; echo en\\ded' &",
        "Enter");
    awaitScreen("begun");
    sendKeys("echo here $((40 + 2))", "Enter");
    awaitScreen("here 42");
    sendKeys(">go", "Enter");
    awaitScreen("ended");
    assertThat(screen()).doesNotContain("Stopped");
  }

  @Test
  void reattachesToDetachedProgramFromAnotherTerminal() {
    sendKeys(
        "mosrun --detach -r beta sh -c 'read a; echo first $a; read b; echo then $b'", "Enter");
    awaitScreen("alpha.");
    Matcher matcher = Pattern.compile("alpha\\.[0-9]+").matcher(screen());
    assertThat(matcher.find()).isTrue();
    String id = matcher.group();
    sendKeys("one", "Enter");
    awaitScreen("first one");
    closeTerminal();
    openTerminal();
    sendKeys("mosrun --attach " + id + "; echo was $?", "Enter");
    mosey.await("the job to run", () -> mosey.state(id), "running"::equals);
    sendKeys("two", "Enter");
    awaitScreen("then two");
    awaitScreen("was 0");
  }

  @Test
  void redirectedStderrStaysSeparateAndNoTerminalUsesPipes() {
    sendKeys("mosrun sh -c 'tty; echo aside >&2' 2>err; echo was $?", "Enter");
    awaitScreen("was 0");
    assertThat(screen()).contains("/dev/pts/");
    assertThat(mosey.folder().resolve("err")).hasContent("aside");
    sendKeys("clear; mosrun --no-terminal tty; echo was $?", "Enter");
    awaitScreen("not a tty");
  }
}
