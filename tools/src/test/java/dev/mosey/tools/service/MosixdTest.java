package dev.mosey.tools.service;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.protocol.key.KeyDirectory;
import dev.mosey.tools.CliRunner;
import dev.mosey.tools.CliRunner.CliResult;
import dev.mosey.tools.FakeNode;
import dev.mosey.tools.TestKeys;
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
      if [ -e %1$s/offline ]; then
        echo "mosd: $name is offline"; echo 'cause: address_unusable'
        sed -i 's/"url":/"url":"","here":/' $keys/run/$name.new
      fi
      mv $keys/run/$name.new $keys/run/$name.json
      while :; do sleep 0.02; done
      """;

  @TempDir Path directory;
  private final FakeNode node = new FakeNode();
  private CliRunner cli;

  @BeforeEach
  void setUp() throws IOException {
    node.on("GET /ready", "OK");
    Path script = directory.resolve("mosd");
    Files.writeString(script, SCRIPT.formatted(directory, node.url()));
    Files.setPosixFilePermissions(script, PosixFilePermissions.fromString("rwxr-xr-x"));
    cli =
        new CliRunner(directory)
            .withEnv("PATH", System.getenv("PATH"))
            .withEnv("MOSEY_MOSD", script.toString())
            .withEnv("XDG_STATE_HOME", directory.resolve("state").toString());
  }

  @AfterEach
  void stop() {
    cli.run("mosixd stop");
    node.close();
  }

  private List<String> daemonInvocations() throws IOException {
    return Files.readAllLines(directory.resolve("started"));
  }

  @Test
  void findsOnlyPathEntryThatLinksToSameExecutable() throws IOException {
    Path executable = Files.createDirectories(directory.resolve("version-1")).resolve("mosd");
    Files.createLink(executable, directory.resolve("mosd"));
    Path otherVersion = Files.createDirectories(directory.resolve("version-2"));
    Files.copy(executable, otherVersion.resolve("mosd"), StandardCopyOption.COPY_ATTRIBUTES);
    Path link = Files.createSymbolicLink(directory.resolve("now"), executable.getParent());
    String path = "bin:" + otherVersion + ":" + link;
    assertThat(Daemons.findOnPath("mosd", path, executable)).isEqualTo(link.resolve("mosd"));
    assertThat(Daemons.findOnPath("mosd", otherVersion.toString(), executable)).isNull();
  }

  @Test
  void startsNodesAtBootUntilToldNotTo() throws IOException {
    // These stand-ins also keep the test away from this machine's services.
    Path programs = Files.createDirectory(directory.resolve("programs"));
    for (String name : List.of("loginctl", "systemctl", "pidof", "crontab")) {
      String test =
          switch (name) {
            case "loginctl" -> "[ -e ~/linger ]";
            case "systemctl" -> "[ \"$3\" != is-enabled ]";
            default -> "false";
          };
      Path program = Files.writeString(programs.resolve(name), "#!/bin/sh\n" + test + "\n");
      Files.setPosixFilePermissions(program, PosixFilePermissions.fromString("rwxr-xr-x"));
    }
    cli.withEnv("PATH", programs + ":" + System.getenv("PATH"));
    Path units = directory.resolve(".config/systemd/user");

    assertThat(cli.run("mosixd start --name pc --autostart").err())
        .contains("will not start at boot", "sudo loginctl enable-linger");
    Files.createFile(directory.resolve("linger"));
    assertThat(cli.run("mosixd start --autostart").err()).isEmpty();
    assertThat(units.toFile().listFiles()[0])
        .content()
        .contains(
            "ExecStart=-\"" + directory + "/mosixd\" start",
            "XDG_STATE_HOME=" + directory.resolve("state") + "\"");
    assertThat(cli.run("mosixd stop --no-autostart pc").status()).isEqualTo(2);
    assertThat(cli.run("mosixd stop").status()).isZero();
    assertThat(units).isNotEmptyDirectory();
    assertThat(cli.run("mosixd stop --no-autostart").status()).isZero();
    assertThat(units).isEmptyDirectory();
  }

  @Test
  void startsThreeNodesWithFirstAsSeed() throws IOException {
    CliResult result = cli.run("mosixd start --local 3");
    assertThat(result.err()).isEmpty();
    assertThat(result.out())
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
    assertThat(nodes.items().stream().map(entry -> entry.text("port")).distinct()).hasSize(3);
    assertThat(daemonInvocations())
        .hasSize(3)
        .allMatch(line -> line.contains("--key-dir " + directory.resolve(".config/mosey")));
  }

  @Test
  void startSucceedsOnOfflineMachine() throws IOException {
    Files.createFile(directory.resolve("offline"));
    assertThat(cli.run("mosixd start --local 1"))
        .isEqualTo(
            new CliResult(
                0, "alpha is up: waiting for its cluster\n", "mosixd: alpha is offline\n"));
  }

  @Test
  void startWaitsForDaemonThatIsShuttingDown() throws IOException {
    cli.run("mosixd start --local 1");
    Path run = directory.resolve(".config/mosey/run");
    Files.copy(run.resolve("alpha.json"), run.resolve("alpha.stopping"));
    assertThat(cli.run("mosixd start --timeout 100ms").err())
        .contains("alpha is still shutting down");

    signal("TERM", pid("alpha"));
    assertThat(cli.run("mosixd start --slots 7").out()).startsWith("alpha is up: ");
    assertThat(daemonInvocations().getLast()).contains("--slots 7");
  }

  @Test
  void startsStoppedNodesWithSavedOptions() throws IOException {
    cli.run("mosixd start --local 2 -- --label fast");
    assertThat(cli.run("mosixd stop"))
        .isEqualTo(new CliResult(0, "alpha has stopped\nbeta has stopped\n", ""));
    assertThat(cli.run("mosixd stop"))
        .isEqualTo(new CliResult(0, "", "mosixd: you have no running nodes on this machine\n"));
    assertThat(cli.run("mosixd stop beta").err())
        .endsWith("run 'mosixd start beta' to start the node\n");
    assertThat(cli.run("mosixd start").status()).isZero();
    List<String> lines = daemonInvocations();
    assertThat(lines).hasSize(4);
    assertThat(lines.subList(2, 4)).containsExactlyInAnyOrderElementsOf(lines.subList(0, 2));
    assertThat(lines).allMatch(line -> line.contains("--label fast"));
  }

  @Test
  void picksNewPortWhenSavedPortIsInUse() throws IOException {
    cli.run("mosixd start --local 1");
    cli.run("mosixd stop");
    Matcher portMatcher =
        Pattern.compile("--http-port (\\d+)").matcher(daemonInvocations().getFirst());
    assertThat(portMatcher.find()).isTrue();
    int port = Integer.parseInt(portMatcher.group(1));
    try (ServerSocket portHolder = new ServerSocket(port, 1, InetAddress.getLoopbackAddress())) {
      assertThat(portHolder.isBound()).isTrue();
      assertThat(cli.run("mosixd start").status()).isZero();
    }
    assertThat(daemonInvocations().getLast()).doesNotContain("--http-port " + port);
  }

  private void stubConfiguration(String values) throws IOException {
    Path keys = Files.createDirectories(directory.resolve(".config/mosey"));
    Files.writeString(keys.resolve("mosd.conf"), "");
    Path script = directory.resolve("configure");
    Files.writeString(
        script, "#!/bin/sh\ncat >/dev/null\necho '{\"file\":\"f\",\"values\":{" + values + "}}'\n");
    Files.setPosixFilePermissions(script, PosixFilePermissions.fromString("rwxr-xr-x"));
    cli.withEnv("MOSEY_CONFIGURE", script.toString());
  }

  private static String settingJson(String key, String value) {
    return "\"mosd." + key + "\":{\"set\":true,\"value\":\"" + value + "\"}";
  }

  @Test
  void defaultsToConfiguredNameAddressAndPort() throws IOException {
    stubConfiguration(
        settingJson("name", "omega")
            + ","
            + settingJson("host", "127.0.0.2")
            + ","
            + settingJson("port", "21355"));
    assertThat(cli.run("mosixd start").err()).isEmpty();
    assertThat(daemonInvocations().getLast())
        .startsWith("--name omega --host 127.0.0.2 --port 21355 ");
    cli.run("mosixd stop");
    stubConfiguration(
        settingJson("name", "omega")
            + ","
            + settingJson("host", "127.0.0.3")
            + ","
            + settingJson("port", "22355"));
    assertThat(cli.run("mosixd start").err()).isEmpty();
    assertThat(daemonInvocations().getLast())
        .startsWith("--name omega --host 127.0.0.3 --port 22355 ");
    cli.run("mosixd stop");
    assertThat(cli.run("mosixd start --host 127.0.0.4").err()).isEmpty();
    cli.run("mosixd stop");
    assertThat(cli.run("mosixd start").err()).isEmpty();
    assertThat(daemonInvocations().getLast())
        .startsWith("--name omega --host 127.0.0.4 --port 22355 ");
  }

  @Test
  void environmentOverridesConfiguration() throws IOException {
    stubConfiguration(settingJson("name", "omega") + "," + settingJson("port", "21355"));
    cli.withEnv("MOSD_PORT", "23355").withEnv("MOSD_HTTP_PORT", "23626");
    assertThat(cli.run("mosixd start").err()).isEmpty();
    assertThat(daemonInvocations().getLast())
        .startsWith("--name omega ")
        .contains("--port 23355 ", "--http-port 23626 ");
    cli.run("mosixd stop");
    cli.withEnv("MOSD_PORT", "many");
    assertThat(cli.run("mosixd start --name other"))
        .isEqualTo(
            new CliResult(
                2,
                "",
                "mosixd: invalid value 'many' for MOSD_PORT: expected a port from 0 to 65535\n"));
  }

  @Test
  void passesAbsoluteConfigPathToDaemon() throws IOException {
    Path script = directory.resolve("mosd");
    String text = Files.readString(script);
    Files.writeString(
        script,
        text.replace(
            "#!/bin/bash\n",
            "#!/bin/bash\necho \"$MOSD_CONFIG\" > " + directory + "/configured\n"));
    cli.withEnv("MOSD_CONFIG", "near.conf").run("mosixd start --local 1");
    assertThat(Files.readString(directory.resolve("configured")))
        .isEqualTo(directory.resolve("near.conf") + "\n");
  }

  @Test
  void freshRejectsConfiguredDataDirectory() throws IOException {
    stubConfiguration(settingJson("data", "/somewhere"));
    assertThat(cli.run("mosixd start --local 1 --fresh"))
        .isEqualTo(
            new CliResult(
                1,
                "",
                """
                mosixd: --fresh does not delete the configured data directory /somewhere
                hint: delete the directory manually, then start without --fresh
                """));
  }

  @Test
  void updatesSeedsWhenFirstNodeChangesPort() throws IOException {
    cli.run("mosixd start --local 2");
    cli.run("mosixd stop");
    Matcher portMatcher = Pattern.compile("--port (\\d+)").matcher(daemonInvocations().getFirst());
    assertThat(portMatcher.find()).isTrue();
    int occupiedPort = Integer.parseInt(portMatcher.group(1));
    try (ServerSocket portHolder =
        new ServerSocket(occupiedPort, 1, InetAddress.getLoopbackAddress())) {
      assertThat(cli.run("mosixd start").err()).isEmpty();
      List<String> invocations = daemonInvocations().subList(2, 4);
      String betaArguments =
          invocations.stream()
              .filter(line -> line.contains("--name beta"))
              .findFirst()
              .orElseThrow();
      String alphaArguments =
          invocations.stream()
              .filter(line -> !line.equals(betaArguments))
              .findFirst()
              .orElseThrow();
      Matcher newPortMatcher = Pattern.compile("--port (\\d+)").matcher(alphaArguments);
      assertThat(newPortMatcher.find()).isTrue();
      assertThat(newPortMatcher.group(1)).isNotEqualTo(Integer.toString(portHolder.getLocalPort()));
      assertThat(betaArguments).contains("--seed 127.0.0.1:" + newPortMatcher.group(1) + " ");
    }
  }

  @Test
  void startsOnlyNamedNodes() {
    cli.run("mosixd start --local 3");
    cli.run("mosixd stop");
    assertThat(cli.run("mosixd start beta gamma -o quiet").out()).isEqualTo("beta\ngamma\n");
    assertThat(cli.run("mosixd status alpha").status()).isEqualTo(1);
  }

  @Test
  void suggestsNameForMistypedNode() {
    cli.run("mosixd start --local 3");
    for (String subcommand : List.of("start", "stop", "status")) {
      assertThat(cli.run("mosixd " + subcommand + " gama").err())
          .as(subcommand)
          .startsWith("mosixd: ")
          .contains(" node named 'gama' on this machine")
          .endsWith("\nhint: did you mean gamma?\n");
    }
  }

  @Test
  void rejectsUnknownNodeNameWithoutSaving() throws IOException {
    CliResult result = cli.run("mosixd start foo");
    assertThat(result.status()).isEqualTo(2);
    assertThat(result.err()).startsWith("mosixd: you have no node named 'foo'");
    assertThat(cli.run("mosixd start --local 1").status()).isZero();
    assertThat(daemonInvocations().getFirst()).doesNotContain("foo");
  }

  @Test
  void doesNotSaveOptionsOfFailedStart() throws IOException {
    Path failureMarker = Files.writeString(directory.resolve("broken"), "");
    assertThat(cli.run("mosixd start --name q -- --bogus 1").status()).isEqualTo(1);
    assertThat(cli.run("mosixd status q").err())
        .startsWith("mosixd: you have no running node named 'q'");
    Files.delete(failureMarker);
    assertThat(cli.run("mosixd start --name q").status()).isZero();
    cli.run("mosixd stop");
    Files.writeString(failureMarker, "");
    assertThat(cli.run("mosixd start --name q -- --bogus 2").status()).isEqualTo(1);
    Files.delete(failureMarker);
    assertThat(cli.run("mosixd start").status()).isZero();
    assertThat(daemonInvocations().getLast()).doesNotContain("--bogus");
  }

  @Test
  void ignoresNewOptionsForRunningNode() throws IOException {
    cli.run("mosixd start --local 1");
    CliResult result = cli.run("mosixd start -- --bogus");
    assertThat(result.err())
        .isEqualTo("mosixd: alpha is already running; the new options were ignored\n");
    assertThat(Files.readString(LocalNodeSettings.file(directory.resolve("state/mosey"))))
        .doesNotContain("bogus");
  }

  @Test
  void changesRoleOnlyOfNamedNode() throws IOException {
    cli.run("mosixd start --local 2");
    CliResult refusal =
        new CliResult(
            1,
            "",
            """
            remoted: refusing to change the role of alpha, beta
            hint: run 'remoted start --name NAME' to change one node's role or to create a new node
            """);
    assertThat(cli.run("remoted start")).isEqualTo(refusal);
    assertThat(cli.run("remoted start --name beta").err())
        .isEqualTo("remoted: beta is already running; the new options were ignored\n");
    cli.run("mosixd stop");
    assertThat(cli.run("remoted start")).isEqualTo(refusal);
    assertThat(daemonInvocations()).hasSize(2);
    assertThat(cli.run("remoted start --name beta").err()).isEmpty();
    assertThat(daemonInvocations().getLast()).contains("--name beta ", " --role host");
    assertThat(cli.run("mosixd start").err()).isEmpty();
    assertThat(daemonInvocations().getLast()).contains("--name alpha ").doesNotContain("--role");
  }

  @Test
  void startsNodeWithMatchingRoleWithoutName() throws IOException {
    cli.run("qmd start --name q -- --label steady");
    cli.run("mosixd stop");
    assertThat(cli.run("qmd start").err()).isEmpty();
    assertThat(cli.run("qmd start").err()).isEmpty();
    assertThat(daemonInvocations()).hasSize(2);
    assertThat(daemonInvocations().getLast())
        .isEqualTo(daemonInvocations().getFirst())
        .contains(" --role home");
  }

  @Test
  void newOptionReplacesOnlySameSavedOption() throws IOException {
    cli.run("remoted start --name q --slots 4 -- --label fast --resource gpu=2 --label big");
    cli.run("mosixd stop");
    assertThat(cli.run("mosixd start --slots 8").err()).isEmpty();
    assertThat(daemonInvocations().getLast())
        .contains(" --label fast --label big --resource gpu=2 --role host --slots 8");
    cli.run("mosixd stop");
    assertThat(cli.run("mosixd start -- --label= --resource=gpu=1").err()).isEmpty();
    assertThat(daemonInvocations().getLast())
        .contains(" --resource=gpu=1 --role host --slots 8")
        .doesNotContain("--label");
  }

  @Test
  void takesTheDataDirectoryThatTheDaemonAsksFor() throws IOException {
    assertThat(cli.run("mosixd start --name alpha --data /scratch/ann").status()).isZero();
    cli.run("mosixd stop");
    cli.run("mosixd start");
    assertThat(daemonInvocations())
        .hasSize(2)
        .allMatch(line -> line.contains("--data /scratch/ann"));
    cli.run("mosixd stop");
    assertThat(cli.run("mosixd start --fresh --data /scratch/ann").err())
        .contains("--fresh does not delete", "/scratch/ann");
  }

  @Test
  void restoresBackupOnlyOnFirstStart() throws IOException {
    cli.run("mosixd start --name alpha -- --label fast --restore-from /backup");
    cli.run("mosixd stop");
    cli.run("mosixd start");
    assertThat(daemonInvocations().getFirst()).contains("--label fast --restore-from /backup");
    assertThat(daemonInvocations().getLast())
        .contains("--label fast")
        .doesNotContain("restore-from");
  }

  @Test
  void doesNotStartRunningNodeAgain() throws IOException {
    cli.run("mosixd start --local 1");
    assertThat(cli.run("mosixd start --local 2").out())
        .isEqualTo(
            """
            alpha is already up: %1$s
            beta is up: %1$s
            """
                .formatted(node.url()));
    assertThat(daemonInvocations()).hasSize(2);
    assertThat(cli.run("mosixd start --local 2 --fresh").err())
        .isEqualTo(
            """
            mosixd: cannot use --fresh while alpha is running
            hint: run 'mosixd stop' first
            """);
  }

  @Test
  void freshDeletesData() throws IOException {
    cli.run("mosixd start --local 1");
    cli.run("mosixd stop");
    Path journal = directory.resolve("state/mosey/alpha/journal");
    Files.createDirectories(journal.getParent());
    Files.writeString(journal, "x");
    assertThat(cli.run("mosixd start --local 1").status()).isZero();
    assertThat(journal).exists();
    cli.run("mosixd stop");
    assertThat(cli.run("mosixd start --local 1 --fresh").status()).isZero();
    assertThat(journal).doesNotExist();
  }

  @Test
  void statusFailsWhenAnyNodeIsDown() {
    assertThat(cli.run("mosixd status"))
        .isEqualTo(
            new CliResult(1, "", "mosixd: you have not started any nodes on this machine\n"));
    cli.run("mosixd start --local 2");
    assertThat(cli.run("mosixd status").status()).isZero();
    assertThat(cli.run("mosixd stop --node http://127.0.0.1:1").status()).isEqualTo(1);
    cli.run("mosixd stop beta");
    CliResult result = cli.run("mosixd status");
    assertThat(result.status()).isEqualTo(1);
    assertThat(result.out()).contains("alpha  up").contains("beta   down");
    assertThat(cli.run("mosixd status --json").out())
        .contains("{\"name\":\"beta\",\"state\":\"down\"}");
  }

  @Test
  void restartWaitsForRestartInProgress() throws IOException {
    cli.run("mosixd start --name beta");
    long originalPid = pid("beta");
    Path note = directory.resolve(".config/mosey/run/beta.json");
    try (FakeNode oldDaemon = new FakeNode()) {
      Files.writeString(note, Files.readString(note).replace(node.url(), oldDaemon.url()));
      oldDaemon.beforeResponse(
          "POST /nodes/beta/restart",
          () -> {
            oldDaemon.stop();
            signal("USR1", originalPid);
          });
      assertThat(cli.run("mosixd restart beta"))
          .isEqualTo(new CliResult(0, "beta was restarted: " + node.url() + "\n", ""));
    }
  }

  @Test
  void restartKeepsDaemonPid() throws IOException {
    cli.run("mosixd start --local 2");
    long originalPid = pid("beta");
    node.on("POST /nodes/beta/restart", "{\"node\":\"beta\",\"message\":\"beta restarts\"}");
    node.beforeResponse("POST /nodes/beta/restart", () -> signal("USR1", originalPid));
    assertThat(cli.run("mosixd restart beta"))
        .isEqualTo(new CliResult(0, "beta was restarted: " + node.url() + "\n", ""));
    assertThat(daemonInvocations()).hasSize(3);
    assertThat(daemonInvocations().getLast()).contains("--name beta");
    assertThat(pid("beta")).isEqualTo(originalPid);
  }

  /**
   * The first node restarts only when the last receives its request, so a sequential restart would
   * time out.
   */
  @Test
  void restartsNodesInParallelWhenSettingsWereChecked() throws IOException {
    cli.run("mosixd start --local 2");
    long alphaPid = pid("alpha");
    long betaPid = pid("beta");
    for (String name : List.of("alpha", "beta")) {
      node.on(
          "POST /nodes/" + name + "/restart",
          "{\"node\":\"%1$s\",\"message\":\"%1$s restarts\",\"checked\":true}".formatted(name));
    }
    node.beforeResponse(
        "POST /nodes/beta/restart",
        () -> {
          signal("USR1", betaPid);
          signal("USR1", alphaPid);
        });
    assertThat(cli.run("mosixd restart --patience 20s").out())
        .isEqualTo("alpha was restarted: %1$s\nbeta was restarted: %1$s\n".formatted(node.url()));
  }

  @Test
  void uncheckedRestartStopsWhenFirstNodeFails() throws IOException {
    cli.run("mosixd start --local 2");
    long alphaPid = pid("alpha");
    node.on("POST /nodes/alpha/restart", "{\"node\":\"alpha\",\"message\":\"alpha restarts\"}");
    node.beforeResponse("POST /nodes/alpha/restart", () -> signal("TERM", alphaPid));
    Files.writeString(directory.resolve("broken"), "");
    assertThat(cli.run("mosixd restart").status()).isEqualTo(1);
    assertThat(node.requestLines()).noneMatch(line -> line.contains("beta/restart"));
  }

  @Test
  void restartReportsNoRunningNodes() {
    assertThat(cli.run("mosixd restart"))
        .isEqualTo(new CliResult(0, "", "mosixd: you have no running nodes on this machine\n"));
  }

  @Test
  void reportsRejectedRestart() {
    cli.run("mosixd start --local 1");
    node.on("POST /nodes/alpha/restart", 422, "{\"title\":\"not now\",\"hint\":\"later\"}");
    CliResult result = cli.run("mosixd restart");
    assertThat(result.status()).isEqualTo(1);
    assertThat(result.err()).contains("not now").contains("hint: later");
  }

  /**
   * Otherwise invited nodes would connect to the new address while the node listens on the old one.
   */
  @Test
  void inviteSavesNewAddressEvenIfRestartFails() throws IOException {
    new KeyDirectory(directory.resolve(".config/mosey")).write(TestKeys.material());
    cli.run("mosixd start --local 1");
    long alphaPid = pid("alpha");
    node.on(
        "GET /nodes?limit=500",
        "{\"items\":[{\"name\":\"alpha\",\"state\":\"up\",\"address\":\"127.0.0.1:1\"}]}");
    node.on("POST /nodes/alpha/restart", "{\"node\":\"alpha\",\"message\":\"alpha restarts\"}");
    node.beforeResponse("POST /nodes/alpha/restart", () -> signal("KILL", alphaPid));
    assertThat(cli.run("moskey invite --host 127.0.0.2").err()).contains("did not come back up");
    cli.run("mosixd start");
    assertThat(daemonInvocations().getLast()).contains("--host 127.0.0.2");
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
  void printsDaemonStartupError() throws IOException {
    Files.writeString(directory.resolve("broken"), "");
    assertThat(cli.run("mosixd start --local 1"))
        .isEqualTo(
            new CliResult(
                1,
                "",
                """
                mosixd: alpha did not start: port 1 is in use
                hint: another
                """));
  }

  @Test
  void startTimesOutWhenNodeIsNeverReady() {
    node.on("GET /ready", 503, "{}").on("GET /ready", 503, "{}");
    try (FakeNode unreadyNode = new FakeNode()) {
      unreadyNode.on("GET /ready", 503, "{}");
      Path script = directory.resolve("mosd");
      try {
        Files.writeString(script, SCRIPT.formatted(directory, unreadyNode.url()));
      } catch (IOException e) {
        throw new java.io.UncheckedIOException(e);
      }
      assertThat(cli.run("mosixd start --local 1 --patience 1s").err())
          .startsWith("mosixd: alpha is not ready yet\n");
    }
  }

  @Test
  void reportsAndStopsStartingNode() throws IOException {
    Files.writeString(directory.resolve("mosd"), "#!/bin/sh\nexec sleep 100\n");
    assertThat(cli.run("mosixd start --local 1 --patience 100ms").status()).isEqualTo(1);
    assertThat(cli.run("mosixd status --json").out()).contains("\"state\":\"starting\"");
    assertThat(cli.run("mosixd start --patience 100ms").err())
        .startsWith("mosixd: alpha is not ready yet\n");
    assertThat(cli.run("mosixd stop")).isEqualTo(new CliResult(0, "alpha has stopped\n", ""));
    assertThat(cli.run("mosixd status --json").out()).contains("\"state\":\"down\"");
  }

  @Test
  void doesNotBlameStoppedNodesForSlowStart() throws IOException {
    Files.writeString(directory.resolve("mosd"), "#!/bin/sh\nexec sleep 100\n");
    assertThat(cli.run("mosixd start --local 2 --patience 100ms").status()).isEqualTo(1);
    assertThat(cli.run("mosixd stop").status()).isZero();
    assertThat(cli.run("mosixd start beta --patience 100ms").err())
        .startsWith(
            "mosixd: beta is not ready yet\nhint: the node is still starting; see the log at ");
    assertThat(cli.run("mosixd stop").status()).isZero();
  }

  @Test
  void discardNeedsForceIfClusterHasOtherNodesAndKeepsThose() {
    cli.run("mosixd start --local 2");
    cli.run("mosixd start --name real");

    assertThat(cli.run("mosixd discard").status()).isOne();
    assertThat(cli.run("mosixd status -o quiet").out()).isEqualTo("alpha\nbeta\nreal\n");

    assertThat(cli.run("mosixd discard --force").status()).isZero();
    assertThat(cli.run("mosixd status -o quiet").out()).isEqualTo("real\n");
  }
}
