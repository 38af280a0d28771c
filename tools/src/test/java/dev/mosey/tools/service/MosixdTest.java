package dev.mosey.tools.service;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.protocol.key.KeyDirectory;
import dev.mosey.tools.FakeNode;
import dev.mosey.tools.TestKeys;
import dev.mosey.tools.Typist;
import dev.mosey.tools.Typist.Seen;
import dev.mosey.tools.json.JsonText;
import dev.mosey.tools.json.JsonValue;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests {@code mosixd} with a fake mosd script that writes the run note of a ready daemon. */
class MosixdTest {
  private static final String SCRIPT =
      """
      #!/bin/bash
      echo "$@" >> %1$s/started
      words=("$@")
      while [ $# -gt 0 ]; do
        case $1 in --name) name=$2 ;; --key-dir) keys=$2 ;; esac
        shift
      done
      [ -e %1$s/broken ] && { echo 'mosd: port 1 is in use'; echo 'hint: another'; exit 1; }
      trap 'rm -f $keys/run/$name.json; exit 0' TERM
      trap 'rm -f $keys/run/$name.json; exec "$0" "${words[@]}"' USR1
      boot=$(cat /proc/sys/kernel/random/boot_id)
      ticks=$(sed 's/.*) //' /proc/$$/stat | cut -d' ' -f20)
      booted=$(awk '/^btime/ {print $2}' /proc/stat)
      started=$((booted * 1000 + ticks * 1000 / $(getconf CLK_TCK)))
      mkdir -p $keys/run
      cat > $keys/run/$name.new <<END
      {"name":"$name","pid":$$,"started_at_millis":$started,"boot_id":"$boot","url":"%2$s"}
      END
      mv $keys/run/$name.new $keys/run/$name.json
      while :; do sleep 0.02; done
      """;

  @TempDir Path directory;
  private final FakeNode node = new FakeNode();
  private Typist typist;

  @BeforeEach
  void sitDown() throws IOException {
    node.on("GET /ready", "OK");
    Path script = directory.resolve("mosd");
    Files.writeString(script, SCRIPT.formatted(directory, node.url()));
    Files.setPosixFilePermissions(script, PosixFilePermissions.fromString("rwxr-xr-x"));
    typist =
        new Typist(directory)
            .with("PATH", System.getenv("PATH"))
            .with("MOSEY_MOSD", script.toString())
            .with("XDG_STATE_HOME", directory.resolve("state").toString());
  }

  @AfterEach
  void stop() {
    typist.types("mosixd stop");
    node.close();
  }

  private List<String> started() throws IOException {
    return Files.readAllLines(directory.resolve("started"));
  }

  @Test
  void startsTheDaemonByTheLinkThatItsUserCallsItByAndNoOther() throws IOException {
    Path own = Files.createDirectories(directory.resolve("version-1")).resolve("mosd");
    Files.createLink(own, directory.resolve("mosd"));
    Path other = Files.createDirectories(directory.resolve("version-2"));
    Files.copy(own, other.resolve("mosd"), StandardCopyOption.COPY_ATTRIBUTES);
    Path link = Files.createSymbolicLink(directory.resolve("now"), own.getParent());
    String path = "bin:" + other + ":" + link;
    assertThat(Daemons.onPath("mosd", path, own)).isEqualTo(link.resolve("mosd"));
    assertThat(Daemons.onPath("mosd", other.toString(), own)).isNull();
  }

  @Test
  void startsThreeNodesOfWhichTheFirstFoundsTheCluster() throws IOException {
    Seen seen = typist.types("mosixd start --local 3");
    assertThat(seen.err()).isEmpty();
    assertThat(seen.out())
        .isEqualTo(
            """
            alpha is up: %1$s
            beta is up: %1$s
            gamma is up: %1$s
            """
                .formatted(node.url()));
    JsonValue nodes =
        JsonText.parse(Files.readString(LocalNodeSettings.file(directory.resolve("state/mosey"))))
            .get("nodes");
    assertThat(nodes.items()).hasSize(3);
    String founder = "127.0.0.1:" + nodes.items().getFirst().text("port");
    assertThat(nodes.items().getFirst().texts("seeds")).isEmpty();
    assertThat(nodes.items().getLast().texts("seeds")).containsExactly(founder);
    assertThat(nodes.items().stream().map(n -> n.text("port")).distinct()).hasSize(3);
    assertThat(started())
        .hasSize(3)
        .allMatch(line -> line.contains("--key-dir " + directory.resolve(".config/mosey")));
  }

  @Test
  void resumesWhatWasStartedBefore() throws IOException {
    typist.types("mosixd start --local 2 -- --label fast");
    assertThat(typist.types("mosixd stop"))
        .isEqualTo(new Seen(0, "alpha has stopped\nbeta has stopped\n", ""));
    assertThat(typist.types("mosixd stop"))
        .isEqualTo(new Seen(0, "", "mosixd: you have no running nodes on this machine\n"));
    assertThat(typist.types("mosixd stop beta").err())
        .endsWith("run 'mosixd start beta' to start the node\n");
    assertThat(typist.types("mosixd start").status()).isZero();
    List<String> lines = started();
    assertThat(lines).hasSize(4);
    assertThat(lines.subList(2, 4)).containsExactlyInAnyOrderElementsOf(lines.subList(0, 2));
    assertThat(lines).allMatch(line -> line.contains("--label fast"));
  }

  @Test
  void takesOtherPortsWhenItsOwnWereTakenInTheMeantime() throws IOException {
    typist.types("mosixd start --local 1");
    typist.types("mosixd stop");
    Matcher recorded = Pattern.compile("--http-port (\\d+)").matcher(started().getFirst());
    assertThat(recorded.find()).isTrue();
    int port = Integer.parseInt(recorded.group(1));
    try (ServerSocket other = new ServerSocket(port, 1, InetAddress.getLoopbackAddress())) {
      assertThat(other.isBound()).isTrue();
      assertThat(typist.types("mosixd start").status()).isZero();
    }
    assertThat(started().getLast()).doesNotContain("--http-port " + port);
  }

  private void preset(String values) throws IOException {
    Path keys = Files.createDirectories(directory.resolve(".config/mosey"));
    Files.writeString(keys.resolve("mosd.conf"), "");
    Path script = directory.resolve("configure");
    Files.writeString(
        script, "#!/bin/sh\ncat >/dev/null\necho '{\"file\":\"f\",\"values\":{" + values + "}}'\n");
    Files.setPosixFilePermissions(script, PosixFilePermissions.fromString("rwxr-xr-x"));
    typist.with("MOSEY_CONFIGURE", script.toString());
  }

  private static String set(String key, String value) {
    return "\"mosd." + key + "\":{\"set\":true,\"value\":\"" + value + "\"}";
  }

  @Test
  void nameAddressAndPortAreThoseOfTheConfigurationWhereNoneWereTyped() throws IOException {
    preset(set("name", "omega") + "," + set("host", "127.0.0.2") + "," + set("port", "21355"));
    assertThat(typist.types("mosixd start").err()).isEmpty();
    assertThat(started().getLast()).startsWith("--name omega --host 127.0.0.2 --port 21355 ");
    typist.types("mosixd stop");
    preset(set("name", "omega") + "," + set("host", "127.0.0.3") + "," + set("port", "22355"));
    assertThat(typist.types("mosixd start").err()).isEmpty();
    assertThat(started().getLast()).startsWith("--name omega --host 127.0.0.3 --port 22355 ");
    typist.types("mosixd stop");
    assertThat(typist.types("mosixd start --host 127.0.0.4").err()).isEmpty();
    typist.types("mosixd stop");
    assertThat(typist.types("mosixd start").err()).isEmpty();
    assertThat(started().getLast()).startsWith("--name omega --host 127.0.0.4 --port 22355 ");
  }

  @Test
  void variablesOfTheEnvironmentWinOverTheConfiguration() throws IOException {
    preset(set("name", "omega") + "," + set("port", "21355"));
    typist.with("MOSD_PORT", "23355").with("MOSD_HTTP_PORT", "23626");
    assertThat(typist.types("mosixd start").err()).isEmpty();
    assertThat(started().getLast())
        .startsWith("--name omega ")
        .contains("--port 23355 ", "--http-port 23626 ");
    typist.types("mosixd stop");
    typist.with("MOSD_PORT", "many");
    assertThat(typist.types("mosixd start --name other"))
        .isEqualTo(
            new Seen(
                2,
                "",
                "mosixd: invalid value 'many' for MOSD_PORT: expected a port from 0 to 65535\n"));
  }

  @Test
  void aConfigurationNamedFromWhereTheCallerIsIsFoundByTheDaemonToo() throws IOException {
    Path script = directory.resolve("mosd");
    String text = Files.readString(script);
    Files.writeString(
        script,
        text.replace(
            "#!/bin/bash\n",
            "#!/bin/bash\necho \"$MOSD_CONFIG\" > " + directory + "/configured\n"));
    typist.with("MOSD_CONFIG", "near.conf").types("mosixd start --local 1");
    assertThat(Files.readString(directory.resolve("configured")))
        .isEqualTo(directory.resolve("near.conf") + "\n");
  }

  @Test
  void freshDoesNotPretendToForgetDataThatIsElsewhere() throws IOException {
    preset(set("data", "/somewhere"));
    assertThat(typist.types("mosixd start --local 1 --fresh"))
        .isEqualTo(
            new Seen(
                1,
                "",
                """
                mosixd: --fresh does not delete the configured data directory /somewhere
                hint: delete the directory manually, then start without --fresh
                """));
  }

  @Test
  void theOthersAreToldWhereTheFirstOneHasGone() throws IOException {
    typist.types("mosixd start --local 2");
    typist.types("mosixd stop");
    Matcher port = Pattern.compile("--port (\\d+)").matcher(started().getFirst());
    assertThat(port.find()).isTrue();
    int taken = Integer.parseInt(port.group(1));
    try (ServerSocket other = new ServerSocket(taken, 1, InetAddress.getLoopbackAddress())) {
      assertThat(typist.types("mosixd start").err()).isEmpty();
      List<String> again = started().subList(2, 4);
      String beta = again.stream().filter(l -> l.contains("--name beta")).findFirst().orElseThrow();
      String alpha = again.stream().filter(l -> !l.equals(beta)).findFirst().orElseThrow();
      Matcher moved = Pattern.compile("--port (\\d+)").matcher(alpha);
      assertThat(moved.find()).isTrue();
      assertThat(moved.group(1)).isNotEqualTo(Integer.toString(other.getLocalPort()));
      assertThat(beta).contains("--seed 127.0.0.1:" + moved.group(1) + " ");
    }
  }

  @Test
  void startsTheOnesThatAreNamedAsStopStopsThem() {
    typist.types("mosixd start --local 3");
    typist.types("mosixd stop");
    assertThat(typist.types("mosixd start beta gamma -o quiet").out()).isEqualTo("beta\ngamma\n");
    assertThat(typist.types("mosixd status alpha").status()).isEqualTo(1);
  }

  @Test
  void aMistypedNodeIsAnsweredWithTheOneThatIsMeant() {
    typist.types("mosixd start --local 3");
    for (String verb : List.of("start", "stop", "status")) {
      assertThat(typist.types("mosixd " + verb + " gama").err())
          .as(verb)
          .startsWith("mosixd: ")
          .contains(" node named 'gama' on this machine")
          .endsWith("\nhint: did you mean gamma?\n");
    }
  }

  @Test
  void aWordThatIsNoOptionIsRefusedAndNotRemembered() throws IOException {
    Seen wrong = typist.types("mosixd start foo");
    assertThat(wrong.status()).isEqualTo(2);
    assertThat(wrong.err()).startsWith("mosixd: you have no node named 'foo'");
    assertThat(typist.types("mosixd start --local 1").status()).isZero();
    assertThat(started().getFirst()).doesNotContain("foo");
  }

  @Test
  void whatDidNotComeUpIsNotRememberedSoThatALaterStartWorks() throws IOException {
    Path broken = Files.writeString(directory.resolve("broken"), "");
    assertThat(typist.types("mosixd start --name q -- --bogus 1").status()).isEqualTo(1);
    assertThat(typist.types("mosixd status q").err())
        .startsWith("mosixd: you have no running node named 'q'");
    Files.delete(broken);
    assertThat(typist.types("mosixd start --name q").status()).isZero();
    typist.types("mosixd stop");
    Files.writeString(broken, "");
    assertThat(typist.types("mosixd start --name q -- --bogus 2").status()).isEqualTo(1);
    Files.delete(broken);
    assertThat(typist.types("mosixd start").status()).isZero();
    assertThat(started().getLast()).doesNotContain("--bogus");
  }

  @Test
  void whatRunsKeepsWhatItWasStartedWith() throws IOException {
    typist.types("mosixd start --local 1");
    Seen again = typist.types("mosixd start -- --bogus");
    assertThat(again.err())
        .isEqualTo("mosixd: alpha is already running; the new options were ignored\n");
    assertThat(Files.readString(LocalNodeSettings.file(directory.resolve("state/mosey"))))
        .doesNotContain("bogus");
  }

  @Test
  void aRoleIsForTheNodeThatIsNamedAndNotForAllThatAreKnown() throws IOException {
    typist.types("mosixd start --local 2");
    Seen refused =
        new Seen(
            1,
            "",
            """
            remoted: refusing to change the role of alpha, beta
            hint: run 'remoted start --name NAME' to change one node's role or to create a new node
            """);
    assertThat(typist.types("remoted start")).isEqualTo(refused);
    assertThat(typist.types("remoted start --name beta").err())
        .isEqualTo("remoted: beta is already running; the new options were ignored\n");
    typist.types("mosixd stop");
    assertThat(typist.types("remoted start")).isEqualTo(refused);
    assertThat(started()).hasSize(2);
    assertThat(typist.types("remoted start --name beta").err()).isEmpty();
    assertThat(started().getLast()).contains("--name beta ", " --role host");
    assertThat(typist.types("mosixd start").err()).isEmpty();
    assertThat(started().getLast()).contains("--name alpha ").doesNotContain("--role");
  }

  @Test
  void aNodeThatHasTheRoleAlreadyIsResumedWithoutItsName() throws IOException {
    typist.types("qmd start --name q -- --label steady");
    typist.types("mosixd stop");
    assertThat(typist.types("qmd start").err()).isEmpty();
    assertThat(typist.types("qmd start").err()).isEmpty();
    assertThat(started()).hasSize(2);
    assertThat(started().getLast()).isEqualTo(started().getFirst()).contains(" --role home");
  }

  @Test
  void anOptionThatIsGivenAgainReplacesItsLikeAndNothingElse() throws IOException {
    typist.types("remoted start --name q --slots 4 -- --label fast --resource gpu=2 --label big");
    typist.types("mosixd stop");
    assertThat(typist.types("mosixd start --slots 8").err()).isEmpty();
    assertThat(started().getLast())
        .contains(" --label fast --label big --resource gpu=2 --role host --slots 8");
    typist.types("mosixd stop");
    assertThat(typist.types("mosixd start -- --label= --resource=gpu=1").err()).isEmpty();
    assertThat(started().getLast())
        .contains(" --resource=gpu=1 --role host --slots 8")
        .doesNotContain("--label");
  }

  @Test
  void aBackupIsBroughtBackOnceAndNotByEachLaterStart() throws IOException {
    typist.types("mosixd start --name alpha -- --label fast --restore-from /backup");
    typist.types("mosixd stop");
    typist.types("mosixd start");
    assertThat(started().getFirst()).contains("--label fast --restore-from /backup");
    assertThat(started().getLast()).contains("--label fast").doesNotContain("restore-from");
  }

  @Test
  void doesNotStartWhatRuns() throws IOException {
    typist.types("mosixd start --local 1");
    assertThat(typist.types("mosixd start --local 2").out())
        .isEqualTo(
            """
            alpha is already up: %1$s
            beta is up: %1$s
            """
                .formatted(node.url()));
    assertThat(started()).hasSize(2);
    assertThat(typist.types("mosixd start --local 2 --fresh").err())
        .isEqualTo(
            """
            mosixd: cannot use --fresh while alpha is running
            hint: run 'mosixd stop' first
            """);
  }

  @Test
  void freshForgetsTheData() throws IOException {
    typist.types("mosixd start --local 1");
    typist.types("mosixd stop");
    Path kept = directory.resolve("state/mosey/alpha/journal");
    Files.createDirectories(kept.getParent());
    Files.writeString(kept, "x");
    assertThat(typist.types("mosixd start --local 1").status()).isZero();
    assertThat(kept).exists();
    typist.types("mosixd stop");
    assertThat(typist.types("mosixd start --local 1 --fresh").status()).isZero();
    assertThat(kept).doesNotExist();
  }

  @Test
  void statusFailsWhenOneIsDown() {
    assertThat(typist.types("mosixd status"))
        .isEqualTo(new Seen(1, "", "mosixd: you have not started any nodes on this machine\n"));
    typist.types("mosixd start --local 2");
    assertThat(typist.types("mosixd status").status()).isZero();
    typist.types("mosixd stop beta");
    Seen status = typist.types("mosixd status");
    assertThat(status.status()).isEqualTo(1);
    assertThat(status.out()).contains("alpha  up").contains("beta   down");
    assertThat(typist.types("mosixd status --json").out())
        .contains("{\"name\":\"beta\",\"state\":\"down\"}");
  }

  @Test
  void restartWaitsForOneThatIsBeingReplacedAlready() throws IOException {
    typist.types("mosixd start --name beta");
    long before = pid("beta");
    Path note = directory.resolve(".config/mosey/run/beta.json");
    try (FakeNode old = new FakeNode()) {
      Files.writeString(note, Files.readString(note).replace(node.url(), old.url()));
      old.doing(
          "POST /nodes/beta/restart",
          () -> {
            old.leave();
            signal("USR1", before);
          });
      assertThat(typist.types("mosixd restart beta"))
          .isEqualTo(new Seen(0, "beta was restarted: " + node.url() + "\n", ""));
    }
  }

  @Test
  void restartHasTheDaemonReplaceItself() throws IOException {
    typist.types("mosixd start --local 2");
    long before = pid("beta");
    node.on("POST /nodes/beta/restart", "{\"node\":\"beta\",\"message\":\"beta restarts\"}");
    node.doing("POST /nodes/beta/restart", () -> signal("USR1", before));
    assertThat(typist.types("mosixd restart beta"))
        .isEqualTo(new Seen(0, "beta was restarted: " + node.url() + "\n", ""));
    assertThat(started()).hasSize(3);
    assertThat(started().getLast()).contains("--name beta");
    assertThat(pid("beta")).isEqualTo(before);
  }

  /**
   * The first node restarts only when the last receives its request, so a sequential restart would
   * time out.
   */
  @Test
  void nodesThatKnowTheirNextSettingsAreRestartedSideBySide() throws IOException {
    typist.types("mosixd start --local 2");
    long alpha = pid("alpha");
    long beta = pid("beta");
    for (String name : List.of("alpha", "beta")) {
      node.on(
          "POST /nodes/" + name + "/restart",
          "{\"node\":\"%1$s\",\"message\":\"%1$s restarts\",\"checked\":true}".formatted(name));
    }
    node.doing(
        "POST /nodes/beta/restart",
        () -> {
          signal("USR1", beta);
          signal("USR1", alpha);
        });
    assertThat(typist.types("mosixd restart --patience 20s").out())
        .isEqualTo("alpha was restarted: %1$s\nbeta was restarted: %1$s\n".formatted(node.url()));
  }

  @Test
  void theFirstGoesAloneWhereTheNextIsOfAnotherVersion() throws IOException {
    typist.types("mosixd start --local 2");
    long alpha = pid("alpha");
    node.on("POST /nodes/alpha/restart", "{\"node\":\"alpha\",\"message\":\"alpha restarts\"}");
    node.doing("POST /nodes/alpha/restart", () -> signal("TERM", alpha));
    Files.writeString(directory.resolve("broken"), "");
    assertThat(typist.types("mosixd restart").status()).isEqualTo(1);
    assertThat(node.lines()).noneMatch(line -> line.contains("beta/restart"));
  }

  @Test
  void aRestartOfNothingSaysSo() {
    assertThat(typist.types("mosixd restart"))
        .isEqualTo(new Seen(0, "", "mosixd: you have no running nodes on this machine\n"));
  }

  @Test
  void aRestartThatIsRefusedSaysSoAtOnce() {
    typist.types("mosixd start --local 1");
    node.on("POST /nodes/alpha/restart", 422, "{\"title\":\"not now\",\"hint\":\"later\"}");
    Seen seen = typist.types("mosixd restart");
    assertThat(seen.status()).isEqualTo(1);
    assertThat(seen.err()).contains("not now").contains("hint: later");
  }

  /**
   * Otherwise invited nodes would connect to the new address while the node listens on the old one.
   */
  @Test
  void whoWasOpenedToOthersStaysSoAlsoWhenNobodyHasSeenItComeBack() throws IOException {
    new KeyDirectory(directory.resolve(".config/mosey")).write(TestKeys.material());
    typist.types("mosixd start --local 1");
    long alpha = pid("alpha");
    node.on(
        "GET /nodes?limit=500",
        "{\"items\":[{\"name\":\"alpha\",\"state\":\"up\",\"address\":\"127.0.0.1:1\"}]}");
    node.on("POST /nodes/alpha/restart", "{\"node\":\"alpha\",\"message\":\"alpha restarts\"}");
    node.doing("POST /nodes/alpha/restart", () -> signal("KILL", alpha));
    assertThat(typist.types("moskey invite --host 127.0.0.2").err())
        .contains("did not come back up");
    typist.types("mosixd start");
    assertThat(started().getLast()).contains("--host 127.0.0.2");
  }

  private long pid(String name) throws IOException {
    Path note = directory.resolve(".config/mosey/run/" + name + ".json");
    return (long) JsonText.parse(Files.readString(note)).number("pid");
  }

  private static void signal(String signal, long pid) {
    try {
      new ProcessBuilder("kill", "-" + signal, Long.toString(pid)).start().waitFor();
    } catch (IOException | InterruptedException e) {
      throw new AssertionError(e);
    }
  }

  @Test
  void saysWhatTheDaemonSaid() throws IOException {
    Files.writeString(directory.resolve("broken"), "");
    assertThat(typist.types("mosixd start --local 1"))
        .isEqualTo(
            new Seen(
                1,
                "",
                """
                mosixd: alpha did not start: port 1 is in use
                hint: another
                """));
  }

  @Test
  void doesNotWaitForEver() {
    node.on("GET /ready", 503, "{}").on("GET /ready", 503, "{}");
    try (FakeNode never = new FakeNode()) {
      never.on("GET /ready", 503, "{}");
      Path script = directory.resolve("mosd");
      try {
        Files.writeString(script, SCRIPT.formatted(directory, never.url()));
      } catch (IOException e) {
        throw new java.io.UncheckedIOException(e);
      }
      assertThat(typist.types("mosixd start --local 1 --patience 1s").err())
          .startsWith("mosixd: alpha is not ready yet\n");
    }
  }

  @Test
  void knowsWhatIsStartingAndStopsIt() throws IOException {
    Files.writeString(directory.resolve("mosd"), "#!/bin/sh\nexec sleep 100\n");
    assertThat(typist.types("mosixd start --local 1 --patience 100ms").status()).isEqualTo(1);
    assertThat(typist.types("mosixd status --json").out()).contains("\"state\":\"starting\"");
    assertThat(typist.types("mosixd start --patience 100ms").err())
        .startsWith("mosixd: alpha is not ready yet\n");
    assertThat(typist.types("mosixd stop")).isEqualTo(new Seen(0, "alpha has stopped\n", ""));
    assertThat(typist.types("mosixd status --json").out()).contains("\"state\":\"down\"");
  }

  @Test
  void saysForWhomANodeWaitsThatIsStartedWithoutTheOthers() throws IOException {
    Files.writeString(directory.resolve("mosd"), "#!/bin/sh\nexec sleep 100\n");
    assertThat(typist.types("mosixd start --local 2 --patience 100ms").status()).isEqualTo(1);
    assertThat(typist.types("mosixd stop").status()).isZero();
    assertThat(typist.types("mosixd start beta --patience 100ms"))
        .isEqualTo(
            new Seen(
                1,
                "",
                """
                mosixd: beta is not ready yet: waiting for a cluster quorum, but alpha is down
                hint: run 'mosixd start' to start all your nodes
                """));
    assertThat(typist.types("mosixd stop").status()).isZero();
    // Two of three nodes form a quorum, so beta is only reported as still starting.
    assertThat(typist.types("mosixd start --local 3 --patience 100ms").status()).isEqualTo(1);
    assertThat(typist.types("mosixd stop gamma").status()).isZero();
    assertThat(typist.types("mosixd start beta --patience 100ms").err())
        .startsWith(
            "mosixd: beta is not ready yet\nhint: the node is still starting; see the log at ");
    assertThat(typist.types("mosixd stop").status()).isZero();
  }
}
