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
 * Limits for running tasks, from the section {@code mosd.processes}.
 *
 * @param outputWindowBytes the maximum unacknowledged output per task
 * @param outputSpoolBytes the same limit while the home is unreachable; at least {@code
 *     outputWindowBytes}
 * @param checkpointBounds size limits for directories transferred between nodes: checkpoints, input
 *     files and result files
 * @param imageInlineBytes the setting {@code image-inline}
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
    Gpus gpus,
    LiveTools live,
    Direct direct) {
  /** The settings for direct migrations. */
  public record Direct(boolean isEnabled, long bytesMin) {
    /** True if a job with this much memory tries a direct migration. */
    public boolean appliesTo(long rssBytes) {
      return isEnabled && rssBytes >= bytesMin;
    }
  }

  /** The settings under {@code gpu}. An interval of zero turns measurements off. */
  public record Gpus(Duration interval, double occupiedAbove, boolean hidesUnrequested) {}

  /** The maximum amount of output in one message. */
  public static final int OUTPUT_CHUNK_BYTES = 32 * 1024;

  /**
   * Settings for Java programs.
   *
   * @param trustedDirectory null if no directory is configured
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
    ConfigSection gpu = host.subsection("gpu");
    ConfigSection checkpoint = host.subsection("checkpoint");
    int spoolBytes = (int) Math.min(output.bytes("spool-max"), 1 << 30);
    int window = readWindow(output, spoolBytes);
    return new HostSettings(
        host.integer("nice"),
        host.integer("processes-max"),
        readReportPause(host),
        host.duration("report-pause-busy"),
        window,
        Math.max(window, spoolBytes),
        output.duration("resend"),
        checkpoint.duration("poll"),
        new DirectoryImage.Bounds(
            checkpoint.integer("files-max"),
            checkpoint.isAuto("bytes-max") ? Long.MAX_VALUE : checkpoint.bytes("bytes-max")),
        host.bytesAsInt("image-inline"),
        readJava(host.subsection("java")),
        new Gpus(gpu.duration("measure-every"), gpu.number("occupied-above"), gpu.flag("hide")),
        LiveTools.locate(
            host.subsection("live").text("criu"), mosd.subsection("users").flag("shared")),
        new Direct(
            host.subsection("live").flag("direct"),
            host.subsection("live").bytes("direct-bytes-min")));
  }

  /** Returns the output window, capped at the buffer limit for an unreachable home. */
  private static int readWindow(ConfigSection output, int spoolBytes) {
    int windowMin = 2 * OUTPUT_CHUNK_BYTES;
    int window = output.bytesAsInt("window");
    return Math.min(window, Math.max(windowMin, spoolBytes));
  }

  private static Duration readReportPause(ConfigSection host) {
    String key = "report-pause";
    Duration pause = host.duration(key);
    if (pause.compareTo(host.duration("report-every")) > 0) {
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
        java.integer("idle-workers"),
        java.isAuto("workers-starting") ? halfOfTheCores() : java.integer("workers-starting"),
        java.duration("checkpoint-every"),
        java.duration("node-loss-mean"),
        Set.copyOf(java.list("trusted")),
        directory.isEmpty() ? null : Path.of(directory),
        java.integer("in-process-threads"));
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
