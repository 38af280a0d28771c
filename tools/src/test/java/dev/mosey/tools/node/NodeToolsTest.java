package dev.mosey.tools.node;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.protocol.key.InvitationLine;
import dev.mosey.protocol.key.KeyDirectory;
import dev.mosey.protocol.key.KeyMaterial;
import dev.mosey.protocol.key.RunNote;
import dev.mosey.tools.CliRunner;
import dev.mosey.tools.CliRunner.CliResult;
import dev.mosey.tools.TestKeys;
import dev.mosey.tools.ToolTestBase;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;

class NodeToolsTest extends ToolTestBase {
  private static final String NODES =
      "{\"items\":[{\"name\":\"alpha\",\"state\":\"up\",\"mode\":\"open\",\"load\":0.5,"
          + "\"speed\":1.0,\"cores\":2,\"slots\":2,\"running\":1,\"waiting\":3,"
          + "\"memory_total_mb\":8192,\"memory_free_mb\":1024,\"age_seconds\":0.4,"
          + "\"address\":\"10.0.0.5:17355\",\"http\":\"https://10.0.0.5:7626\",\"labels\":[\"live\"]},"
          + "{\"name\":\"beta\",\"state\":\"away\",\"away\":\"2030-01-01T00:00:00Z\"}]}";
  private static final String RUNNING_TASKS =
      "{\"items\":[{\"id\":\"alpha.18.3\",\"job\":\"alpha.18\",\"user\":\"ann\",\"host\":\"beta\","
          + "\"state\":\"running\",\"cpu_seconds\":75.0,\"rss_bytes\":104857600,"
          + "\"home\":\"alpha\",\"incarnation\":2,\"lease_seconds\":10.0,\"move\":\"never\","
          + "\"cant_move\":\"attached\",\"moves\":[{}],\"command\":[\"sim\",\"--seed\",\"3\"]}]}";

  @Test
  void mospsListsTasksWithHosts() {
    node.on("GET /processes?mine=true&limit=500", RUNNING_TASKS);
    assertThat(cli.run("mosps"))
        .isEqualTo(
            new CliResult(
                0,
                """
                PID         USER  HOST  STATE    CPU   MEM   TIME  COMMAND
                alpha.18.3  ann   beta  running    -  100M  1m15s  sim --seed 3
                """,
                ""));
    assertThat(cli.run("mosps -o wide").out())
        .contains("HOME   INC  NMIGS  LEASE  JOB       CANTMOVE  FRZ  COMMAND")
        .contains(
            "alpha    2      1  10s    alpha.18  attached  N/A  sim".replace("10s    ", "  10s  "));
    assertThat(cli.run("mosps --json").out()).isEqualTo(RUNNING_TASKS + "\n");
    assertThat(cli.run("mosps -o quiet").out()).isEqualTo("alpha.18.3\n");
    node.on("GET /processes?user=ann&node=beta&limit=500", RUNNING_TASKS);
    assertThat(cli.run("mosps -a --user ann --host beta -o quiet").out()).isEqualTo("alpha.18.3\n");
  }

  @Test
  void mospsFiltersLocalTasksAndGuests() {
    node.on(
        "GET /processes?mine=true&limit=500",
        "{\"items\":[{\"id\":\"alpha.1\",\"home\":\"alpha\",\"host\":\"alpha\"},"
            + "{\"id\":\"alpha.2\",\"home\":\"alpha\",\"host\":\"beta\"}]}");
    assertThat(cli.run("mosps -L -o quiet").out()).isEqualTo("alpha.1\n");
    assertThat(cli.run("mosps -O -o quiet").out()).isEqualTo("alpha.2\n");
    assertThat(cli.run("mosps -V -o quiet").out()).isEqualTo("alpha.2\n");
    assertThat(cli.run("mosps -L -O -o quiet").out()).isEqualTo("alpha.1\nalpha.2\n");
  }

  @Test
  void mospsFiltersByJobIdOrName() {
    node.on(
        "GET /processes?mine=true&limit=500",
        "{\"items\":[{\"id\":\"alpha.18.3\",\"job\":\"alpha.18\",\"name\":\"sim\"},"
            + "{\"id\":\"alpha.19\",\"job\":\"alpha.19\",\"name\":\"nightly\"},"
            + "{\"id\":\"beta.4\",\"job\":\"beta.4\",\"name\":\"nightly\"}]}");
    assertThat(cli.run("mosps -J nightly -o quiet").out()).isEqualTo("alpha.19\nbeta.4\n");
    assertThat(cli.run("mosps -J alpha.18 -o quiet").out()).isEqualTo("alpha.18.3\n");
    assertThat(cli.run("mosps -J none -o quiet")).isEqualTo(new CliResult(0, "", ""));
  }

  @Test
  void wrapsTableWiderThanTerminal() {
    node.on("GET /processes?mine=true&limit=500", RUNNING_TASKS);
    String output =
        cli.onTerminal()
            .withEnv("NO_COLOR", "1")
            .withEnv("COLUMNS", "80")
            .run("mosps -o wide")
            .out();
    assertThat(output)
        .isEqualTo(
            """
            PID        USER HOST STATE   CPU  MEM  TIME HOME  INC NMIGS LEASE JOB
                CANTMOVE FRZ COMMAND
            alpha.18.3 ann  beta running   - 100M 1m15s alpha   2     1   10s alpha.18
                attached N/A sim --seed 3
            """);
  }

  @Test
  void migrateReportsOutcome() {
    String movedResponse =
        "{\"id\":\"alpha.3\",\"from\":\"alpha\",\"to\":\"beta\",\"moved\":true,"
            + "\"message\":\"alpha.3 moved from alpha to beta in 34 ms\"}";
    node.on("POST /processes/alpha.3/migrate", movedResponse);
    assertThat(cli.run("migrate alpha.3 beta"))
        .isEqualTo(new CliResult(0, "alpha.3 moved from alpha to beta in 34 ms\n", ""));
    assertThat(node.requests().getLast().body()).isEqualTo("{\"target\":\"beta\",\"wait\":true}");
    cli.run("migrate alpha.3 home --no-wait");
    assertThat(node.requests().getLast().body()).isEqualTo("{\"target\":\"home\",\"wait\":false}");
    String refusedResponse = "{\"moved\":false,\"message\":\"beta has no room\"}";
    node.on("POST /processes/alpha.4/migrate", refusedResponse);
    assertThat(cli.run("migrate alpha.4 beta"))
        .isEqualTo(
            new CliResult(
                1,
                "",
                """
                migrate: beta has no room
                hint: run 'mosq why alpha.4' to see which nodes can accept the process
                """));
    assertThat(cli.run("migrate alpha.4 beta --json"))
        .isEqualTo(new CliResult(1, refusedResponse + "\n", ""));
  }

  @Test
  void migrateJobReportsEachTaskWithHintOnRefusal() {
    node.on(
        "GET /jobs?mine=true&scope=cluster&name=sim&limit=500",
        "{\"items\":[{\"id\":\"alpha.3\",\"name\":\"sim\"}]}");
    node.on(
        "GET /processes?mine=true&limit=500",
        "{\"items\":[{\"id\":\"alpha.3.0\",\"job\":\"alpha.3\"},"
            + "{\"id\":\"alpha.3.1\",\"job\":\"alpha.3\"},"
            + "{\"id\":\"alpha.4\",\"job\":\"alpha.4\"}]}");
    node.on(
        "POST /processes/alpha.3.0/migrate", "{\"moved\":true,\"message\":\"alpha.3.0 moved\"}");
    node.on("POST /processes/alpha.3.1/migrate", "{\"moved\":false,\"message\":\"beta is full\"}");
    assertThat(cli.run("migrate -j sim beta"))
        .isEqualTo(
            new CliResult(
                1,
                "alpha.3.0 moved\n",
                "migrate: beta is full\n"
                    + "hint: run 'mosq why alpha.3.1' to see which nodes can accept the"
                    + " process\n"));
    String errorJson =
        "{\"code\":\"refused\",\"message\":\"beta is full\","
            + "\"hint\":\"run 'mosq why alpha.3.1' to see which nodes can accept the process\"}";
    assertThat(cli.run("migrate -j sim beta -o json").out())
        .isEqualTo(
            "{\"items\":[{\"moved\":true,\"message\":\"alpha.3.0 moved\"}],\"error\":"
                + errorJson
                + ",\"errors\":["
                + errorJson
                + "]}\n");
  }

  @Test
  void migrateFreezeReportsCheckpointSize() {
    node.on(
        "POST /processes/alpha.3/migrate",
        "{\"id\":\"alpha.3\",\"moved\":true,\"bytes\":12,"
            + "\"message\":\"alpha.3 is frozen: 12 bytes at its home, in 40 ms\"}");
    assertThat(cli.run("migrate alpha.3 freeze"))
        .isEqualTo(new CliResult(0, "alpha.3 is frozen: 12 bytes at its home, in 40 ms\n", ""));
    assertThat(node.requests().getLast().body()).isEqualTo("{\"target\":\"freeze\",\"wait\":true}");
  }

  @Test
  void mospsDistinguishesManualAndAutomaticFreeze() {
    node.on(
        "GET /processes?mine=true&limit=500",
        "{\"items\":["
            + "{\"id\":\"alpha.1\",\"state\":\"frozen\",\"frozen\":\"hand\",\"move\":\"live\"},"
            + "{\"id\":\"alpha.2\",\"state\":\"frozen\",\"frozen\":\"load\",\"move\":\"live\"},"
            + "{\"id\":\"alpha.3\",\"state\":\"running\",\"move\":\"checkpoint\"}]}");
    assertThat(cli.run("mosps -o wide").out().lines())
        .satisfiesExactly(
            header -> assertThat(header).contains("FRZ"),
            first -> assertThat(first).contains("  M  "),
            second -> assertThat(second).contains("  A  "),
            third -> assertThat(third).doesNotContain("  M  ", "  A  ", "N/A"));
  }

  @Test
  void mosctlShowsNodes() {
    node.on("GET /nodes?limit=500", NODES);
    assertThat(cli.run("mosctl status"))
        .isEqualTo(
            new CliResult(
                0,
                """
                NODE   STATE  MODE  LOAD  SPEED  CORES  RUN  WAIT  FREE   MEM   AGE  NOTE
                alpha  up     open  0.50   1.00      2  1/2     3  1.0G  8.0G  0.4s  -
                beta   away   -        -      -      -    -     -     -     -     -  %s
                """
                    .formatted("unreachable since 2030-01-01T00:00:00"),
                ""));
    assertThat(cli.run("mosctl status -o wide").err()).contains("live migration is available");
    assertThat(cli.onTerminal().withEnv("COLUMNS", "80").run("mosctl status").err())
        .as("notes that do not fit in the table")
        .startsWith("mosctl: beta: unreachable since 2030-01-01T00:00:00\n");
    assertThat(cli.run("mosctl status --json").out()).isEqualTo(NODES + "\n");
    assertThat(cli.run("mosctl whois 10.0.0.5"))
        .isEqualTo(
            new CliResult(
                0,
                "NODE   ADDRESS         HTTP\nalpha  10.0.0.5:17355  https://10.0.0.5:7626\n",
                ""));
    assertThat(cli.run("mosctl whois 10.9.9.9").status()).isEqualTo(1);
  }

  @Test
  void statusOfUnreachableNodeOmitsLiveMigrationNote() {
    node.on("GET /nodes/beta", "{\"name\":\"beta\",\"state\":\"away\"}");
    CliResult result = cli.run("mosctl status beta");
    assertThat(result.status()).isZero();
    assertThat(result.err()).isEmpty();
  }

  @Test
  void showsExpectedGossipAgeOnlyWhenReported() {
    String ages = "{\"items\":[{\"name\":\"alpha\",\"moves_pay\":\"moves pay\",\"ages\":{%s}}]}";
    node.on("GET /nodes?limit=500", ages.formatted("\"average\":0.5,\"maximal\":1"));
    assertThat(cli.run("mosctl status -o wide").out())
        .endsWith("0.50 s old on average, 1.00 s at most; moves pay\n");
    node.on("GET /nodes?limit=500", ages.formatted("\"average\":1,\"maximal\":1,\"expected\":2"));
    cli.run("mosctl status -o quiet");
    assertThat(cli.run("mosctl status -o wide").out())
        .endsWith("1.00 s at most (expected average: 2.00 s); moves pay\n");
  }

  @Test
  void mosctlSendsNodeActionsAndListsRemainingTasks() {
    node.on(
        "POST /nodes/beta/drain",
        "{\"node\":\"beta\",\"message\":\"drained but for 1\",\"left\":[\"alpha.3\"]}");
    assertThat(cli.run("mosctl drain beta --deadline 2m"))
        .isEqualTo(
            new CliResult(1, "beta: drained but for 1\n", "mosctl: still on beta: alpha.3\n"));
    assertThat(node.requests().getLast().body())
        .as("a longer deadline takes several requests")
        .isEqualTo("{\"deadline_seconds\":60}");
    node.on("POST /nodes/beta/shutdown", "{\"node\":\"beta\",\"message\":\"shuts down\"}");
    cli.run("mosctl shutdown beta");
    assertThat(node.requests().getLast().body())
        .as("the node uses its configured drain timeout")
        .isEqualTo("{}");
    node.on("POST /nodes/beta/setspeed", "{\"node\":\"beta\",\"message\":\"speed 1.5\"}");
    assertThat(cli.run("mosctl setspeed 1.5 beta").out()).isEqualTo("beta: speed 1.5\n");
    assertThat(node.requests().getLast().body()).isEqualTo("{\"speed\":1.5}");
  }

  private static final String TASKS_ACROSS_NODES =
      """
      {"items":[
      {"id":"beta.1","home":"beta","host":"alpha","state":"running"},
      {"id":"beta.2","home":"beta","host":"beta","state":"running"},
      {"id":"beta.3","home":"beta","host":"gamma","state":"running"},
      {"id":"alpha.4","home":"alpha","host":"gamma","state":"running"},
      {"id":"beta.5","home":"beta","host":"alpha","state":"frozen"}]}
      """;

  @Test
  void bringMigratesRemoteTasksHomeAndListsFailures() {
    node.on("GET /processes?limit=500", TASKS_ACROSS_NODES);
    node.on("POST /processes/beta.1/migrate", "{\"moved\":true,\"message\":\"came\"}");
    node.on("POST /processes/beta.3/migrate", 409, "{\"code\":\"refused\",\"title\":\"no room\"}");
    node.on("POST /processes/beta.3/migrate", "{\"moved\":true,\"message\":\"came\"}");
    assertThat(cli.run("mosctl bring beta"))
        .isEqualTo(
            new CliResult(
                1,
                "beta: brought back 1 of its own processes\n",
                "mosctl: no room\nmosctl: not brought back to beta: beta.3\n"));
    assertThat(node.requestLines().stream().filter(line -> line.startsWith("POST")))
        .containsExactly("POST /processes/beta.1/migrate", "POST /processes/beta.3/migrate");
    node.on("POST /nodes/beta/isolate", "{\"node\":\"beta\",\"message\":\"beta gave 2 away\"}");
    assertThat(cli.run("mosctl isolate beta -o json").out())
        .contains("\"away\":[]", "beta gave 2 away; brought back 2 of its own processes");
  }

  @Test
  void retireShutsDownOnlyWhenNoJobsRemain() {
    node.on("POST /nodes/beta/drain", "{\"node\":\"beta\",\"message\":\"drained\",\"left\":[]}");
    node.on("GET /jobs?scope=cluster&home=beta&limit=500", "{\"items\":[{\"id\":\"beta.7\"}]}");
    node.on("GET /jobs/beta.7/wait?timeout=1", "{\"id\":\"beta.7\",\"state\":\"waiting\"}");
    CliResult result = cli.run("mosctl retire beta --deadline 0.5s");
    assertThat(result.status()).isEqualTo(1);
    assertThat(result.err()).isEqualTo("mosctl: still on beta: beta.7\n");
    assertThat(node.requestLines()).doesNotContain("POST /nodes/beta/shutdown");
    node.on(
        "GET /jobs/beta.7/wait?timeout=1",
        "{\"id\":\"beta.7\",\"state\":\"done\",\"ended\":\"2030-01-01T00:00:00Z\"}");
    node.on("POST /nodes/beta/shutdown", "{\"node\":\"beta\",\"message\":\"shuts down\"}");
    String pending = "{\"id\":\"beta.7\",\"options\":{\"results\":\"pending\"}}";
    node.on("GET /history?scope=cluster&home=beta&limit=500", "{\"items\":[" + pending + "]}");
    node.on("GET /jobs/beta.7", pending);
    result = cli.run("mosctl retire beta --deadline 0.5s");
    assertThat(result.status()).isEqualTo(1);
    assertThat(result.out()).contains("results that have not returned");
    assertThat(node.requestLines()).doesNotContain("POST /nodes/beta/shutdown");

    node.on(
        "GET /history?scope=cluster&home=beta&limit=500",
        "{\"items\":[" + pending.replace("pending", "returned") + "]}");
    assertThat(cli.run("mosctl retire beta --deadline 0.5s").status()).isZero();
    assertThat(node.requestLines()).contains("POST /nodes/beta/shutdown");
  }

  @Test
  void subcommandWithImplicitNodeDoesNotFailOver() {
    node.on("GET /status", "{\"node\":\"alpha\"}");
    node.on("POST /nodes/alpha/block", "{\"node\":\"alpha\",\"message\":\"takes no guests\"}");
    assertThat(cli.run("mosctl block").out()).isEqualTo("alpha: takes no guests\n");
    cli.withEnv("MOSEY_NODE", "http://127.0.0.1:1," + node.url());
    assertThat(cli.run("mosctl block").status()).isEqualTo(3);
    assertThat(node.requests()).hasSize(2);
  }

  @Test
  void requiresNodeNameWhenSeveralRunLocally() throws IOException {
    KeyDirectory keys = new KeyDirectory(directory.resolve(".config/mosey"));
    Files.createDirectories(keys.run());
    RunNote.ofThisProcess("alpha", node.url(), null).leave(keys);
    RunNote.ofThisProcess("beta", "http://127.0.0.1:1", null).leave(keys);
    cli.withoutEnv("MOSEY_NODE");
    assertThat(cli.run("mosctl block"))
        .isEqualTo(
            new CliResult(
                2,
                "",
                """
                mosctl: no node given, and several of your nodes run on this machine: alpha, beta
                hint: name the node, e.g. 'mosctl block alpha'
                """));
    assertThat(cli.run("mosctl backup /backup").err())
        .endsWith("hint: name the node, e.g. 'mosctl backup /backup alpha'\n");
    node.on("POST /nodes/beta/block", "{\"node\":\"beta\",\"message\":\"takes no guests\"}");
    assertThat(cli.run("mosctl block beta").status()).isZero();
  }

  @Test
  void forgetRequiresConfirmation() {
    node.on("POST /nodes/beta/forget", "{\"node\":\"beta\",\"message\":\"forgotten\"}");
    assertThat(cli.onTerminal().withStdin("n\n").run("mosctl forget beta").status()).isEqualTo(1);
    assertThat(node.requests()).isEmpty();
    assertThat(cli.withStdin("y\n").run("mosctl forget beta").status()).isZero();
  }

  @Test
  void bestnodePrintsBestNodes() {
    node.on(
        "GET /nodes/best?memory_mb=2048&count=2",
        "{\"nodes\":[{\"node\":\"beta\",\"load_after\":0.5,\"why\":\"least loaded\"},"
            + "{\"node\":\"alpha\",\"load_after\":1.0,\"why\":\"next\"}]}");
    assertThat(cli.run("bestnode -m 2G -p 2")).isEqualTo(new CliResult(0, "beta\nalpha\n", ""));
    assertThat(cli.run("mosbestnode -v -m2G -p2").out())
        .isEqualTo("NODE   LOAD  WHY\nbeta   0.50  least loaded\nalpha  1.00  next\n");
    node.on("GET /nodes/best?count=1", "{\"nodes\":[]}");
    node.on("GET /nodes/best?count=1", "{\"nodes\":[{\"node\":\"beta\"}]}");
    assertThat(cli.run("bestnode"))
        .isEqualTo(
            new CliResult(
                1,
                "",
                """
                bestnode: no node can accept the process right now
                hint: add -w to wait until a node is available
                """));
    assertThat(cli.run("bestnode -w -G -u -n").out()).isEqualTo("beta\n");
  }

  @Test
  void bestnodeWrapsReasonsOnNarrowTerminal() {
    String reason = "load 1.00, 1.50 after it; speed 1.30; 2 of 2 slots free; 23163 MiB free";
    node.on(
        "GET /nodes/best?count=1",
        "{\"nodes\":[{\"node\":\"beta\",\"load_after\":0.5,\"why\":\"" + reason + "\"}]}");
    assertThat(
            cli.onTerminal()
                .withEnv("COLUMNS", "60")
                .run("bestnode -v")
                .out()
                .replaceAll("\\s+", " "))
        .endsWith(reason + " ");
  }

  @Test
  void setsAndPrintsRecommendedTunes() {
    node.on(
        "PATCH /tunes",
        """
        {"items":[{"name":"differential","value":"1"},{"name":"move","value":"live"},
          {"name":"system","value":"home"}]}
        """);
    assertThat(cli.run("tune --recommended -o quiet").out()).isEqualTo("move=live\nsystem=home\n");
    assertThat(node.requests().getLast().body())
        .isEqualTo(
            "{\"gpu-names\":\"index\",\"move\":\"live\","
                + "\"stable\":\"packages\",\"system\":\"home\"}");
    cli.run("tune --set system=host --recommended -o quiet");
    assertThat(node.requests().getLast().body())
        .isEqualTo(
            "{\"gpu-names\":\"index\",\"move\":\"live\","
                + "\"stable\":\"packages\",\"system\":\"host\"}");
  }

  @Test
  void showsAndSetsTunes() {
    String page =
        "{\"items\":[{\"name\":\"differential\",\"value\":\"0.3\",\"unit\":\"load\","
            + "\"default_value\":\"0.25\",\"range\":\"0 to 10\",\"meaning\":\"how much less\"}]}";
    node.on("GET /tunes", page).on("PATCH /tunes", page);
    assertThat(cli.run("tune").out())
        .isEqualTo(
            """
            TUNE          VALUE  UNIT  DEFAULT  MEANING
            differential  0.3    load  0.25     how much less
            """);
    assertThat(cli.run("mostune --set differential=0.3 -o quiet").out())
        .isEqualTo("differential=0.3\n");
    assertThat(node.requests().getLast().body()).isEqualTo("{\"differential\":\"0.3\"}");
  }

  @Test
  void rotateReportsNewKeyAndHoldersOfOldKey() throws IOException {
    String completeResponse =
        "{\"fingerprint\":\"ab12\",\"nodes\":[\"alpha\",\"beta\"],\"away\":[]}";
    String forcedResponse = "{\"fingerprint\":\"cd34\",\"nodes\":[\"alpha\"],\"away\":[\"beta\"]}";
    node.on("POST /key/rotate", completeResponse).on("POST /key/rotate", forcedResponse);
    assertThat(cli.run("moskey rotate"))
        .isEqualTo(
            new CliResult(
                0,
                "the cluster key is now ab12 on 2 nodes; earlier invitations are no longer valid\n",
                ""));
    assertThat(node.requests().getLast().body()).isEqualTo("{\"force\":false}");
    assertThat(cli.run("moskey rotate -o quiet").out()).isEqualTo("cd34\n");

    Path keys = directory.resolve(".config/mosey");
    new KeyDirectory(keys).write(TestKeys.material());
    CliResult result = cli.run("moskey rotate --force");
    assertThat(result.out()).startsWith("the cluster key is now cd34 on 1 node;");
    assertThat(result.err().lines())
        .satisfiesExactly(
            remoteWarning ->
                assertThat(remoteWarning)
                    .startsWith(
                        "moskey: beta still has the old key; on that machine, run 'moskey join "),
            localWarning ->
                assertThat(localWarning)
                    .startsWith("moskey: " + keys + " still has the old key; "));
    assertThat(node.requests().getLast().body()).isEqualTo("{\"force\":true}");
  }

  @Test
  void invitationTransfersKeyToAnotherMachine() throws IOException {
    KeyMaterial key = TestKeys.material();
    new KeyDirectory(directory.resolve(".config/mosey")).write(key);
    node.on("GET /nodes?limit=500", NODES);
    String command = cli.run("moskey invite").out();
    assertThat(command).startsWith("moskey join mosey1-").endsWith("\n");
    String line = command.strip().substring("moskey join ".length());
    assertThat(InvitationLine.parse(line).seeds()).containsExactly("10.0.0.5:17355");

    Path otherKeyDirectory = directory.resolve("other");
    CliRunner remoteCli =
        new CliRunner(directory).withEnv("MOSEY_KEY_DIR", otherKeyDirectory.toString());
    assertThat(remoteCli.runArgs(List.of("moskey", "join", "--no-start", line)))
        .isEqualTo(
            new CliResult(
                0,
                "saved cluster key " + key.fingerprint() + " in " + otherKeyDirectory + "\n",
                ""));
    assertThat(new KeyDirectory(otherKeyDirectory).read()).contains(key);
    assertThat(remoteCli.run("moskey show --token").out()).isEqualTo("secret\n");
    assertThat(remoteCli.withoutEnv("MOSEY_TOKEN").run("moskey show --token").out())
        .isEqualTo("tok\n");
    assertThat(remoteCli.run("moskey show -o quiet").out()).isEqualTo(key.fingerprint() + "\n");
    new KeyDirectory(otherKeyDirectory).write(TestKeys.material());
    assertThat(remoteCli.runArgs(List.of("moskey", "join", "--no-start", line)))
        .isEqualTo(
            new CliResult(
                1,
                "",
                "moskey: a key for another cluster already exists in "
                    + otherKeyDirectory
                    + "\n"
                    + "hint: stop the nodes that use that key, then add --replace to overwrite"
                    + " it\n"));
  }

  @Test
  void inviteRequiresNonLoopbackSeed() throws IOException {
    new KeyDirectory(directory.resolve(".config/mosey")).write(TestKeys.material());
    node.on("GET /nodes?limit=500", NODES.replace("10.0.0.5", "127.0.0.1"));
    assertThat(cli.run("moskey invite").err())
        .startsWith("moskey: all nodes listen on loopback only");
    assertThat(cli.run("moskey invite --seed 10.1.1.1:17355").status()).isZero();
  }

  @Test
  void closegridChangesNothingIfOneNameIsUnknown() {
    node.on("GET /partners", "{\"items\":[{\"name\":\"bio\"}]}");
    assertThat(cli.run("mosctl closegrid bio chme").err())
        .contains("no such partner cluster: chme");
    assertThat(node.requestLines()).containsExactly("GET /partners");
  }

  @Test
  void statusShowsEmptyDrainingNodeAsDrained() {
    node.on("GET /nodes/pc1", "{\"state\":\"up\",\"mode\":\"draining\",\"running\":0,\"slots\":2}");
    CliResult result = cli.run("mosctl status pc1");
    assertThat(result.out()).contains("drained");
    assertThat(result.err()).isEmpty();
  }

  @Test
  void migrateKeepsWaitingForLongMigration() {
    node.on(
        "POST /processes/alpha.3/migrate",
        409,
        "{\"code\":\"still_migrating\",\"title\":\"later\"}");
    String entry =
        "{'items':[{'at':'%d-01-01T00:00:00Z','from':'alpha','to':'beta','outcome':'%s',"
            + "'pause_seconds':2}]}";
    node.on("GET /moves?limit=1&id=alpha.3", entry.formatted(2001, "refused").replace('\'', '"'));
    node.on("GET /moves?limit=1&id=alpha.3", entry.formatted(2999, "moved").replace('\'', '"'));
    assertThat(cli.run("migrate alpha.3 beta"))
        .isEqualTo(
            new CliResult(0, "alpha.3 migrated from alpha to beta with a pause of 2000 ms\n", ""));
  }
}
