package dev.mosey.node.config;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.InstanceOfAssertFactories.STRING;

import dev.mosey.node.config.ConfigProblems.Problem;
import dev.mosey.policy.home.books.UserLimits;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

final class SettingsLoaderTest {
  @TempDir Path directory;
  private final ConfigProblems problems = new ConfigProblems();
  private final Map<String, Object> flags = new TreeMap<>(Map.of("name", "alpha"));
  private final Map<String, String> environment = new TreeMap<>(Map.of("HOME", "/home/ann"));

  @Test
  void defaultsAreValid() {
    NodeSettings settings = load(null);
    assertThat(problems.errors()).isEmpty();
    assertThat(problems.warnings()).isEmpty();
    assertThat(settings.network().port()).isEqualTo(17_355);
    assertThat(settings.network().httpPort()).isEqualTo(7626);
    assertThat(settings.network().isLoopback()).isTrue();
    assertThat(settings.machine().slots()).isEmpty();
    assertThat(settings.roles()).containsExactlyInAnyOrder("home", "host");
    assertThat(settings.data()).isEqualTo(Path.of("/home/ann/.local/state/mosey/alpha"));
    assertThat(settings.keyDirectory()).isEqualTo(Path.of("/home/ann/.config/mosey"));
  }

  @Test
  void listInAVariableMayHaveTheSyntaxOfTheFile() {
    for (String text : List.of("home,host", "[home, host]", " [\"home\", \"host\"] ")) {
      environment.put("MOSD_ROLE", text);
      assertThat(load(null).roles()).containsExactlyInAnyOrder("home", "host");
      assertThat(problems.errors()).as(text).isEmpty();
    }
  }

  @Test
  void bracketsOfAnIpv6AddressAreNoList() {
    for (String text : List.of("[fd00::5]", "[::1]:17355", "[fd00::5],[fd00::6]")) {
      environment.put("MOSD_SEED", text);
      assertThat(load(null).network().seeds()).hasSameSizeAs(text.split(","));
      assertThat(problems.errors()).as(text).isEmpty();
    }
  }

  @Test
  void wildcardBindIsNotLoopbackAndRejectsLoopbackHost() throws IOException {
    flags.put("bind-host", "0.0.0.0");
    assertThat(load(null).network().isLoopback()).isFalse();
    assertThat(problems.errors()).isEmpty();
    // An alias of 127.0.0.1, like Debian's host name for 127.0.1.1.
    flags.put("host", "2130706433");
    load(null);
    assertThat(problems.errors())
        .singleElement()
        .asString()
        .contains("resolves to the loopback address 127.0.0.1");
  }

  @Test
  void hostMayBeAutomaticUnlessBoundToOneAddress() {
    for (String host : List.of("auto", "10.8.0.0/24", "fd00::/64")) {
      flags.put("host", host);
      assertThat(load(null).network().isLoopback()).isFalse();
    }
    assertThat(problems.errors()).isEmpty();
    flags.put("bind-host", "10.8.0.1");
    load(null);
    assertThat(problems.errors()).singleElement().asString().contains("mosd.bind-host");
  }

  @Test
  void hostNameThatWorkedBeforeIsAcceptedOffline() throws IOException {
    // Without a network, systemd resolves the machine's name to a loopback address, like this one.
    flags.putAll(Map.of("host", "2130706433", "data", directory.toString()));
    Files.writeString(directory.resolve("address"), "2130706433 10.0.0.5/24 eth0\n");
    assertThat(load(null).network().isLoopback()).isFalse();
    assertThat(problems.errors()).isEmpty();
  }

  @Test
  void flagsOverrideEnvironmentWhichOverridesFile() throws IOException {
    Path file = writeConfig("mosd { port = 1, http-port = 1, slots = 1, seed = [\"c:3\"] }");
    environment.put("MOSD_PORT", "2");
    environment.put("MOSD_HTTP_PORT", "2");
    environment.put("MOSD_CLUSTER_STABLE_AFTER", "7s");
    environment.put("MOSD_RESOURCE", "gpu=2,licence=1.5");
    flags.put("port", "3");
    flags.put("seed", List.of("a:1", "b:2"));
    NodeSettings settings = load(file);
    assertThat(problems.errors()).isEmpty();
    assertThat(settings.network().port()).isEqualTo(3);
    assertThat(settings.network().httpPort()).isEqualTo(2);
    assertThat(settings.machine().slots()).hasValue(1);
    assertThat(settings.network().seeds()).hasToString("[a:1, b:2]");
    assertThat(settings.cluster().stableAfter()).isEqualTo(Duration.ofSeconds(7));
    assertThat(settings.machine().resources()).isEqualTo(Map.of("gpu", 2.0, "licence", 1.5));
  }

  @Test
  void perUserLimitsInheritDefaults() throws IOException {
    String defaultLimits = "mosd.books.each-user { cores = 8, memory = 2G }\n";
    UserLimits limits =
        load(writeConfig(
                defaultLimits + "mosd.books.users { ann.cores = 64, \"b.c\" { memory = 0 } }"))
            .policy()
            .books()
            .users();
    assertThat(problems.errors()).isEmpty();
    assertThat(limits.defaultLimit()).isEqualTo(new UserLimits.Limit(0, 0, 8, 2048));
    assertThat(limits.users())
        .isEqualTo(
            Map.of(
                "ann", new UserLimits.Limit(0, 0, 64, 2048),
                "b.c", new UserLimits.Limit(0, 0, 8, 0)));
  }

  @Test
  void rejectsInvalidUserLimitsWithLineNumbers() throws IOException {
    load(
        writeConfig(
            """
            mosd.books.each-user.memory = 64
            mosd.books.users {
            ann = 5
            bob.core = 4
            cid.cores = -1 }
            """));
    assertThat(problems.errors())
        .extracting(Problem::message)
        .satisfiesExactlyInAnyOrder(
            message ->
                assertThat(message).contains("memory limit is too small: must be at least 1M"),
            message -> assertThat(message).contains("mosd.conf:3", "users.ann is a section"),
            message ->
                assertThat(message)
                    .contains("mosd.conf:4", "cores, gpus, memory, running, time, waiting"),
            message ->
                assertThat(message)
                    .contains(
                        "mosd.conf:5", "'-1' for mosd.books.users.cid.cores: must be between"));
  }

  @Test
  void explicitDefaultValueCountsAsSet() throws IOException {
    String interval = "mosd.guests.report-interval = 5s\n";
    assertThat(load(writeConfig(interval)).policy().guests().reportIntervalMillis())
        .isEqualTo(5_000);
    Path fileWithBothKeys = writeConfig(interval + "mosd.processes.report-every = 1s\n");
    assertThat(load(fileWithBothKeys).policy().guests().reportIntervalMillis()).isEqualTo(1_000);
  }

  @Test
  void readsUtf16FileAndIncludeWithCrLineEndings() throws IOException {
    String text = "\ufeff# Größe\r\nmosd.slots = 3\r\ninclude \"more\"\r\n";
    Path file = directory.resolve("mosd.conf");
    Files.write(file, text.getBytes(StandardCharsets.UTF_16LE));
    Files.writeString(
        directory.resolve("more.conf"), "# of a Mac\rmosd.port = 7\rmosd.speed = x\r");
    NodeSettings settings = load(file);
    assertThat(settings.machine().slots()).hasValue(3);
    assertThat(settings.network().port()).isEqualTo(7);
    assertThat(problems.errors())
        .singleElement()
        .asString()
        .contains(directory.resolve("more.conf") + ":3: invalid value 'x' for mosd.speed");
  }

  @Test
  void rejectsInvalidUtf8AndTypographicQuotes() throws IOException {
    Path file = directory.resolve("mosd.conf");
    Files.write(file, "# a\n# caf\u00e9\n".getBytes(StandardCharsets.ISO_8859_1));
    load(file);
    load(writeConfig("mosd {\n  label = [\u201cssd\u201d]\n}\n"));
    assertThat(problems.errors())
        .extracting(Problem::message)
        .anyMatch(message -> message.startsWith(file + ":2: '# caf\ufffd' is not valid UTF-8"))
        .anyMatch(
            message -> message.contains(":2: the value of mosd.label begins with a typographic"));
  }

  @Test
  void reportsAllErrorsWithFileAndLine() throws IOException {
    Path file =
        writeConfig(
            """
            mosd {
              port = 99999
              role = [home, boss]
              cluster {
                heartbeat-interval = 2s
                stable-after = soon
                stable-afterr = 3s
              }
              seed = ["nowhere"]
            }
            """);
    flags.put("name", "a.b");
    load(file);
    assertThat(problems.errors())
        .extracting(Problem::message)
        .containsExactlyInAnyOrder(
            file + ":2: invalid value '99999' for mosd.port: must be between 0 and 65535",
            file + ":3: invalid value 'boss,home' for mosd.role",
            file
                + ":6: invalid value 'soon' for mosd.cluster.stable-after: expected a duration such"
                + " as 500ms, 10s or 5m",
            file + ":7: no such setting: mosd.cluster.stable-afterr",
            file + ":9: invalid seed 'nowhere': expected HOST:PORT, like 10.0.0.5:17355",
            "--name: invalid node name 'a.b': use 1 to 63 characters from a-z, 0-9, - and _ (no"
                + " dots)",
            file
                + ":5: mosd.cluster.heartbeat-pause is less than twice heartbeat-interval, so"
                + " healthy nodes would appear unreachable");
    assertThat(problems.errors())
        .extracting(Problem::hint)
        .contains("did you mean mosd.cluster.stable-after?", "use home, host or both");
  }

  @Test
  void freezeThresholdsRequireHysteresis() throws IOException {
    load(writeConfig("mosd.schedule.freeze { above-load = 3, below-load = 2, for-memory = on }"));
    assertThat(problems.errors()).isEmpty();
    assertThat(load(writeConfig("mosd.port = 1")).schedule().freeze().freezesOnLoad()).isFalse();
    Path file = writeConfig("mosd.schedule.freeze { above-load = 2, below-load = 2 }");
    load(file);
    assertThat(problems.errors())
        .extracting(Problem::message)
        .containsExactly(
            file + ":1: freeze.below-load = 2.0 must be lower than freeze.above-load = 2.0");
  }

  @Test
  void reportsAllDatabaseErrorsWithFileAndLine() throws IOException {
    Path file =
        writeConfig(
            """
            mosd.store {
              kind = postgresql
              postgresql {
                url = "postgres://somewhere"
                password-file = "/no/such/file"
                schema = "Mosey!"
                connections = 1
                right = 10m
              }
            }
            """);
    load(file);
    assertThat(problems.errors())
        .extracting(Problem::message)
        .containsExactlyInAnyOrder(
            file
                + ":4: mosd.store.postgresql.url = 'postgres://somewhere' is not a PostgreSQL JDBC"
                + " URL",
            file + ":5: cannot read mosd.store.postgresql.password-file /no/such/file",
            file + ":6: mosd.store.postgresql.schema = 'Mosey!' is not a valid schema name",
            file
                + ":7: invalid value '1' for mosd.store.postgresql.connections: must be between 2"
                + " and 100",
            file + ":8: mosd.store.postgresql.right is longer than open-timeout");
  }

  @Test
  void ignoresUnusedDatabaseSettingsButRejectsUnknownStore() throws IOException {
    NodeSettings settings = load(writeConfig("mosd.store.postgresql.schema = \"No!\""));
    assertThat(problems.errors()).isEmpty();
    assertThat(settings.sharing().shared()).isFalse();
    load(writeConfig("mosd.store.kind = mysql"));
    assertThat(problems.errors())
        .extracting(Problem::message)
        .containsExactly(
            directory.resolve("mosd.conf")
                + ":1: mosd.store.kind = mysql is not a valid store kind");
  }

  @Test
  void reportsOneErrorPerInvalidAutoSetting() {
    flags.put("slots", "-1");
    flags.put("speed", "fast");
    load(null);
    assertThat(problems.errors())
        .extracting(Problem::message)
        .hasSize(2)
        .anyMatch(message -> message.contains("'-1' for mosd.slots: must be between"))
        .anyMatch(message -> message.contains("'fast' for mosd.speed: expected a number"));
  }

  @Test
  void acceptsRenamedKeyWithWarning() throws IOException {
    Path file = writeConfig("mosd.seeds = [\"a:1\"]");
    assertThat(load(file).network().seeds()).hasToString("[a:1]");
    assertThat(problems.errors()).isEmpty();
    assertThat(problems.warnings())
        .containsExactly(
            new Problem(
                file + ":1: mosd.seeds has been renamed to mosd.seed",
                "use the new name; the old one still works"));
  }

  @Test
  void warnsAboutLikelyMissingUnit() throws IOException {
    Path file =
        writeConfig(
            """
            mosd.shutdown.drain = 90
            mosd.cluster.message-bytes = 65536
            mosd.schedule.move-patience = "00:10:00"
            mosd.cluster.join-patience = 10s
            """);
    load(file);
    assertThat(problems.errors()).isEmpty();
    assertThat(problems.warnings())
        .containsExactly(
            new Problem(
                file + ":1: mosd.shutdown.drain = 90 has no unit and is read as 90ms",
                "write 90s if you meant that, or 90ms to silence this warning"));
  }

  @Test
  void enforcesRangesInFileNamedLikeTheDefaults() throws IOException {
    load(
        Files.writeString(
            directory.resolve("reference.conf"), "# Range: 0 to 99999.\nmosd.port = 99999"));
    assertThat(problems.errors()).singleElement().asString().contains("between 0 and 65535");
  }

  @Test
  void warnsAboutNullValuesAndUsesDefaults() throws IOException {
    Path file = writeConfig("mosd.port = null\nmosd.books.users.\"a.b\".cores = null");
    assertThat(load(file).network()).isEqualTo(load(null).network());
    assertThat(problems.errors()).isEmpty();
    assertThat(problems.warnings())
        .extracting(Problem::message)
        .containsExactlyInAnyOrder(
            file + ":1: ignoring mosd.port: the value is null",
            file + ":2: ignoring mosd.books.users.\"a.b\".cores: the value is null");
  }

  @Test
  void loadsFileThatIncludesReleasedDefaultsAndRefersToThem() throws IOException {
    Path file =
        writeConfig(
            """
            include required("host-reference.conf")
            mosd.home.page-max = ${mosd.stream.connections-max}
            """);
    NodeSettings settings = load(file);
    assertThat(problems.errors()).isEmpty();
    assertThat(settings.home().pageMax()).isEqualTo(64);
  }

  @Test
  void rangeErrorExplainsImplicitUnit() throws IOException {
    Path file = writeConfig("mosd.schedule.move-patience = 600\nmosd.cluster.message-bytes = 64");
    load(file);
    assertThat(problems.errors())
        .extracting(Problem::message)
        .anyMatch(message ->
            message.endsWith(
                "must be between 1s and 86400s (a number without a unit means milliseconds)"))
        .anyMatch(message -> message.endsWith(" bytes (a number without a unit means bytes)"));
  }

  @Test
  void warnsAboutUnknownVariableButNotLauncherHeap() {
    environment.put("MOSD_HTPP_PORT", "1");
    environment.put("MOSD_HEAP", "2g");
    load(null);
    assertThat(problems.warnings())
        .containsExactly(
            new Problem(
                "ignoring environment variable MOSD_HTPP_PORT: no such setting",
                "did you mean MOSD_HTTP_PORT?"));
  }

  @Test
  void reportsOneErrorForMissingOrMalformedFile() throws IOException {
    load(directory.resolve("none.conf"));
    assertThat(problems.errors())
        .singleElement()
        .extracting(Problem::message)
        .asString()
        .isEqualTo("cannot read configuration file '" + directory.resolve("none.conf") + "'");
    ConfigProblems syntaxProblems = new ConfigProblems();
    Path file = writeConfig("mosd {\n port = [\n");
    SettingsLoader.load(flags, file, environment, syntaxProblems);
    assertThat(syntaxProblems.errors())
        .singleElement()
        .extracting(Problem::message)
        .asString()
        .startsWith(file + ":3: ");
  }

  @Test
  void digestCoversFailureDetectionSettings() {
    String defaultDigest = load(null).cluster().digest();
    environment.put("MOSD_CLUSTER_GOSSIP_INTERVAL", "1s");
    assertThat(load(null).cluster().digest()).isEqualTo(defaultDigest);
    environment.put("MOSD_CLUSTER_HEARTBEAT_PAUSE", "9s");
    assertThat(load(null).cluster().digest()).isNotEqualTo(defaultDigest);
  }

  @Test
  void multiUserModeIsOffByDefaultAndChangesDigest() {
    String defaultDigest = load(null).cluster().digest();
    assertThat(load(null).users().shared()).isFalse();
    environment.put("MOSD_USERS_SHARED", "on");
    assertThat(load(null).users())
        .isEqualTo(
            new MultiUserSettings(true, false, "mosey-admin", "", Path.of("/run/mosey/login")));
    assertThat(load(null).cluster().digest()).isNotEqualTo(defaultDigest);
  }

  @Test
  void rejectsInvalidUserNamesAndSocketPath() {
    environment.put("MOSD_USERS_ADMINISTRATORS", "a group");
    environment.put("MOSD_USERS_MACHINE_OWNER", "-x");
    environment.put("MOSD_USERS_LOGIN", "login");
    load(null);
    assertThat(problems.errors())
        .extracting(Problem::message)
        .containsExactlyInAnyOrder(
            "MOSD_USERS_ADMINISTRATORS: invalid user or group name 'a group'",
            "MOSD_USERS_MACHINE_OWNER: invalid user or group name '-x'",
            "MOSD_USERS_LOGIN: mosd.users.login must be an absolute path of at most 100"
                + " characters");
  }

  private NodeSettings load(Path file) {
    return SettingsLoader.load(flags, file, environment, problems);
  }

  private Path writeConfig(String text) throws IOException {
    return Files.writeString(directory.resolve("mosd.conf"), text);
  }

  @Test
  void derivesResourceCountFromDeviceList() throws IOException {
    Path file =
        writeConfig("mosd.resource { licence = 2, fpga.devices = [/dev/fpga0, /dev/fpga1] }");
    MachineSettings machine = load(file).machine();
    assertThat(problems.errors()).isEmpty();
    assertThat(machine.resources()).isEqualTo(Map.of("licence", 2.0, "fpga", 2.0));
    assertThat(machine.devices()).isEqualTo(Map.of("fpga", List.of("/dev/fpga0", "/dev/fpga1")));
    load(writeConfig("mosd.resource.fpga.device = [/dev/fpga0]"));
    assertThat(problems.errors())
        .singleElement()
        .extracting(Problem::message, STRING)
        .contains("expected named amounts such as gpu = 2 or fpga.devices = [/dev/fpga0]");
  }

  @Test
  void usesDetectedGpusUnlessOverridden() throws IOException {
    List<String> detectedGpus = List.of("cuda:0", "cuda:1");
    MachineSettings allGpus =
        load(writeConfig("")).machine().withGpus(detectedGpus, Set.of("H100"));
    assertThat(allGpus.resources()).isEqualTo(Map.of("gpu", 2.0));
    assertThat(allGpus.devices()).isEqualTo(Map.of("gpu", detectedGpus));
    assertThat(allGpus.labels()).containsExactly("H100");
    MachineSettings oneGpu =
        load(writeConfig("mosd.resource.gpu = 1")).machine().withGpus(detectedGpus, Set.of("H100"));
    assertThat(oneGpu.devices()).isEqualTo(Map.of("gpu", List.of("cuda:0")));
    for (String text : List.of("gpu = 0", "gpu = 3", "gpu.devices = [7]")) {
      MachineSettings explicitSettings = load(writeConfig("mosd.resource." + text)).machine();
      assertThat(explicitSettings.withGpus(detectedGpus, Set.of("H100")))
          .as(text)
          .isEqualTo(explicitSettings);
    }
    MachineSettings noGpus = load(writeConfig("")).machine();
    assertThat(noGpus.withGpus(List.of(), Set.of())).isEqualTo(noGpus);
  }

  @Test
  void rejectsInvalidResourceAndLabelNames() throws IOException {
    flags.put("label", List.of("ssd", "two words"));
    Path file = writeConfig("mosd.resource { GPU = 2, gpu = 1 }");
    load(file);
    assertThat(problems.errors())
        .containsExactlyInAnyOrder(
            new Problem(
                file + ":1: invalid resource name 'GPU'", "use only a-z, 0-9 and _, e.g. gpu"),
            new Problem(
                "--label: invalid label name 'two words'",
                "use only letters, digits, -, _ and dots, e.g. ssd"));
  }

  @Test
  void reportsUnknownSubstitution() throws IOException {
    for (String text :
        List.of(
            "mosd.port = ${nope}",
            "mosd.port = 1\nmosd.port = ${nope}",
            "mosd.name = a\nmosd.name = ${mosd.name}${nope}")) {
      ConfigProblems found = new ConfigProblems();
      SettingsLoader.load(Map.of(), writeConfig(text), Map.of(), found);
      assertThat(found.errors())
          .singleElement()
          .extracting(Problem::message)
          .asString()
          .contains("Could not resolve", "${nope}");
    }
  }

  @Test
  void warnsAboutEveryDurationWithoutUnit() throws IOException {
    load(writeConfig("mosd.gateway.grace = 1200"));
    assertThat(problems.warnings()).singleElement().asString().contains("is read as 1200ms");
  }
}
