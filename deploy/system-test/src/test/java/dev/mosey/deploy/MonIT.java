package dev.mosey.deploy;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.mosey.deploy.Installation.CommandResult;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Runs {@code mon} in a real terminal, sends keys, and checks the screen. */
class MonIT {
  private static final String CHECKPOINTING_SCRIPT =
      "trap 'exit 85' TERM; i=0; while [ $i -lt 3000 ]; do i=$((i + 1)); sleep 0.1; done";

  private static Installation mosey;
  private static String socket;
  private static int terminalCount;

  @BeforeAll
  static void start() {
    assumeTrue(
        Stream.of(System.getenv("PATH").split(":"))
            .anyMatch(directory -> Files.isExecutable(Path.of(directory, "tmux"))),
        "tmux is not installed");
    mosey = new Installation();
    mosey.run("mosixd", "start", "--local", "2").ok();
  }

  @AfterAll
  static void stop() {
    if (mosey != null) {
      mosey.close();
    }
  }

  /** Opens a shell in an 80x24 terminal. */
  @BeforeEach
  void openTerminal() {
    // Use a new tmux server for each test, because the previous one may still be exiting.
    socket = mosey.folder().resolve("tmux-" + ++terminalCount).toString();
    tmux("-f", "/dev/null", "new-session", "-d", "-x", "80", "-y", "24", "env", "PS1=$ ", "sh");
    tmux("set-option", "-g", "window-size", "manual");
  }

  @AfterEach
  void closeTerminal() {
    tmux("kill-server");
  }

  private static String tmux(String... arguments) {
    String[] command = new String[arguments.length + 4];
    command[0] = "tmux";
    command[1] = "-u";
    command[2] = "-S";
    command[3] = socket;
    System.arraycopy(arguments, 0, command, 4, arguments.length);
    return mosey.run(command).ok().out();
  }

  private static void sendKeys(String... keys) {
    for (String key : keys) {
      tmux("send-keys", key);
    }
  }

  private static String awaitScreen(String description, Predicate<String> condition) {
    return mosey.await(description, () -> tmux("capture-pane", "-p"), condition);
  }

  private static String awaitScreen(String text) {
    return awaitScreen("'" + text + "' on the screen", screen -> screen.contains(text));
  }

  private static String nodeUrl(String name) {
    return mosey.json("mosctl", "status", name).path("items").path(0).path("http").asText();
  }

  /** Starts the monitor, saving the terminal settings before and after it runs. */
  private static void startMonitor(String command) {
    sendKeys("clear; stty -g >before; " + command + "; echo ended $?; stty -g >after", "Enter");
  }

  private static void assertTerminalRestored(String exitLine) throws Exception {
    awaitScreen(exitLine);
    assertThat(tmux("display-message", "-p", "#{alternate_on} #{cursor_flag}").strip())
        .isEqualTo("0 1");
    Path settingsFile = mosey.folder().resolve("after");
    mosey.await("the settings", () -> Files.exists(settingsFile), exists -> exists);
    mosey.await(
        "the terminal's settings to be as before",
        () -> mosey.run("diff", "before", "after").out(),
        String::isEmpty);
    Files.delete(settingsFile);
  }

  private static ProcessHandle monitorProcess() {
    long shellPid = Long.parseLong(tmux("display-message", "-p", "#{pane_pid}").strip());
    return ProcessHandle.of(shellPid).orElseThrow().descendants().findFirst().orElseThrow();
  }

  @Test
  void migratesSelectedTaskAfterConfirmation() throws Exception {
    String id =
        mosey
            .run(
                "mosq",
                "submit",
                "--on",
                "alpha,beta",
                "--move",
                "checkpoint",
                "--",
                "sh",
                "-c",
                CHECKPOINTING_SCRIPT)
            .ok()
            .line();
    mosey.await("the job to run", () -> mosey.state(id), "running"::equals);
    String source = mosey.json("mosq", "show", id).path("host").asText();
    String target = source.equals("alpha") ? "beta" : "alpha";
    startMonitor("mon");
    String screen = awaitScreen("PROCESS");
    assertThat(screen.lines().findFirst().orElseThrow())
        .startsWith(" Mosey  2 of 2 nodes up  1 running  0 waiting");
    assertThat(screen).contains("> alpha up ", "  beta  up ", id).contains("h help  q quit");
    assertThat(screen.lines()).allSatisfy(line -> assertThat(line.length()).isLessThan(81));
    sendKeys("2", "M", target, "Enter");
    awaitScreen("migrate " + id + " to " + target + "? [y/n]");
    sendKeys("n");
    awaitScreen("nothing was done");
    sendKeys("M", target, "Enter", "y");
    awaitScreen(id + " migrated from " + source + " to " + target + " with a pause");
    sendKeys("Enter");
    awaitScreen("host " + target + ", home ");
    awaitScreen(
        "the migration in the task's details",
        text -> text.contains(" ms manual ") && text.contains("MOVED"));
    sendKeys("Escape", "4");
    awaitScreen("migrations, newest first");
    sendKeys("q");
    assertTerminalRestored("ended 0");
    mosey.run("mosq", "cancel", id).ok();
  }

  @Test
  void blocksNodeAndAdaptsToTerminalSize() throws Exception {
    startMonitor("mon -m");
    assertThat(awaitScreen("> alpha up ")).contains("memory in use").doesNotContain("SLOTS");
    sendKeys("Down", "B", "y");
    awaitScreen("beta is blocked and accepts no new tasks");
    awaitScreen("beta as blocked", screen -> screen.contains("> beta  blocked "));
    sendKeys("N", "y");
    awaitScreen("beta accepts new tasks");
    sendKeys("a");
    tmux("resize-window", "-x", "200", "-y", "50");
    String wideScreen = awaitScreen("SLOTS");
    assertThat(wideScreen.lines().findFirst().orElseThrow())
        .endsWith(" ago")
        .hasSizeGreaterThan(190);
    tmux("resize-window", "-x", "60", "-y", "10");
    awaitScreen(
        "a small screen", screen -> !screen.contains("SLOTS") && screen.contains("> beta "));
    sendKeys("Enter");
    awaitScreen("slots in use");
    tmux("resize-window", "-x", "80", "-y", "24");
    sendKeys("C-c");
    assertTerminalRestored("ended 0");
  }

  @Test
  void exitsOnSignalAndRestoresTerminal() throws Exception {
    for (List<String> signal : List.of(List.of("-TERM", "143"), List.of("-INT", "130"))) {
      startMonitor("mon");
      awaitScreen("2 of 2 nodes up");
      mosey.run("kill", signal.getFirst(), Long.toString(monitorProcess().pid())).ok();
      assertTerminalRestored("ended " + signal.getLast());
    }
  }

  @Test
  void failsOverAndKeepsLastScreenWhenNoNodeIsReachable() throws Exception {
    startMonitor("mon --every 500ms --node " + nodeUrl("beta"));
    assertThat(awaitScreen("2 of 2 nodes up").lines().findFirst().orElseThrow()).contains(" beta ");
    mosey.kill9("beta");
    awaitScreen("beta is unreachable; switched to alpha");
    awaitScreen("beta to be shown as down", screen -> screen.contains("1 of 2 nodes up"));
    mosey.kill9("alpha");
    String screen = awaitScreen("no node is reachable");
    assertThat(screen).contains("1 of 2 nodes up", "> alpha up ");
    mosey.run("mosixd", "start", "--local", "2").ok();
    awaitScreen(
        "the monitor to reconnect",
        text -> !text.contains("is reachable") && text.contains("2 of 2 nodes up"));
    sendKeys("q");
    assertTerminalRestored("ended 0");
  }

  @Test
  void showsMigrationWithoutWaitingForRefresh() throws Exception {
    String id =
        mosey
            .run("mosq", "submit", "--on", "alpha,beta", "--move", "restart", "--", "sleep", "600")
            .ok()
            .line();
    mosey.await("the job to run", () -> mosey.state(id), "running"::equals);
    startMonitor("mon --every 1h");
    awaitScreen(id);
    sendKeys("4");
    awaitScreen("migrations, newest first");
    String source = mosey.json("mosq", "show", id).path("host").asText();
    String target = source.equals("alpha") ? "beta" : "alpha";
    mosey.run("migrate", id, target).ok();
    awaitScreen("the migration", screen -> screen.lines().anyMatch(line -> line.contains(id)));
    sendKeys("2");
    awaitScreen(
        "the task on the target node",
        screen -> screen.lines().anyMatch(line -> line.contains(id) && line.contains(target)));
    sendKeys("q");
    assertTerminalRestored("ended 0");
    mosey.run("mosq", "cancel", id).ok();
  }

  @Test
  void restoresTerminalWhenSuspendedAndResumesOnFg() throws Exception {
    for (boolean usesCtrlZ : List.of(true, false)) {
      startMonitor("mon");
      awaitScreen("2 of 2 nodes up");
      // The key reader must not change the terminal settings, because it would also do so after
      // they were restored.
      String terminal = tmux("display-message", "-p", "#{pane_tty}").strip();
      assertThat(mosey.run("stty", "-F", terminal, "-a").ok().out()).contains("min = 1; time = 0");
      if (usesCtrlZ) {
        sendKeys("C-z");
      } else {
        mosey.run("kill", "-TSTP", Long.toString(monitorProcess().pid())).ok();
      }
      awaitScreen("the shell", screen -> screen.contains("Stopped"));
      assertThat(tmux("display-message", "-p", "#{alternate_on} #{cursor_flag}").strip())
          .isEqualTo("0 1");
      sendKeys("clear; stty -g >stopped; fg; echo ended $?; stty -g >after", "Enter");
      awaitScreen("2 of 2 nodes up");
      mosey.run("cmp", "before", "stopped").ok();
      sendKeys("m");
      awaitScreen("memory in use");
      sendKeys("q");
      assertTerminalRestored("ended 0");
    }
  }

  @Test
  void filtersAndSearchesRowsAndSplitsScreen() throws Exception {
    startMonitor("LC_ALL=C.UTF-8 mon");
    awaitScreen("2 of 2 nodes up");
    sendKeys("/", "bet");
    awaitScreen("/bet: 1 of 2");
    sendKeys("Enter", "o");
    awaitScreen("/bet: 1 of 2 by load");
    sendKeys("Escape", "g", "be");
    awaitScreen("> beta ");
    sendKeys("Enter", "z", "m");
    assertThat(awaitScreen("memory in use"))
        .contains("load (~ = frozen)", "[\u2588")
        .doesNotContain("#");
    sendKeys("h");
    awaitScreen("redraw");
    tmux("resize-window", "-x", "80", "-y", "10");
    awaitScreen("lines 1-7 of 20");
    sendKeys("End");
    awaitScreen("lines 14-20 of 20");
    tmux("resize-window", "-x", "80", "-y", "24");
    sendKeys("q");
    assertTerminalRestored("ended 0");
  }

  @Test
  void oncePrintsSnapshotAndIsSuggestedOnDumbTerminal() {
    CommandResult result = mosey.run("mosmon", "--once").ok();
    assertThat(result.out()).startsWith(" Mosey  2 of ").contains("  alpha ", "  beta ");
    assertThat(result.out()).doesNotContain("\033");
    sendKeys("clear; TERM=dumb mon", "Enter");
    awaitScreen("hint: run 'mon --once' to print a single snapshot");
    assertThat(mosey.json("mon").path("nodes")).hasSize(2);
    String link = mosey.run("mon", "--web").ok().line();
    assertThat(link).matches("http://127\\.0\\.0\\.1:\\d+/#token=\\S+");
  }
}
