package dev.mosey.node.load;

import static dev.mosey.node.load.DriverFiles.number;

import dev.mosey.node.load.GpuProbe.Gpu;
import dev.mosey.node.user.Launcher;
import dev.mosey.policy.host.GpuReading;
import dev.mosey.policy.load.NodeNote;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.TimeoutException;
import java.util.regex.MatchResult;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * Queries NVIDIA's GPUs. A separate process is used because a driver call can hang uninterruptibly.
 * Blocks, and is not thread-safe.
 */
final class NvidiaSmi {
  private static final Duration TIMEOUT = Duration.ofSeconds(10);
  private static final String CSV = "--format=csv,noheader,nounits";
  private static final String GPU_QUERY =
      "--query-gpu=uuid,index,utilization.gpu,memory.used,memory.total";

  /** The exit statuses that do not blame a GPU: success, or a problem of the query or the tool. */
  private static final Set<Integer> INCONCLUSIVE_STATUSES = Set.of(0, 2, 3, 4, 12, 13, 126, 127);

  /** The tool prints these in place of a value, and still exits with 0. */
  private static final Pattern FAULTY_VALUE =
      Pattern.compile("GPU requires reset|GPU is lost|Unknown Error|ERR!");

  /** Under WSL2, a working GPU's utilization can be unreadable. */
  private static final Pattern UNREADABLE_UTILIZATION =
      Pattern.compile("(?m)^(GPU-[^,]*, *\\d+, *)\\[?Unknown Error\\]?");

  /** A higher exit status means that the tool itself has crashed, except for its "other error". */
  private static final int SIGNAL_STATUS_MIN = 129;

  private static final int OTHER_ERROR_STATUS = 255;

  /**
   * Matches a line of {@code nvidia-smi -L}. The groups are a MIG profile, its memory and a UUID.
   */
  private static final Pattern LISTED_DEVICE =
      Pattern.compile("(?:GPU| +MIG (\\S*\\.(\\d{1,6})gb\\S*)) .*\\(UUID: (\\S+)\\)");

  private final Path program;
  private final Duration timeout;

  /** The latest call, or null. It may have survived SIGKILL. */
  private Launcher.Result lastCall;

  NvidiaSmi(Path program, Duration timeout) {
    this.program = program;
    this.timeout = timeout;
  }

  /** Searches the PATH and WSL2's driver directory under the root. */
  static Optional<NvidiaSmi> find(Path root) {
    return Stream.of((System.getenv("PATH") + ":/usr/bin:/usr/lib/wsl/lib").split(":"))
        .filter(directory -> directory.startsWith("/"))
        .map(directory -> Path.of(root + directory, "nvidia-smi"))
        .filter(Files::isExecutable)
        .findFirst()
        .map(file -> new NvidiaSmi(file, TIMEOUT));
  }

  List<Gpu> list() throws IOException {
    List<Gpu> gpus = new ArrayList<>();
    for (List<String> row : query("--query-gpu=uuid,memory.total,name")) {
      gpus.add(
          new Gpu(
              gpus.size(),
              row.get(0),
              List.of(row.get(2)),
              Math.round(Objects.requireNonNullElse(number(row.get(1)), 0L) / 1024.0)));
    }
    return gpus;
  }

  /** Returns the instances of each card that is in MIG mode, by the card's UUID. */
  Map<String, List<Gpu>> listMigInstances() throws IOException {
    Map<String, List<Gpu>> instancesByCard = new HashMap<>();
    for (List<String> row : query("--query-gpu=uuid,mig.mode.current")) {
      if (row.get(1).equals("Enabled")) {
        instancesByCard.put(row.get(0), new ArrayList<>());
      }
    }
    List<Gpu> instances = null;
    Matcher device = LISTED_DEVICE.matcher(instancesByCard.isEmpty() ? "" : run("-L"));
    while (device.find()) {
      if (device.group(1) == null) {
        instances = instancesByCard.get(device.group(3));
      } else if (instances != null) {
        instances.add(
            new Gpu(
                instances.size(),
                device.group(3),
                List.of(device.group(1)),
                Long.parseLong(device.group(2))));
      }
    }
    return instancesByCard;
  }

  /**
   * Measures the GPUs.
   *
   * @throws IOException if the answer tells nothing about their health
   */
  DriverReport read() throws IOException {
    String output = UNREADABLE_UTILIZATION.matcher(run(GPU_QUERY, CSV)).replaceAll("$1[N/A]");
    int status = lastCall.exitCode();
    List<List<String>> rows = new ArrayList<>(parse(output, GPU_QUERY));
    boolean hasCrashed = status >= SIGNAL_STATUS_MIN && status != OTHER_ERROR_STATUS;
    if (hasCrashed || (rows.isEmpty() && INCONCLUSIVE_STATUSES.contains(status))) {
      throw new IOException("nvidia-smi listed no GPU, and exited with " + status);
    }
    rows.removeIf(row -> row.stream().anyMatch(FAULTY_VALUE.asPredicate()));
    String error =
        output
            .lines()
            .filter(line -> !line.isBlank() && !line.startsWith("GPU-"))
            .findFirst()
            .or(() -> FAULTY_VALUE.matcher(output).results().map(MatchResult::group).findFirst())
            .orElse(
                status == 0 ? "nvidia-smi does not list it" : "nvidia-smi exited with " + status);
    return new DriverReport(rows.isEmpty() ? Map.of() : readingsOf(rows), NodeNote.clean(error));
  }

  private Map<String, GpuReading> readingsOf(List<List<String>> rows) throws IOException {
    Map<String, Long> outsideMb = new HashMap<>();
    Map<String, Long> tasksMb = new HashMap<>();
    for (List<String> row : query("--query-compute-apps=gpu_uuid,pid,used_memory")) {
      Long pid = number(row.get(1));
      Long megabytes = number(row.get(2));
      // A process may have exited or, in a container, be invisible.
      ProcessHandle user =
          pid == null || megabytes == null ? null : ProcessHandle.of(pid).orElse(null);
      if (user != null && descendsFromDaemon(user)) {
        tasksMb.merge(row.get(0), megabytes, Long::sum);
      } else if (user != null && user.isAlive()) {
        outsideMb.merge(row.get(0), megabytes, Long::sum);
      }
    }
    Map<String, GpuReading> readings = new HashMap<>();
    for (List<String> row : rows) {
      Long index = number(row.get(1));
      if (index != null) {
        readings.put(
            row.get(0),
            new GpuReading(
                index.intValue(),
                number(row.get(2)),
                number(row.get(3)),
                number(row.get(4)),
                outsideMb.getOrDefault(row.get(0), 0L),
                tasksMb.getOrDefault(row.get(0), 0L)));
      }
    }
    return readings;
  }

  /**
   * Ignores the exit status and error lines, because one faulty GPU leaves the others' rows valid.
   */
  private List<List<String>> query(String option) throws IOException {
    return parse(run(option, CSV), option);
  }

  private static List<List<String>> parse(String output, String option) {
    int columns = option.split(",").length;
    return output
        .lines()
        .filter(line -> line.startsWith("GPU-"))
        .map(line -> List.of(line.strip().split(", *", columns)))
        .filter(row -> row.size() == columns)
        .toList();
  }

  private String run(String... options) throws IOException {
    if (lastCall != null && lastCall.isStuck()) {
      throw new IOException("an earlier nvidia-smi is still hanging", new TimeoutException());
    }
    List<String> command =
        Stream.concat(Stream.of(program.toString()), Stream.of(options)).toList();
    lastCall = Launcher.inheriting(command).mergingErrors().run(timeout);
    if (lastCall.hasTimedOut()) {
      throw new IOException(
          "nvidia-smi did not answer within " + timeout.toSeconds() + " s", new TimeoutException());
    }
    return lastCall.text();
  }

  private static boolean descendsFromDaemon(ProcessHandle user) {
    return Stream.iterate(user, Objects::nonNull, child -> child.parent().orElse(null))
        .anyMatch(ProcessHandle.current()::equals);
  }
}
