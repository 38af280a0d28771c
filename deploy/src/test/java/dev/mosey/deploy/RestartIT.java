package dev.mosey.deploy;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;

/** Checks that {@code mosixd restart} replaces daemons while their tasks keep running. */
class RestartIT {
  private static final String[] NODES = {"alpha", "beta", "gamma"};

  /** A script that prints a counter and its PID every 100 ms until the file $0 exists. */
  private static final String LINES =
      "i=0; until [ -e $0 ]; do i=$((i+1)); echo $i of $$; sleep 0.1; done; echo $i in all; exit 7";

  private static Installation mosey;

  /** A symbolic link to the installed version. */
  private static Path version;

  private final Path until = mosey.folder().resolve("until-" + UUID.randomUUID());

  @BeforeAll
  static void install() throws IOException {
    mosey = new Installation();
    version = Files.createSymbolicLink(mosey.folder().resolve("version"), distribution());
    mosey.environment().put("MOSEY_MOSD", version.resolve("bin/mosd").toString());
    mosey.run("mosixd", "start", "--local", "3").ok();
  }

  private static Path distribution() {
    return mosey.programs().getParent();
  }

  /** Simulates an upgrade: copies the programs to a new directory and points the link there. */
  private static Path installAnother() throws IOException {
    Path next = Files.createDirectory(mosey.folder().resolve("next"));
    mosey.run("cp", "-a", mosey.programs().toString(), next.toString()).ok();
    Files.createSymbolicLink(next.resolve("lib"), distribution().resolve("lib"));
    Files.delete(version);
    return Files.createSymbolicLink(version, next).toRealPath();
  }

  @AfterAll
  static void stop() {
    mosey.close();
  }

  private static void awaitThree() {
    mosey.await(
        "all three nodes to be up",
        () -> mosey.json("mosctl", "status").path("items"),
        nodes -> {
          int up = 0;
          for (JsonNode node : nodes) {
            up += node.path("state").asText().equals("up") ? 1 : 0;
          }
          return up == NODES.length;
        });
  }

  private String submitOn(String node, String... options) {
    List<String> command = new ArrayList<>(List.of("mosq", "submit", "--on", node));
    command.addAll(List.of(options));
    command.addAll(List.of("--", "sh", "-c", LINES, until.toString()));
    String id = mosey.run(command.toArray(String[]::new)).ok().line();
    mosey.await(id + " to run", () -> mosey.state(id), "running"::equals);
    return id;
  }

  /**
   * Starts an attached program whose stdin stays open and whose streams are relayed through the
   * nodes. Returns its output file.
   */
  private Path attachTo(String node) {
    Path out = mosey.folder().resolve("attached-" + node);
    String program =
        "read a; i=0; until [ -e $0 ]; do i=$((i+1)); echo $i; sleep 0.1; done; read b;"
            + " echo $a $b; exit 9";
    String input = "(echo first; until [ -e " + until + " ]; do sleep 0.1; done; echo last)";
    String run = " | mosrun --detach -r " + node + " sh -c '" + program + "' " + until;
    mosey
        .run("sh", "-c", "{ " + input + run + "; echo $?; } >" + out + " 2>" + out + ".err &")
        .ok();
    mosey.await(
        node + " to run the attached program",
        () -> out.toFile().length() > 0,
        Boolean::booleanValue);
    return out;
  }

  private static String linesOf(long pid, long count) {
    StringBuilder lines = new StringBuilder();
    for (int i = 1; i <= count; i++) {
      lines.append(i).append(" of ").append(pid).append('\n');
    }
    return lines.append(count).append(" in all\n").toString();
  }

  @Test
  void everyNodeIsRestartedUnderLoadAndNoCommandEndsOrBeginsAgain() throws IOException {
    awaitThree();
    Map<String, String> jobs = new LinkedHashMap<>();
    for (String node : NODES) {
      jobs.put(submitOn(node), node);
      // Use a long lease, because a restart is slow on a busy machine and this test does not
      // measure speed.
      jobs.put(submitOn(node, "--move", "restart", "--lock", "--lease", "60s"), node);
    }
    List<Path> attached = List.of(attachTo("alpha"), attachTo("beta"));
    Map<String, Long> daemons = new LinkedHashMap<>();
    for (String node : NODES) {
      daemons.put(node, mosey.daemon(node).pid());
    }
    mosey.run("mosixd", "restart").ok();
    awaitThree();
    for (String node : NODES) {
      assertThat(mosey.daemon(node).pid()).as(node).isEqualTo(daemons.get(node));
    }
    String next = installAnother().toString();
    assertThat(mosey.run("mosctl", "restart", "beta").ok().out()).contains("keep running");
    Path began = Path.of("/proc", daemons.get("beta").toString(), "cmdline");
    mosey.await(
        "beta to run the new version",
        () -> lines(began).toString(),
        command -> command.contains("-Dmosey.home=" + next + "\0"));
    String later = mosey.run("mosq", "submit", "--", "true").ok().line();
    Files.createFile(until);
    jobs.forEach(
        (id, node) -> {
          assertThat(mosey.run("mosq", "wait", id).status()).as(id).isEqualTo(7);
          JsonNode job = mosey.json("mosq", "show", id);
          assertThat(job.path("incarnation").asInt()).as(id).isEqualTo(1);
          assertThat(job.path("restarts").asInt()).as(id).isZero();
          assertThat(job.path("host").asText()).as(id).isEqualTo(node);
          String out = mosey.run("mosq", "logs", id).ok().out();
          long pid = Long.parseLong(out.lines().findFirst().orElseThrow().split(" ")[2]);
          assertThat(out).as(id).isEqualTo(linesOf(pid, out.lines().count() - 1));
        });
    mosey.run("mosq", "wait", later).ok();
    for (Path each : attached) {
      List<String> lines =
          mosey.await(each + " to end", () -> lines(each), now -> now.getLast().equals("9"));
      assertThat(lines).endsWith("first last", "9");
      for (int i = 0; i < lines.size() - 2; i++) {
        assertThat(lines.get(i)).isEqualTo(Integer.toString(i + 1));
      }
    }
  }

  private static List<String> lines(Path file) {
    try {
      return Files.readAllLines(file);
    } catch (IOException unreadable) {
      throw new UncheckedIOException(unreadable);
    }
  }

  @Test
  void aWrongConfigurationEndsNoNode() throws IOException {
    awaitThree();
    Path file = Path.of(mosey.environment().get("MOSEY_KEY_DIR"), "mosd.conf");
    Files.writeString(file, "mosd.slots = many\n");
    try {
      Installation.Said said = mosey.run("mosixd", "restart");
      assertThat(said.status()).isEqualTo(1);
      assertThat(said.err()).contains("not restarting alpha").contains("mosd.slots");
      assertThat(mosey.run("mosixd", "status").status()).as("all nodes are running").isZero();
    } finally {
      Files.delete(file);
    }
  }

  @Test
  void whatIsCancelledOrEndsDuringARestartEndsAllTheSame() {
    awaitThree();
    String cancelled = submitOn("gamma");
    String ends = "until [ -e restarts ]; do sleep 0.1; done; sleep 1; exit 5";
    String brief = mosey.run("mosq", "submit", "--on", "gamma", "--", "sh", "-c", ends).line();
    mosey.await(brief + " to run", () -> mosey.state(brief), "running"::equals);
    mosey.run("sh", "-c", "touch restarts; mosctl restart gamma").ok();
    mosey.run("mosq", "cancel", cancelled).ok();
    assertThat(mosey.run("mosq", "wait", brief).status()).isEqualTo(5);
    mosey.run("mosq", "wait", cancelled);
    assertThat(mosey.state(cancelled)).isEqualTo("cancelled");
    awaitThree();
  }
}
