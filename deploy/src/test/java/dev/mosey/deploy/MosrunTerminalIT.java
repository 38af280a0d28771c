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
@ResourceLock(Installation.SHARED)
class MosrunTerminalIT {
  private static Installation mosey;

  /**
   * The tmux server name. Each terminal gets a new server, because a killed server lingers briefly.
   */
  private static String server;

  private static int servers;

  @BeforeAll
  static void install() {
    mosey = Installation.shared();
    assumeTrue(mosey.run("sh", "-c", "command -v tmux").status() == 0, "there is no tmux");
  }

  @AfterAll
  static void stop() {
    mosey.close();
  }

  private static Installation.Said tmux(String... words) {
    List<String> line = new ArrayList<>(List.of("tmux", "-L", server));
    line.addAll(List.of(words));
    return mosey.run(line.toArray(String[]::new));
  }

  @BeforeEach
  void open() {
    server = "mosey-" + ProcessHandle.current().pid() + "-" + ++servers;
    tmux("-f", "/dev/null", "new-session", "-d", "-x", "80", "-y", "24", "sh").ok();
  }

  @AfterEach
  void close() {
    tmux("kill-server");
  }

  private static void type(String... keys) {
    List<String> words = new ArrayList<>(List.of("send-keys"));
    words.addAll(List.of(keys));
    tmux(words.toArray(String[]::new)).ok();
  }

  private static String screen() {
    return tmux("capture-pane", "-p").ok().out();
  }

  private static void awaitScreen(String text) {
    mosey.await("'" + text + "' on the screen", MosrunTerminalIT::screen, s -> s.contains(text));
  }

  @Test
  void aProgramHasATerminalOfTheSameSizeAndHearsThatItChanges() {
    String program =
        "trap \"echo now \\$(stty size)\" WINCH; echo at $(stty size) on $MOSEY_HOST;"
            + " while :; do sleep 0.1; done";
    type("mosrun -r beta sh -c '" + program + "'; echo was $?", "Enter");
    awaitScreen("at 24 80 on beta");
    tmux("resize-window", "-x", "100", "-y", "30").ok();
    awaitScreen("now 30 100");
    type("C-c");
    awaitScreen("was 130");
  }

  @Test
  void anEditorWorksAsIfItWereHereAndTheTerminalIsAsBefore() throws IOException {
    assumeTrue(mosey.run("sh", "-c", "command -v vi").status() == 0, "there is no vi");
    type("stty -g >before; mosrun -r beta vi -u NONE note", "Enter");
    awaitScreen("~");
    type("ihello", "Escape", "C-z");
    awaitScreen("Stopped");
    type("fg; echo was $?; stty -g >after", "Enter");
    awaitScreen("hello");
    type(":wq", "Enter");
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
  void ctrlZGivesTheShellBackFromAWholeScriptAndFgGoesOn(String how) {
    String program = "stty size; while read word; do echo got \\$word; done";
    mosey.await(
        "a tool server",
        () -> mosey.run("sh", "-c", "mosctl status; ls $XDG_RUNTIME_DIR/mosey/*.sock").status(),
        status -> status == 0);
    type(how + "sh -c \"mosrun -r beta sh -c '" + program + "'; echo was \\$?\"", "Enter");
    awaitScreen("24 80");
    assertThat(hasFront()).isEqualTo(how.isEmpty());
    type("C-z");
    awaitScreen("Stopped");
    type("echo here $((40 + 2))", "Enter");
    awaitScreen("here 42");
    type("fg", "Enter");
    type("word", "Enter");
    awaitScreen("got word");
    type("C-d");
    awaitScreen("was 0");
  }

  /**
   * True if a process in this terminal is the native front end, which runs without a JVM of its
   * own.
   */
  private static boolean hasFront() {
    String front = mosey.programs().resolve("mosey-front").toString();
    long shell = Long.parseLong(tmux("display-message", "-p", "#{pane_pid}").ok().line());
    return ProcessHandle.of(shell)
        .orElseThrow()
        .descendants()
        .anyMatch(process -> process.info().command().filter(front::equals).isPresent());
  }

  @Test
  void whatRunsInTheBackgroundLeavesTheKeysToTheShell() {
    type(
        "mosrun -r beta sh -c 'echo be\\gun; until [ -e go ]; do sleep 0.1; done; echo en\\ded' &",
        "Enter");
    awaitScreen("begun");
    type("echo here $((40 + 2))", "Enter");
    awaitScreen("here 42");
    type(">go", "Enter");
    awaitScreen("ended");
    assertThat(screen()).doesNotContain("Stopped");
  }

  @Test
  void whatWasDetachedIsJoinedAgainFromAnotherTerminal() {
    type("mosrun --detach -r beta sh -c 'read a; echo first $a; read b; echo then $b'", "Enter");
    awaitScreen("alpha.");
    Matcher said = Pattern.compile("alpha\\.[0-9]+").matcher(screen());
    assertThat(said.find()).isTrue();
    String id = said.group();
    type("one", "Enter");
    awaitScreen("first one");
    close();
    open();
    type("mosrun --attach " + id + "; echo was $?", "Enter");
    mosey.await("the job to run", () -> mosey.state(id), "running"::equals);
    type("two", "Enter");
    awaitScreen("then two");
    awaitScreen("was 0");
  }

  @Test
  void standardErrorThatGoesElsewhereStaysApartAndWithoutATerminalItGetsPipes() {
    type("mosrun sh -c 'tty; echo aside >&2' 2>err; echo was $?", "Enter");
    awaitScreen("was 0");
    assertThat(screen()).contains("/dev/pts/");
    assertThat(mosey.folder().resolve("err")).hasContent("aside");
    type("clear; mosrun --no-terminal tty; echo was $?", "Enter");
    awaitScreen("not a tty");
  }
}
