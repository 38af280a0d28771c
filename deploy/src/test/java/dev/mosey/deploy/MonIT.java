package dev.mosey.deploy;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.mosey.deploy.Installation.Said;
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
  private static final String SAVING =
      "trap 'exit 85' TERM; i=0; while [ $i -lt 3000 ]; do i=$((i + 1)); sleep 0.1; done";

  private static Installation mosey;
  private static String socket;
  private static int terminals;

  @BeforeAll
  static void start() {
    assumeTrue(
        Stream.of(System.getenv("PATH").split(":"))
            .anyMatch(place -> Files.isExecutable(Path.of(place, "tmux"))),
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
    socket = mosey.folder().resolve("tmux-" + ++terminals).toString();
    tmux("-f", "/dev/null", "new-session", "-d", "-x", "80", "-y", "24", "env", "PS1=$ ", "sh");
    tmux("set-option", "-g", "window-size", "manual");
  }

  @AfterEach
  void closeTerminal() {
    tmux("kill-server");
  }

  private static String tmux(String... words) {
    String[] command = new String[words.length + 4];
    command[0] = "tmux";
    command[1] = "-u";
    command[2] = "-S";
    command[3] = socket;
    System.arraycopy(words, 0, command, 4, words.length);
    return mosey.run(command).ok().out();
  }

  private static void types(String... keys) {
    for (String key : keys) {
      tmux("send-keys", key);
    }
  }

  private static String sees(String what, Predicate<String> there) {
    return mosey.await(what, () -> tmux("capture-pane", "-p"), there);
  }

  private static String sees(String text) {
    return sees("'" + text + "' on the screen", screen -> screen.contains(text));
  }

  private static String node(String name) {
    return mosey.json("mosctl", "status", name).path("items").path(0).path("http").asText();
  }

  /** Starts the monitor, saving the terminal settings before and after it runs. */
  private static void starts(String monitor) {
    types("clear; stty -g >before; " + monitor + "; echo ended $?; stty -g >after", "Enter");
  }

  private static void isAsBefore(String ended) throws Exception {
    sees(ended);
    assertThat(tmux("display-message", "-p", "#{alternate_on} #{cursor_flag}").strip())
        .isEqualTo("0 1");
    Path after = mosey.folder().resolve("after");
    mosey.await("the settings", () -> Files.exists(after), there -> there);
    mosey.await(
        "the terminal's settings to be as before",
        () -> mosey.run("diff", "before", "after").out(),
        String::isEmpty);
    Files.delete(after);
  }

  private static ProcessHandle monitor() {
    long shell = Long.parseLong(tmux("display-message", "-p", "#{pane_pid}").strip());
    return ProcessHandle.of(shell).orElseThrow().descendants().findFirst().orElseThrow();
  }

  @Test
  void keysLeadToAProcessThatIsMovedAfterAConfirmation() throws Exception {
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
                SAVING)
            .ok()
            .line();
    mosey.await("the job to run", () -> mosey.state(id), "running"::equals);
    String from = mosey.json("mosq", "show", id).path("host").asText();
    String to = from.equals("alpha") ? "beta" : "alpha";
    starts("mon");
    String screen = sees("PROCESS");
    assertThat(screen.lines().findFirst().orElseThrow())
        .startsWith(" Mosey  2 of 2 nodes up  1 running  0 waiting");
    assertThat(screen).contains("> alpha up ", "  beta  up ", id).contains("h help  q quit");
    assertThat(screen.lines()).allSatisfy(line -> assertThat(line.length()).isLessThan(81));
    types("2", "M", to, "Enter");
    sees("migrate " + id + " to " + to + "? [y/n]");
    types("n");
    sees("nothing was done");
    types("M", to, "Enter", "y");
    sees(id + " migrated from " + from + " to " + to + " in ");
    types("Enter");
    sees("host " + to + ", home ");
    sees(
        "the migration in the task's details",
        seen -> seen.contains(" ms manual ") && seen.contains("MOVED"));
    types("Escape", "4");
    sees("migrations, newest first");
    types("q");
    isAsBefore("ended 0");
    mosey.run("mosq", "cancel", id).ok();
  }

  @Test
  void aNodeIsBlockedAndTheScreenGrowsWithTheTerminal() throws Exception {
    starts("mon -m");
    assertThat(sees("> alpha up ")).contains("memory in use").doesNotContain("SLOTS");
    types("Down", "B", "y");
    sees("beta is blocked and accepts no new tasks");
    sees("beta as blocked", screen -> screen.contains("> beta  blocked "));
    types("N", "y");
    sees("beta accepts new tasks");
    types("a");
    tmux("resize-window", "-x", "200", "-y", "50");
    String wide = sees("SLOTS");
    assertThat(wide.lines().findFirst().orElseThrow()).endsWith(" ago").hasSizeGreaterThan(190);
    tmux("resize-window", "-x", "60", "-y", "10");
    sees("a small screen", screen -> !screen.contains("SLOTS") && screen.contains("> beta "));
    types("Enter");
    sees("slots in use");
    tmux("resize-window", "-x", "80", "-y", "24");
    types("C-c");
    isAsBefore("ended 0");
  }

  @Test
  void signalsEndItAndTheTerminalIsLeftAsItWas() throws Exception {
    for (List<String> signal : List.of(List.of("-TERM", "143"), List.of("-INT", "130"))) {
      starts("mon");
      sees("2 of 2 nodes up");
      mosey.run("kill", signal.getFirst(), Long.toString(monitor().pid())).ok();
      isAsBefore("ended " + signal.getLast());
    }
  }

  @Test
  void itGoesOnOverAnotherNodeAndWithoutAnyKeepsThePicture() throws Exception {
    starts("mon --every 500ms --node " + node("beta"));
    assertThat(sees("2 of 2 nodes up").lines().findFirst().orElseThrow()).contains(" beta ");
    mosey.kill9("beta");
    sees("beta is unreachable; switched to alpha");
    sees("beta to be shown as down", screen -> screen.contains("1 of 2 nodes up"));
    mosey.kill9("alpha");
    String screen = sees("no node is reachable");
    assertThat(screen).contains("1 of 2 nodes up", "> alpha up ");
    mosey.run("mosixd", "start", "--local", "2").ok();
    sees(
        "the monitor to reconnect",
        seen -> !seen.contains("is reachable") && seen.contains("2 of 2 nodes up"));
    types("q");
    isAsBefore("ended 0");
  }

  @Test
  void aMoveIsSeenAsItHappens() throws Exception {
    String id =
        mosey
            .run("mosq", "submit", "--on", "alpha,beta", "--move", "restart", "--", "sleep", "600")
            .ok()
            .line();
    mosey.await("the job to run", () -> mosey.state(id), "running"::equals);
    starts("mon --every 1h");
    sees(id);
    types("4");
    sees("migrations, newest first");
    String from = mosey.json("mosq", "show", id).path("host").asText();
    String to = from.equals("alpha") ? "beta" : "alpha";
    mosey.run("migrate", id, to).ok();
    sees("the migration", screen -> screen.lines().anyMatch(line -> line.contains(id)));
    types("2");
    sees(
        "the task on the target node",
        screen -> screen.lines().anyMatch(l -> l.contains(id) && l.contains(to)));
    types("q");
    isAsBefore("ended 0");
    mosey.run("mosq", "cancel", id).ok();
  }

  @Test
  void stoppedItGivesTheTerminalBackAndGoesOnInTheForeground() throws Exception {
    for (boolean byKey : List.of(true, false)) {
      starts("mon");
      sees("2 of 2 nodes up");
      // The key reader must not change the terminal settings, because it would also do so after
      // they were restored.
      String terminal = tmux("display-message", "-p", "#{pane_tty}").strip();
      assertThat(mosey.run("stty", "-F", terminal, "-a").ok().out()).contains("min = 1; time = 0");
      if (byKey) {
        types("C-z");
      } else {
        mosey.run("kill", "-TSTP", Long.toString(monitor().pid())).ok();
      }
      sees("the shell", screen -> screen.contains("Stopped"));
      assertThat(tmux("display-message", "-p", "#{alternate_on} #{cursor_flag}").strip())
          .isEqualTo("0 1");
      types("clear; stty -g >stopped; fg; echo ended $?; stty -g >after", "Enter");
      sees("2 of 2 nodes up");
      mosey.run("cmp", "before", "stopped").ok();
      types("m");
      sees("memory in use");
      types("q");
      isAsBefore("ended 0");
    }
  }

  @Test
  void rowsAreFilteredAndFoundAndTheScreenIsSplit() throws Exception {
    starts("LC_ALL=C.UTF-8 mon");
    sees("2 of 2 nodes up");
    types("/", "bet");
    sees("/bet: 1 of 2");
    types("Enter", "o");
    sees("/bet: 1 of 2 by load");
    types("Escape", "g", "be");
    sees("> beta ");
    types("Enter", "z", "m");
    assertThat(sees("memory in use")).contains("load (~ = frozen)", "[\u2588").doesNotContain("#");
    types("h");
    sees("redraw");
    tmux("resize-window", "-x", "80", "-y", "10");
    sees("lines 1-7 of 20");
    types("End");
    sees("lines 14-20 of 20");
    tmux("resize-window", "-x", "80", "-y", "24");
    types("q");
    isAsBefore("ended 0");
  }

  @Test
  void onceIsOneScreenAndADumbTerminalIsToldOfIt() {
    Said once = mosey.run("mosmon", "--once").ok();
    assertThat(once.out()).startsWith(" Mosey  2 of ").contains("  alpha ", "  beta ");
    assertThat(once.out()).doesNotContain("\033");
    types("clear; TERM=dumb mon", "Enter");
    sees("hint: run 'mon --once' to print a single snapshot");
    assertThat(mosey.json("mon").path("nodes")).hasSize(2);
    String link = mosey.run("mon", "--web").ok().line();
    assertThat(link).matches("http://127\\.0\\.0\\.1:\\d+/#token=\\S+");
  }
}
