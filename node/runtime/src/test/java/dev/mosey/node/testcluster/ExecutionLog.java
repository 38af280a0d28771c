package dev.mosey.node.testcluster;

import dev.mosey.testkit.Await;
import java.io.File;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * A log that test workloads write themselves, independently of Mosey, to verify that a task never
 * runs twice at once.
 *
 * <p>A counting workload prints 1, 2, 3 and so on. It logs an event when it starts, commits a
 * checkpoint, checkpoints on request and exits. Its processes hold a file lock, and an attempt that
 * finds the lock taken logs {@code twice}. Only an attempt that is being killed after its lease
 * expired may still hold the lock briefly.
 */
public final class ExecutionLog {
  private static final Duration TIMEOUT = Duration.ofSeconds(40);

  /**
   * The length of a blob's file name, which distinguishes blobs from incomplete temporary files.
   */
  private static final int BLOB_NAME_LENGTH = 62;

  /**
   * The counting workload. On SIGTERM, the script checkpoints at the next safe point, never between
   * counting a number and printing it. A signal to the process group also kills the current child,
   * so commands that must succeed are retried. After a commit, the script prints nothing until the
   * checkpoint has been collected. If the lock is taken, the script checks whether the holder has
   * SIGKILL pending or is exiting (PF_EXITING, 4, in the stat flags).
   */
  private static final String COUNTING_SCRIPT =
      """
      diary=$1 to=$2 pause=$3 every=$4 until=$5
      here=$diary/$MOSEY_ID saved=$MOSEY_CHECKPOINT_DIR i=0 asked=
      note() {
        now=; until [ -n "$now" ]; do now=$(date +%s%3N); done
        echo "$1 $MOSEY_INCARNATION $$ $MOSEY_HOST $now $i" >>"$here"
      }
      rest() {
        [ -z "$asked" ] || { echo "$i $MOSEY_ID" >"$saved/i"; note saved; exit 85; }
        sleep "$1"
      }
      if [ -n "$saved" ]; then
        [ ! -f "$saved/i" ] || read -r i id <"$saved/i"
        trap asked=1 TERM
      fi
      exec 9>"$here.lock"
      lock() { while :; do flock "$@"; set -- $? "$@"; [ "$1" -gt 1 ] || return "$1"; shift; done; }
      if ! lock -n 9; then
        holder=$(sed -n '/^started/h;${x;p;}' "$here" | cut -d' ' -f3)
        seen=$(sed -n 's/^State:.\\(.\\).*/\\1/p;s/^S[hi][dg]Pnd:.*[13579bdf]..$/killed/p' \
          "/proc/$holder/status" | tr -d '\\n')
        set -- $(sed 's/.*) //' "/proc/$holder/stat")
        [ $((${7:-0} & 4)) -eq 0 ] || seen=exiting
        case $seen in
          Z | X | '' | *killed | exiting) lock -w 2 9 || note "twice$seen" ;;
          *) note "twice$seen" ;;
        esac
      fi
      note started
      while [ "$i" -lt "$to" ]; do
        i=$((i + 1)); echo "$i"
        if [ "$every" -gt 0 ] && [ $((i % every)) -eq 0 ]; then
          until [ -d "$saved/next" ]; do mkdir "$saved/next"; done
          echo "$i $MOSEY_ID" >"$saved/next/i"
          while [ -d "$saved/next" ]; do mv "$saved/next" "$saved/commit"; done
          while [ -d "$saved/commit" ]; do rest 0.05; done
          # The host notes the size of the output only after it has stored this directory.
          for _ in $(seq 100); do [ ! -d "$saved/../committed" ] || rest 0.05; done
          note committed
        fi
        rest "$pause"
      done
      while [ -n "$until" ] && [ ! -e "$until" ]; do rest 0.05; done
      note ended
      """;

  private final Path directory;
  private final Path script;

  /** Creates an empty log in the cluster's directory. */
  public ExecutionLog(TestCluster cluster) {
    try {
      directory = Files.createTempDirectory(cluster.directory(), "diary");
      script = Files.writeString(directory.resolveSibling("counting.sh"), COUNTING_SCRIPT);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /**
   * One logged event.
   *
   * @param type {@code started}, {@code committed}, {@code saved}, {@code ended}, or {@code twice}
   *     followed by the lock holder's state
   * @param incarnation the attempt number
   * @param pid the workload's pid
   * @param host the name of the node
   * @param millis the wall-clock time
   * @param count the last number counted
   */
  public record Event(String type, int incarnation, long pid, String host, long millis, int count) {
    private static Event parse(String text) {
      String[] fields = text.split(" ");
      return new Event(
          fields[0],
          Integer.parseInt(fields[1]),
          Long.parseLong(fields[2]),
          fields[3],
          Long.parseLong(fields[4]),
          Integer.parseInt(fields[5]));
    }

    /** True if the process that logged this event is alive. A zombie counts as dead. */
    public boolean isAlive() {
      try {
        String stat = Files.readString(Path.of("/proc", String.valueOf(pid), "stat"));
        return "ZX".indexOf(stat.charAt(stat.lastIndexOf(')') + 2)) < 0;
      } catch (IOException e) {
        return false;
      }
    }
  }

  /**
   * A checkpoint stored on a home.
   *
   * @param file the blob file
   * @param count the last number counted before the checkpoint
   */
  public record StoredCheckpoint(Path file, int count) {}

  /** Returns the task's checkpoints on its home, ordered by increasing count. */
  public static List<StoredCheckpoint> storedCheckpoints(TestNode home, String id) {
    Pattern countPattern = Pattern.compile("(\\d+) " + Pattern.quote(id) + "\n");
    return listFiles(home.directory().resolve("data/blobs").toFile())
        .flatMap(ExecutionLog::listFiles)
        .filter(file -> file.getName().length() == BLOB_NAME_LENGTH)
        .flatMap(file ->
            countPattern
                .matcher(content(file))
                .results()
                .map(
                    match -> new StoredCheckpoint(file.toPath(), Integer.parseInt(match.group(1)))))
        .sorted(Comparator.comparingInt(StoredCheckpoint::count))
        .toList();
  }

  private static Stream<File> listFiles(File directory) {
    File[] files = directory.listFiles();
    return files == null ? Stream.empty() : Stream.of(files);
  }

  private static String content(File file) {
    try {
      return Files.readString(file.toPath(), StandardCharsets.ISO_8859_1);
    } catch (NoSuchFileException superseded) {
      return "";
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /** Returns a job that counts up to the limit and pauses after each number. */
  public JobRequestBuilder countingJob(int limit, double pauseSeconds) {
    return countingJob(limit, pauseSeconds, 0, "");
  }

  /** Returns a counting job that commits a checkpoint after each {@code commitInterval} numbers. */
  public JobRequestBuilder committingJob(int limit, double pauseSeconds, int commitInterval) {
    return countingJob(limit, pauseSeconds, commitInterval, "").move("checkpoint");
  }

  /**
   * Returns a counting job that commits checkpoints and waits for {@link #release} of the gate
   * before it exits.
   */
  public JobRequestBuilder committingJob(
      int limit, double pauseSeconds, int commitInterval, String gate) {
    return countingJob(limit, pauseSeconds, commitInterval, gatePath(gate)).move("checkpoint");
  }

  /** Returns a counting job that waits for {@link #release} of the gate before it exits. */
  public JobRequestBuilder countingJob(int limit, double pauseSeconds, String gate) {
    return countingJob(limit, pauseSeconds, 0, gatePath(gate));
  }

  private String gatePath(String gate) {
    return directory.resolveSibling(gate).toString();
  }

  /**
   * Uploads {@link CountingProgram} to the home and returns a job that runs it with a checkpoint
   * every second.
   */
  public JobRequestBuilder javaCountingJob(
      TestNode home, int limit, double pauseSeconds, String gate) {
    byte[] jar = ClassJar.of(CountingProgram.class, CountingProgram.State.class);
    TestHttp.Response response = home.http().send("PUT", "/blobs", jar, Map.of());
    return JobRequestBuilder.command(
            directory.toString(),
            String.valueOf(limit),
            String.valueOf(pauseSeconds),
            gatePath(gate))
        .set("jar", response.json())
        .set("class_name", CountingProgram.class.getName())
        .set("checkpoint_seconds", 1);
  }

  private JobRequestBuilder countingJob(
      int limit, double pauseSeconds, int commitInterval, String gate) {
    return JobRequestBuilder.command(
        "sh",
        script.toString(),
        directory.toString(),
        String.valueOf(limit),
        String.valueOf(pauseSeconds),
        String.valueOf(commitInterval),
        gate);
  }

  /** Opens the gate, so that the workloads that wait for it can exit. */
  public void release(String gate) {
    try {
      Files.createFile(Path.of(gatePath(gate)));
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /** Returns the expected stdout of a counting job, regardless of migrations. */
  public static String expectedOutput(int limit) {
    StringBuilder text = new StringBuilder();
    for (int i = 1; i <= limit; i++) {
      text.append(i).append('\n');
    }
    return text.toString();
  }

  /** Returns all events of the task. */
  public List<Event> events(String id) {
    Path file = directory.resolve(id);
    try {
      return Files.exists(file)
          ? Files.readString(file).lines().map(Event::parse).toList()
          : List.of();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /** Returns the task's events of one type. */
  public List<Event> events(String id, String type) {
    return events(id).stream().filter(event -> event.type().equals(type)).toList();
  }

  /** Waits for the given occurrence of an event, counted from 1, and returns it. */
  public Event await(String id, String type, int occurrence) {
    Await.until(
        TIMEOUT,
        id + " has '" + type + "' " + occurrence + " times in the execution log",
        () -> events(id, type).size() >= occurrence,
        () -> events(id).toString());
    return events(id, type).get(occurrence - 1);
  }

  /** Waits until an attempt later than the given one has started, and returns its start event. */
  public Event awaitStartAfter(String id, int incarnation) {
    Await.until(
        TIMEOUT,
        id + " starts again after attempt " + incarnation,
        () -> startsAfter(id, incarnation).findAny().isPresent(),
        () -> events(id).toString());
    return startsAfter(id, incarnation).findFirst().orElseThrow();
  }

  private Stream<Event> startsAfter(String id, int incarnation) {
    return events(id, "started").stream().filter(event -> event.incarnation() > incarnation);
  }

  /** Waits until the task's last event is {@code saved}, at or after the given wall-clock time. */
  public Event awaitCheckpoint(String id, long sinceMillis) {
    Await.until(
        TIMEOUT,
        id + " has checkpointed",
        () -> {
          Event last = events(id).getLast();
          return last.type().equals("saved") && last.millis() >= sinceMillis;
        },
        () -> events(id).toString());
    return events(id).getLast();
  }

  /** Waits until the process that logged the event has exited. */
  public void awaitExit(Event event) {
    Await.until(TIMEOUT, "the workload of " + event + " has exited", () -> !event.isAlive());
  }

  /** Returns the log of each task that ran twice at once. */
  public List<String> concurrentRuns() {
    try (Stream<Path> files = Files.list(directory)) {
      return files
          .filter(Files::isRegularFile)
          .map(file -> file.getFileName().toString())
          .filter(name -> !name.endsWith(".lock"))
          .filter(name -> events(name).stream().anyMatch(event -> event.type().startsWith("twice")))
          .map(name -> name + ": " + events(name))
          .toList();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }
}
