package dev.mosey.node.host.workload;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigFactory;
import dev.mosey.node.config.ConfigSection;
import dev.mosey.program.worker.CheckpointPace;
import dev.mosey.protocol.image.DirectoryImage;
import dev.mosey.protocol.job.JobSpec;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Set;

/**
 * Limits for running tasks, from the section {@code mosd.processes}. Each setting is documented in
 * {@code host-reference.conf}.
 *
 * @param nice the nice value of workloads, relative to the daemon
 * @param processesMax the maximum number of processes per workload; 0 means no limit
 * @param reportPause the minimum interval between reports to the same home
 * @param reportPauseBusy the same interval while tasks are queued on this node
 * @param outputWindowBytes the maximum unacknowledged output per task
 * @param outputSpoolBytes the same limit while the home is unreachable; at least {@code
 *     outputWindowBytes}
 * @param outputResend the timeout after which an unacknowledged chunk is resent
 * @param checkpointPoll the interval between checks for a committed checkpoint
 * @param checkpointBounds size limits for directories transferred between nodes: checkpoints, input
 *     files and result files
 * @param imageInlineBytes the largest image that is sent inside the message
 * @param java the settings for Java programs
 * @param live the tools for live migration
 */
public record HostSettings(
    int nice,
    int processesMax,
    Duration reportPause,
    Duration reportPauseBusy,
    int outputWindowBytes,
    int outputSpoolBytes,
    Duration outputResend,
    Duration checkpointPoll,
    DirectoryImage.Bounds checkpointBounds,
    int imageInlineBytes,
    Java java,
    LiveTools live) {
  /** The maximum amount of output in one message. */
  public static final int OUTPUT_CHUNK_BYTES = 32 * 1024;

  /**
   * Settings for Java programs.
   *
   * @param command the path of the java launcher; empty means this JVM's launcher
   * @param options additional options for worker JVMs
   * @param idleWorkers how many pre-started worker JVMs to keep once a Java program has run
   * @param workersStarting how many idle worker JVMs may start concurrently
   * @param checkpointEvery the minimum checkpoint interval; 0 disables periodic checkpoints
   * @param nodeLossMean the mean time between failures of a node; see {@link CheckpointPace}
   * @param trusted SHA-256 hashes of the jars that may run inside the daemon
   * @param trustedDirectory a directory of such jars, or null
   * @param inProcessThreads the number of threads that run trusted jars
   */
  public record Java(
      String command,
      List<String> options,
      int idleWorkers,
      int workersStarting,
      Duration checkpointEvery,
      Duration nodeLossMean,
      Set<String> trusted,
      Path trustedDirectory,
      int inProcessThreads) {
    /** Returns the job's minimum checkpoint interval, or 0 if periodic checkpoints are off. */
    public long intervalMillis(JobSpec spec) {
      return spec.checkpointMillis() > 0 ? spec.checkpointMillis() : checkpointEvery.toMillis();
    }

    /**
     * Returns the mean time between failures used to adapt the interval, or 0 if the user chose an
     * interval.
     */
    public long nodeLossMeanMillis(JobSpec spec) {
      return spec.checkpointMillis() > 0 ? 0 : nodeLossMean.toMillis();
    }

    public CheckpointPace pace(JobSpec spec) {
      return new CheckpointPace(intervalMillis(spec), nodeLossMeanMillis(spec));
    }
  }

  /** Returns the maximum size of a checkpoint directory. */
  public long checkpointBytesMax() {
    return checkpointBounds.bytes();
  }

  /** Returns the maximum number of files in a checkpoint directory. */
  public int checkpointFilesMax() {
    return checkpointBounds.files();
  }

  /** Returns the built-in defaults. */
  public static HostSettings defaults() {
    return from(ConfigFactory.empty());
  }

  /** Reads {@code mosd.processes}, and records invalid values as problems of the section. */
  public static HostSettings from(ConfigSection mosd) {
    ConfigSection host = mosd.subsection("processes");
    ConfigSection output = host.subsection("output");
    ConfigSection checkpoint = host.subsection("checkpoint");
    int spoolBytes = (int) Math.min(output.bytes("spool-max", 0, Long.MAX_VALUE), 1 << 30);
    int window = readWindow(output, spoolBytes);
    Duration reportInterval =
        host.duration("report-every", Duration.ofMillis(50), Duration.ofSeconds(10));
    return new HostSettings(
        host.integer("nice", 0, 19),
        host.integer("processes-max", 0, 1_000_000),
        readReportPause(host, "report-pause", reportInterval),
        readReportPause(host, "report-pause-busy", reportInterval),
        window,
        Math.max(window, spoolBytes),
        output.duration("resend", Duration.ofMillis(50), Duration.ofMinutes(10)),
        checkpoint.duration("poll", Duration.ofMillis(10), Duration.ofMinutes(10)),
        new DirectoryImage.Bounds(
            checkpoint.integer("files-max", 1, Integer.MAX_VALUE),
            checkpoint.bytes("bytes-max", 1, Long.MAX_VALUE)),
        (int) host.bytes("image-inline", 0, 32 * 1024),
        readJava(host.subsection("java")),
        LiveTools.locate(
            host.subsection("live").text("criu"), mosd.subsection("users").flag("shared")));
  }

  /** Returns the output window, capped at the buffer limit for an unreachable home. */
  private static int readWindow(ConfigSection output, int spoolBytes) {
    int windowMin = 2 * OUTPUT_CHUNK_BYTES;
    int window = (int) output.bytes("window", windowMin, 16 << 20);
    return Math.min(window, Math.max(windowMin, spoolBytes));
  }

  private static Duration readReportPause(ConfigSection host, String key, Duration reportInterval) {
    Duration pause = host.duration(key, Duration.ZERO, Duration.ofSeconds(10));
    if (pause.compareTo(reportInterval) > 0) {
      host.addError(
          key, key + " is longer than report-every", "lower " + key + " or raise report-every");
    }
    return pause;
  }

  private static Java readJava(ConfigSection java) {
    String directory = java.text("trusted-directory");
    return new Java(
        java.text("command"),
        java.list("options"),
        java.integer("idle-workers", 0, 64),
        java.isAuto("workers-starting")
            ? halfOfTheCores()
            : java.integer("workers-starting", 1, 64),
        java.duration("checkpoint-every", Duration.ZERO, Duration.ofDays(30)),
        java.duration("node-loss-mean", Duration.ofSeconds(1), Duration.ofDays(36_500)),
        Set.copyOf(java.list("trusted")),
        directory.isEmpty() ? null : Path.of(directory),
        java.integer("in-process-threads", 1, 1_024));
  }

  /** A starting JVM keeps two cores busy, because the JIT compiler runs alongside the program. */
  private static int halfOfTheCores() {
    return Math.max(1, Runtime.getRuntime().availableProcessors() / 2);
  }

  /**
   * Reads the settings from a configuration, with defaults for missing values.
   *
   * @throws IllegalArgumentException with a one-line message that lists every problem
   */
  public static HostSettings from(Config config) {
    return ConfigSection.readOrThrow(config, HostSettings::from);
  }
}
