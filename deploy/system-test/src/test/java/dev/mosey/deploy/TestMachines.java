package dev.mosey.deploy;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import com.fasterxml.jackson.databind.JsonNode;
import dev.mosey.deploy.Installation.CommandResult;
import dev.mosey.machines.Machine;
import dev.mosey.machines.SeparateMachines;
import dev.mosey.machines.Testbed;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.function.Predicate;
import java.util.function.Supplier;

/**
 * A cluster of three {@link SeparateMachines} that share one directory, on the recommended tunes.
 * Commands run in a login session, and gamma's user has another name and home directory. They run
 * on alpha, in the shared directory, unless a method names another machine.
 */
final class TestMachines implements AutoCloseable {
  /** The lock of the test classes that use {@link #shared()}. */
  static final String SHARED_MACHINES_LOCK = "the shared separate machines";

  static final List<String> NODES = List.of("alpha", "beta", "gamma");

  private static final String CONFIG =
      """
      mosd.resource.gpu.devices = [GPU-0]
      mosd.home.sweep-after = 1m
      mosd.slots = 8
      mosd.files.copy-quota = 512M
      """;

  private static final String LIVE = "any program moves here";

  private static TestMachines shared;

  private final Testbed testbed =
      new Testbed(
          Installation.DISTRIBUTION,
          List.of(
              Machine.named("alpha").withLogin("user"),
              Machine.named("beta").withLogin("user"),
              Machine.named("gamma").withLogin("visitor")));
  private final Installation installation = new Installation(testbed);
  private final SeparateMachines machines = testbed.machines();
  private Path folder;

  TestMachines() {
    try {
      assumeTrue(testbed.hasMachines(), "needs user namespaces: " + testbed.unavailableReason());
      assumeTrue(machines.hasFuse(), "needs FUSE");
      folder = machines.share(installation.folder().resolve("shared"));
      installation.environment().put("MOSD_PROCESSES_LIVE_CRIU", writeCriuWrapper().toString());
      installation
          .environment()
          .put("MOSD_CONFIG", Files.writeString(folder.resolve("mosd.conf"), CONFIG).toString());
      testbed.useSmallSnapshots();
      testbed.start();
      NODES.forEach(this::awaitReady);
      testbed.setRecommendedTunes();
      testbed.awaitSnapshots();
    } catch (RuntimeException | AssertionError e) {
      close();
      throw e;
    } catch (IOException e) {
      close();
      throw new UncheckedIOException(e);
    }
  }

  /** Returns the cluster that several test classes use in turn. It stops when the JVM exits. */
  static TestMachines shared() {
    sharedForFiles().assumeLiveMigration();
    return sharedForFiles();
  }

  /** Like {@link #shared()}, for tests that do not need live migration. */
  static synchronized TestMachines sharedForFiles() {
    if (shared == null) {
      shared = new TestMachines();
    }
    return shared;
  }

  /** Writes a CRIU wrapper that fails restores on the node named in the file {@code fails-at}. */
  private Path writeCriuWrapper() throws IOException {
    String bundledPath = "lib/node/native/criu/criu";
    boolean isBundled = Files.exists(installation.binDirectory().resolveSibling(bundledPath));
    String criu =
        isBundled ? SeparateMachines.DISTRIBUTION.resolve(bundledPath).toString() : "criu";
    String script =
        """
        #!/bin/sh
        read -r node <"${0%%/*}/fails-at" && [ "$1 pc-$node" = "restore $(hostname)" ] && exit 1
        exec %s "$@"
        """
            .formatted(criu);
    Path wrapper = Files.writeString(folder.resolve("criu"), script);
    return Files.setAttribute(wrapper, "unix:mode", 0755);
  }

  /** Skips the test unless alpha can migrate programs. The other machines must then be able to. */
  void assumeLiveMigration() {
    assumeTrue(
        liveMigrationOn("alpha").equals(LIVE), () -> "needs CRIU: " + liveMigrationOn("alpha"));
    assertThat(NODES).map(this::liveMigrationOn).containsOnly(LIVE);
  }

  private String liveMigrationOn(String node) {
    return json("features", node).at("/items/0/live").asText();
  }

  /** Sends a signal to a machine's daemon. */
  void signalDaemon(String machine, String signal) {
    runOn(machine, "kill -" + signal + " " + installation.daemon(machine).pid()).ok();
  }

  /** Waits until the node answers and the cluster is complete. */
  void awaitReady(String node) {
    await(
        "the features of " + node,
        () -> run("features", node, "-o", "json").out(),
        features -> features.contains("\"live\":"));
    for (String observer : NODES) {
      await(
          observer + " to see three open nodes",
          () -> runOn(observer, "mosctl status -o json").out(),
          nodes -> nodes.split("\"mode\":\"open\"").length == NODES.size() + 1);
    }
  }

  String url(String node) {
    return testbed.url(node);
  }

  /** The directory that all machines share. */
  Path folder() {
    return folder;
  }

  /** Creates an empty directory that all machines share. */
  Path newFolder() throws IOException {
    return machines.chownToUser(Files.createTempDirectory(folder, "job-"));
  }

  /** Returns the path at which the test can access a file in a machine's home directory. */
  Path homeFile(String machine, String file) {
    return machines.file(machine, machines.home(machine).resolve(file));
  }

  CommandResult run(String... command) {
    return installation.run(commandOn("alpha", folder, command));
  }

  CommandResult run(Duration timeout, String... command) {
    return installation.run(timeout, commandOn("alpha", folder, command));
  }

  /** Runs a shell script on a machine, in the user's home directory there. */
  CommandResult runOn(String machine, String script) {
    return installation.run(commandOn(machine, machines.home(machine), "sh", "-c", script));
  }

  JsonNode json(String... command) {
    return installation.json(commandOn("alpha", folder, command));
  }

  String state(String id) {
    return json("mosq", "show", id).path("state").asText();
  }

  String host(String id) {
    return json("mosq", "show", id).path("host").asText();
  }

  <T> T await(String description, Supplier<T> probe, Predicate<T> condition) {
    return installation.await(description, probe, condition);
  }

  /** Kills a machine's daemon and all of its jobs at once. */
  void powerOff(String machine) {
    machines.powerOff(machine);
  }

  /** Starts a machine's daemon again and waits until the cluster is complete. */
  void powerOn(String machine) {
    runOn(machine, "mosixd start").ok();
    awaitReady(machine);
  }

  /** Replaces a machine's daemon while its jobs run, and waits until the cluster is complete. */
  void restart(String machine) {
    runOn(machine, "mosixd restart").ok();
    awaitReady(machine);
  }

  private String[] commandOn(String machine, Path directory, String... command) {
    return machines.command(machine, directory, command).toArray(String[]::new);
  }

  @Override
  public void close() {
    installation.close();
  }
}
