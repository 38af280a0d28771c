package dev.mosey.node.host;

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
 * Bounds of running processes: section {@code mosd.processes} of {@code host-reference.conf}, where
 * each is explained.
 *
 * @param nice how much lower than the daemon's the priority of bodies is
 * @param processesMax how many processes one body may be at once; 0 = as many as the machine lets
 *     it
 * @param reportPause least time between two reports to the same home
 * @param reportPauseBusy the same while others wait here for a slot
 * @param outputWindowBytes output of a process that may be on its way to its home
 * @param outputAwayBytes the same while its home is silent; no less than {@code outputWindowBytes}
 * @param outputResend after so long without an answer a chunk is sent again
 * @param checkpointPoll how often it is looked for a committed checkpoint
 * @param checkpointBounds how large a directory may be that is carried between nodes: a checkpoint,
 *     or the files that are brought to a command and back
 * @param imageInlineBytes images up to this size travel in the message itself
 * @param java how Java programs are run
 * @param live what moves a command that knows nothing of it
 */
public record HostSettings(
    int nice,
    int processesMax,
    Duration reportPause,
    Duration reportPauseBusy,
    int outputWindowBytes,
    int outputAwayBytes,
    Duration outputResend,
    Duration checkpointPoll,
    DirectoryImage.Bounds checkpointBounds,
    int imageInlineBytes,
    Java java,
    LiveTools live) {
  /** Longest chunk of output in one message. */
  public static final int OUTPUT_CHUNK_BYTES = 32 * 1024;

  /**
   * How Java programs are run.
   *
   * @param command path of the java launcher; empty = that of this JVM
   * @param options further options of worker JVMs
   * @param idleWorkers pre-started worker JVMs kept once a Java program has been seen
   * @param workersStarting pre-started worker JVMs that start at the same time
   * @param checkpointEvery how often a checkpoint is taken at most; 0 = never
   * @param nodeLossMean how long a node runs on average between two losses: see {@link
   *     CheckpointPace}
   * @param trusted SHA-256 of the jars that may run inside the daemon
   * @param trustedDirectory directory with such jars; empty = none
   * @param inProcessThreads threads for them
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
    /** The shortest interval of a program's checkpoints; 0 = none. */
    long intervalMillis(JobSpec spec) {
      return spec.checkpointMillis() > 0 ? spec.checkpointMillis() : checkpointEvery.toMillis();
    }

    /** What its interval is adapted to; 0 where its user has asked for one. */
    long lossMillis(JobSpec spec) {
      return spec.checkpointMillis() > 0 ? 0 : nodeLossMean.toMillis();
    }

    CheckpointPace pace(JobSpec spec) {
      return new CheckpointPace(intervalMillis(spec), lossMillis(spec));
    }
  }

  /** How large a checkpoint directory may be, in bytes. */
  public long checkpointBytesMax() {
    return checkpointBounds.bytes();
  }

  /** How many files a checkpoint directory may have. */
  public int checkpointFilesMax() {
    return checkpointBounds.files();
  }

  /** The defaults as shipped. */
  public static HostSettings defaults() {
    return from(ConfigFactory.empty());
  }

  /** Reads {@code mosd.processes}; what is wrong goes to the problems of the section. */
  public static HostSettings from(ConfigSection mosd) {
    ConfigSection host = mosd.in("processes");
    ConfigSection output = host.in("output");
    ConfigSection checkpoint = host.in("checkpoint");
    int away = (int) Math.min(output.bytes("spool-max", 0, Long.MAX_VALUE), 1 << 30);
    int window = window(output, away);
    Duration every = host.duration("report-every", Duration.ofMillis(50), Duration.ofSeconds(10));
    return new HostSettings(
        host.whole("nice", 0, 19),
        host.whole("processes-max", 0, 1_000_000),
        pause(host, "report-pause", every),
        pause(host, "report-pause-busy", every),
        window,
        Math.max(window, away),
        output.duration("resend", Duration.ofMillis(50), Duration.ofMinutes(10)),
        checkpoint.duration("poll", Duration.ofMillis(10), Duration.ofMinutes(10)),
        new DirectoryImage.Bounds(
            checkpoint.whole("files-max", 1, Integer.MAX_VALUE),
            checkpoint.bytes("bytes-max", 1, Long.MAX_VALUE)),
        (int) host.bytes("image-inline", 0, 32 * 1024),
        java(host.in("java")),
        LiveTools.with(host.in("live").text("criu"), mosd.in("users").flag("shared")));
  }

  /** No more is under way to a home than may wait for one that is away. */
  private static int window(ConfigSection output, int away) {
    int least = 2 * OUTPUT_CHUNK_BYTES;
    int window = (int) output.bytes("window", least, 16 << 20);
    return Math.min(window, Math.max(least, away));
  }

  private static Duration pause(ConfigSection host, String key, Duration most) {
    Duration pause = host.duration(key, Duration.ZERO, Duration.ofSeconds(10));
    if (pause.compareTo(most) > 0) {
      host.refuse(
          key, key + " is longer than report-every", "lower " + key + " or raise report-every");
    }
    return pause;
  }

  private static Java java(ConfigSection java) {
    String directory = java.text("trusted-directory");
    return new Java(
        java.text("command"),
        java.list("options"),
        java.whole("idle-workers", 0, 64),
        java.isAuto("workers-starting") ? halfOfTheCores() : java.whole("workers-starting", 1, 64),
        java.duration("checkpoint-every", Duration.ZERO, Duration.ofDays(30)),
        java.duration("node-loss-mean", Duration.ofSeconds(1), Duration.ofDays(36_500)),
        Set.copyOf(java.list("trusted")),
        directory.isEmpty() ? null : Path.of(directory),
        java.whole("in-process-threads", 1, 1_024));
  }

  /** A JVM that starts compiles beside what it does, and keeps two busy. */
  private static int halfOfTheCores() {
    return Math.max(1, Runtime.getRuntime().availableProcessors() / 2);
  }

  /**
   * The same from any settings, filled with the defaults.
   *
   * @throws IllegalArgumentException with one line that names every problem
   */
  public static HostSettings from(Config config) {
    return ConfigSection.checked(config, HostSettings::from);
  }
}
