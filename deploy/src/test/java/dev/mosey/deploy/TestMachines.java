package dev.mosey.deploy;

import com.fasterxml.jackson.databind.JsonNode;
import dev.mosey.deploy.Installation.Said;
import dev.mosey.machines.MachineNodes;
import dev.mosey.machines.SeparateMachines;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.stream.IntStream;

/**
 * A cluster of three {@link SeparateMachines} that share one directory. Commands run on alpha, in
 * that directory, unless a method names another machine.
 */
final class TestMachines implements AutoCloseable {
  /** The lock of the test classes that use {@link #shared()}. */
  static final String SHARED = "the shared separate machines";

  static final List<String> NODES = List.of("alpha", "beta", "gamma");

  private static final String CONFIG =
      """
      mosd.resource.gpu.devices = [GPU-0]
      mosd.home.sweep-after = 1m
      """;

  private static TestMachines shared;

  private final Installation outside = new Installation();
  private SeparateMachines machines;
  private Path folder;

  TestMachines() {
    try {
      machines =
          new SeparateMachines(
              outside.folder().resolve("machines"), outside.programs().getParent(), NODES);
      folder = machines.share(outside.folder().resolve("shared"));
      outside.environment().put("MOSD_PROCESSES_LIVE_CRIU", criuWrapper().toString());
      outside
          .environment()
          .put("MOSD_CONFIG", Files.writeString(folder.resolve("mosd.conf"), CONFIG).toString());
      start();
    } catch (IOException e) {
      close();
      throw new UncheckedIOException(e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new AssertionError("interrupted", e);
    }
  }

  /** Returns the cluster that several test classes use in turn. It stops when the JVM exits. */
  static synchronized TestMachines shared() {
    if (shared == null) {
      shared = new TestMachines();
      Runtime.getRuntime().addShutdownHook(new Thread(shared::close));
    }
    return shared;
  }

  /** Writes a CRIU wrapper that fails restores on the node named in the file {@code fails-at}. */
  private Path criuWrapper() throws IOException {
    String bundled = "lib/node/native/criu/criu";
    boolean isBundled = Files.exists(outside.programs().resolveSibling(bundled));
    String criu = isBundled ? SeparateMachines.DISTRIBUTION.resolve(bundled).toString() : "criu";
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

  private void start() throws IOException, InterruptedException {
    int first = Integer.parseInt(outside.environment().get("MOSD_PORT"));
    ProcessBuilder builder = new ProcessBuilder();
    builder.environment().putAll(outside.environment());
    List<Integer> ports = IntStream.range(first, first + 2 * NODES.size()).boxed().toList();
    MachineNodes.start(machines, builder, ports, "--slots", "8");
    NODES.forEach(this::awaitReady);
  }

  private void awaitReady(String node) {
    await(
        "live migration on " + node,
        () -> run("features", node, "-o", "json").out(),
        features -> features.contains("any program moves here"));
    for (String observer : NODES) {
      await(
          observer + " to see three open nodes",
          () -> on(observer, "mosctl status -o json").out(),
          nodes -> nodes.split("\"mode\":\"open\"").length == NODES.size() + 1);
    }
  }

  /** The directory that all machines share. */
  Path folder() {
    return folder;
  }

  /** Creates an empty directory that all machines share. */
  Path newFolder() throws IOException {
    return machines.give(Files.createTempDirectory(folder, "job-"));
  }

  /** Returns the path at which the test can access a file in a machine's home directory. */
  Path inHome(String machine, String file) {
    return machines.file(machine, SeparateMachines.HOME.resolve(file));
  }

  Said run(String... command) {
    return outside.run(words("alpha", folder, command));
  }

  Said run(Duration timeout, String... command) {
    return outside.run(timeout, words("alpha", folder, command));
  }

  /** Runs a shell script on a machine, in the user's home directory there. */
  Said on(String machine, String script) {
    return outside.run(words(machine, SeparateMachines.HOME, "sh", "-c", script));
  }

  JsonNode json(String... command) {
    return outside.json(words("alpha", folder, command));
  }

  String state(String id) {
    return json("mosq", "show", id).path("state").asText();
  }

  String host(String id) {
    return json("mosq", "show", id).path("host").asText();
  }

  <T> T await(String what, Supplier<T> question, Predicate<T> condition) {
    return outside.await(what, question, condition);
  }

  /** Kills a machine's daemon and all of its jobs at once. */
  void powerOff(String machine) {
    machines.powerOff(machine);
  }

  /** Starts a machine's daemon again and waits until the cluster is complete. */
  void powerOn(String machine) {
    on(machine, "mosixd start").ok();
    awaitReady(machine);
  }

  /** Replaces a machine's daemon while its jobs run, and waits until the cluster is complete. */
  void restart(String machine) {
    on(machine, "mosixd restart").ok();
    awaitReady(machine);
  }

  private String[] words(String machine, Path directory, String... command) {
    return machines.command(machine, directory, command).toArray(String[]::new);
  }

  @Override
  public void close() {
    if (machines != null) {
      machines.close();
    }
    outside.close();
  }
}
