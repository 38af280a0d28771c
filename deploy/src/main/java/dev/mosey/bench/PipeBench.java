package dev.mosey.bench;

import dev.mosey.chaos.NodeNetworks;
import dev.mosey.demo.CleanUp;
import dev.mosey.demo.DemoFailure;
import dev.mosey.demo.Shell;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;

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
  private final NodeNetworks networks = new NodeNetworks(List.of("alpha", "beta"));
  private final Map<String, Shell> shells = new HashMap<>();
  private final CleanUp cleanUp;

  private PipeBench(Path distribution) throws IOException {
    this.distribution = distribution;
    this.directory = Files.createTempDirectory("mosey-bench-");
    this.cleanUp = new CleanUp(this::end);
  }

  static List<BenchResult> run(Path distribution, boolean quick) throws IOException {
    if (!NodeNetworks.arePossible()) {
      return List.of(BenchResult.absent(NAME, "two machines (needs root and the command ip)"));
    }
    try (PipeBench bench = new PipeBench(distribution)) {
      return bench.measure(quick ? QUICK_BYTES : BYTES, quick ? 1 : ROUNDS);
    }
  }

  private List<BenchResult> measure(long bytes, int rounds) throws IOException {
    String start = "mosixd start --patience 150s --name alpha --host " + networks.address("alpha");
    type("alpha", start);
    String invitation = type("alpha", "moskey invite -o quiet").strip();
    type("beta", "moskey join --name beta " + invitation);
    Map<String, String> ways = new LinkedHashMap<>();
    // A detachable run does not use the caller's pipes directly, so the data crosses the network.
    ways.put("a | mosrun -r beta cat | c", "mosrun --detach -r beta cat");
    Optional<String> ssh = ssh();
    ssh.ifPresent(command -> ways.put("baseline: a | ssh beta cat | c", command + " cat"));
    Map<String, Measurements> rates = new LinkedHashMap<>();
    for (int round = 0; round < rounds; round++) {
      for (Map.Entry<String, String> way : ways.entrySet()) {
        String line = "head -c " + bytes + " /dev/zero | " + way.getValue() + " | wc -c";
        long begun = System.nanoTime();
        String counted = type("alpha", line).strip();
        double seconds = (System.nanoTime() - begun) / 1e9;
        if (!counted.equals(Long.toString(bytes))) {
          throw new DemoFailure("of " + bytes + " bytes " + counted + " came through " + line);
        }
        rates.computeIfAbsent(way.getKey(), _ -> new Measurements()).add(bytes / 1e6 / seconds);
      }
    }
    List<BenchResult> figures = new ArrayList<>();
    String aim =
        ssh.map(_ -> "> " + Math.round(rates.get("baseline: a | ssh beta cat | c").median()))
            .orElse(null);
    rates.forEach(
        (way, samples) ->
            figures.add(
                new BenchResult(
                    NAME,
                    way,
                    samples.median(),
                    "MB/s",
                    way.startsWith("baseline") ? null : aim,
                    samples.count())));
    if (ssh.isEmpty()) {
      figures.add(BenchResult.absent(NAME, "baseline: ssh (openssh-server is not installed)"));
    }
    return figures;
  }

  /** Starts sshd on beta and returns the ssh command for it, or empty if sshd is not installed. */
  private Optional<String> ssh() throws IOException {
    if (!Files.isExecutable(SshServer.PROGRAM)) {
      return Optional.empty();
    }
    type("beta", SshServer.prepare(directory, networks.address("beta"), SSH_PORT));
    return Optional.of(
        "ssh " + SshServer.clientOptions(directory, SSH_PORT) + " " + networks.address("beta"));
  }

  /** Runs a shell script on a machine and returns its standard output. */
  private String type(String machine, String line) throws IOException {
    Shell shell = shells.get(machine);
    if (shell == null) {
      Map<String, String> environment = new HashMap<>();
      for (String place : List.of("XDG_STATE_HOME", "XDG_RUNTIME_DIR", "XDG_CONFIG_HOME")) {
        Path folder = directory.resolve(machine).resolve(place.toLowerCase(Locale.ROOT));
        environment.put(place, Files.createDirectories(folder).toString());
      }
      shell = new Shell(distribution.resolve("bin"), directory, environment);
      shells.put(machine, shell);
    }
    List<String> words = new ArrayList<>(networks.within(machine));
    words.addAll(List.of("sh", "-c", line));
    Path said = directory.resolve("said");
    Process process =
        shell
            .builder(words.toArray(String[]::new))
            .redirectInput(Path.of("/dev/null").toFile())
            .redirectError(said.toFile())
            .start();
    String out = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
    try {
      if (process.waitFor() != 0) {
        throw new DemoFailure(line + ": " + Files.readString(said).strip());
      }
    } catch (InterruptedException stopped) {
      Thread.currentThread().interrupt();
      throw new DemoFailure("interrupted");
    }
    return out;
  }

  private void end() {
    try (networks) {
      for (String machine : shells.keySet()) {
        type(machine, "mosixd stop; [ ! -e sshd.pid ] || kill $(cat sshd.pid); rm -f sshd.pid");
      }
      try (Stream<Path> files = Files.walk(directory)) {
        files.sorted(Comparator.reverseOrder()).map(Path::toFile).forEach(java.io.File::delete);
      }
    } catch (IOException | DemoFailure left) {
      System.err.println("bench: " + directory + " could not be removed: " + left.getMessage());
    }
  }

  @Override
  public void close() {
    cleanUp.close();
  }
}
