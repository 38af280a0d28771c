package dev.mosey.bench;

import dev.mosey.machines.CleanUp;
import dev.mosey.machines.Shell;
import dev.mosey.machines.TestbedException;
import dev.mosey.machines.VirtualNetwork;
import dev.mosey.protocol.image.Trees;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;

/**
 * Compares the throughput of {@code a | mosrun -r beta cat | c} and {@code a | ssh beta cat | c} in
 * alternating runs. Two network namespaces emulate two machines.
 */
final class PipeBench implements AutoCloseable {
  private static final String NAME = "pipe";
  private static final int ROUNDS = 5;
  private static final long BYTES = 500_000_000;
  private static final long QUICK_BYTES = 20_000_000;
  private static final int SSH_PORT = 2222;

  private final Path distribution;
  private final Path directory;
  private final VirtualNetwork networks = new VirtualNetwork();
  private final Map<String, Shell> shells = new HashMap<>();
  private final CleanUp cleanUp;

  private PipeBench(Path distribution) throws IOException {
    this.distribution = distribution;
    List.of("alpha", "beta").forEach(networks::add);
    this.directory = Files.createTempDirectory("mosey-bench-");
    this.cleanUp = new CleanUp(this::tearDown);
  }

  static List<BenchResult> run(Path distribution, boolean quick) throws IOException {
    if (!VirtualNetwork.isSupported()) {
      return List.of(BenchResult.absent(NAME, "two machines (needs root and the command ip)"));
    }
    try (PipeBench bench = new PipeBench(distribution)) {
      return bench.measure(quick ? QUICK_BYTES : BYTES, quick ? 1 : ROUNDS);
    }
  }

  private List<BenchResult> measure(long bytes, int rounds) throws IOException {
    String startCommand =
        "mosixd start --patience 150s --name alpha --host " + networks.address("alpha");
    runOn("alpha", startCommand);
    String invitation = runOn("alpha", "moskey invite -o quiet").strip();
    runOn("beta", "moskey join --name beta " + invitation);
    Map<String, String> variants = new LinkedHashMap<>();
    // A detachable run does not use the caller's pipes directly, so the data crosses the network.
    variants.put("a | mosrun -r beta cat | c", "mosrun --detach -r beta cat");
    Optional<String> sshCommand = startSshServer();
    sshCommand.ifPresent(
        command -> variants.put("baseline: a | ssh beta cat | c", command + " cat"));
    Map<String, Measurements> rates = new LinkedHashMap<>();
    for (int round = 0; round < rounds; round++) {
      for (Map.Entry<String, String> variant : variants.entrySet()) {
        String script = "head -c " + bytes + " /dev/zero | " + variant.getValue() + " | wc -c";
        long startNanos = System.nanoTime();
        String byteCount = runOn("alpha", script).strip();
        double seconds = (System.nanoTime() - startNanos) / 1e9;
        if (!byteCount.equals(Long.toString(bytes))) {
          throw new TestbedException(
              "of " + bytes + " bytes " + byteCount + " came through " + script);
        }
        rates.computeIfAbsent(variant.getKey(), _ -> new Measurements()).add(bytes / 1e6 / seconds);
      }
    }
    List<BenchResult> results = new ArrayList<>();
    String target =
        sshCommand
            .map(_ -> "> " + Math.round(rates.get("baseline: a | ssh beta cat | c").median()))
            .orElse(null);
    rates.forEach(
        (variant, samples) ->
            results.add(
                new BenchResult(
                    NAME,
                    variant,
                    samples.median(),
                    "MB/s",
                    variant.startsWith("baseline") ? null : target,
                    samples.count())));
    if (sshCommand.isEmpty()) {
      results.add(BenchResult.absent(NAME, "baseline: ssh (openssh-server is not installed)"));
    }
    return results;
  }

  /** Starts sshd on beta and returns the ssh command for it, or empty if sshd is not installed. */
  private Optional<String> startSshServer() throws IOException {
    if (!Files.isExecutable(SshServer.PROGRAM)) {
      return Optional.empty();
    }
    runOn("beta", SshServer.prepare(directory, networks.address("beta"), SSH_PORT));
    return Optional.of(
        "ssh " + SshServer.clientOptions(directory, SSH_PORT) + " " + networks.address("beta"));
  }

  /** Runs a shell script on a machine and returns its standard output. */
  private String runOn(String machine, String script) throws IOException {
    Shell shell = shells.get(machine);
    if (shell == null) {
      Map<String, String> environment = new HashMap<>();
      for (String variable : List.of("XDG_STATE_HOME", "XDG_RUNTIME_DIR", "XDG_CONFIG_HOME")) {
        Path folder = directory.resolve(machine).resolve(variable.toLowerCase(Locale.ROOT));
        environment.put(variable, Files.createDirectories(folder).toString());
      }
      shell = new Shell(distribution.resolve("bin"), directory, environment);
      shells.put(machine, shell);
    }
    List<String> command = new ArrayList<>(networks.commandPrefix(machine));
    command.addAll(List.of("sh", "-c", script));
    Path stderrFile = directory.resolve("said");
    Process process =
        shell
            .builder(command.toArray(String[]::new))
            .redirectInput(Path.of("/dev/null").toFile())
            .redirectError(stderrFile.toFile())
            .start();
    String out = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
    try {
      if (process.waitFor() != 0) {
        throw new TestbedException(script + ": " + Files.readString(stderrFile).strip());
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new TestbedException("interrupted");
    }
    return out;
  }

  private void tearDown() {
    try (networks) {
      for (String machine : shells.keySet()) {
        runOn(machine, "mosixd stop; [ ! -e sshd.pid ] || kill $(cat sshd.pid); rm -f sshd.pid");
      }
      Trees.delete(directory);
    } catch (IOException | TestbedException e) {
      System.err.println("bench: " + directory + " could not be removed: " + e.getMessage());
    }
  }

  @Override
  public void close() {
    cleanUp.close();
  }
}
