package dev.mosey.node.store.disk;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigFactory;
import dev.mosey.node.config.ConfigSection;
import java.time.Duration;
import java.util.OptionalLong;

/** The limits of a node's stores, with sizes in bytes ({@code mosd.store}). */
public record StoreSettings(
    Space space, Books books, Blobs blobs, Output output, SpoolLimits spool) {

  /** The ballast size and the free-space thresholds. */
  public record Space(long ballastBytes, long reserveBytes, long criticalBytes, long floorBytes) {}

  /**
   * The settings of RocksDB and the group commit writer.
   *
   * @param linger the setting {@code patience}
   * @param syncEnabled true if commits wait for the sync; false only in fault-injection tests
   */
  public record Books(
      int queueMax,
      long queueBytesMax,
      int groupMax,
      long groupBytesMax,
      Duration linger,
      long memtableBytes,
      long cacheBytes,
      long logBytesMax,
      int openFilesMax,
      int readers,
      long historyMax,
      boolean syncEnabled) {}

  /**
   * The limits of the blob store.
   *
   * @param fixedBytesMax empty if the limit follows the disk's size
   */
  public record Blobs(OptionalLong fixedBytesMax, long checkpointBytesPerDay) {
    private static final long AUTO_BYTES_MIN = 16L << 30;

    /** Creates a fixed limit, without a budget for checkpoints. */
    public Blobs(long bytesMax) {
      this(OptionalLong.of(bytesMax), Long.MAX_VALUE);
    }

    /** Returns the limit on a disk of this size. */
    public long bytesMax(long diskBytes) {
      return fixedBytesMax.orElse(Math.max(AUTO_BYTES_MIN, diskBytes / 2));
    }
  }

  /** The settings of the output store. */
  public record Output(
      long segmentBytes,
      long streamBytesMax,
      long cutBytesMax,
      long bytesMax,
      double compactBelow) {}

  /** The limit of the spool. */
  public record SpoolLimits(long bytesMax) {}

  /** Returns the default settings. */
  public static StoreSettings defaults() {
    return from(ConfigFactory.empty());
  }

  /** Reads {@code mosd.store} and reports invalid values to the section. */
  public static StoreSettings from(ConfigSection mosd) {
    ConfigSection store = mosd.subsection("store");
    return new StoreSettings(
        space(store.subsection("space")),
        books(store.subsection("books"), mosd.subsection("unsafe").flag("sync")),
        blobs(store.subsection("blobs")),
        output(store.subsection("output")),
        new SpoolLimits(store.subsection("spool").bytes("bytes-max")));
  }

  private static Space space(ConfigSection space) {
    Space settings =
        new Space(
            space.bytes("ballast"),
            space.bytes("reserve"),
            space.bytes("critical"),
            space.bytes("floor"));
    if (settings.criticalBytes < settings.floorBytes
        || settings.reserveBytes < settings.criticalBytes) {
      space.addError(
          "critical", "mosd.store.space must satisfy floor <= critical <= reserve", null);
    }
    return settings;
  }

  private static Books books(ConfigSection books, boolean syncEnabled) {
    return new Books(
        books.integer("queue-max"),
        books.bytes("queue-bytes-max"),
        books.integer("group-max"),
        books.bytes("group-bytes-max"),
        books.duration("patience"),
        books.bytes("memtable"),
        books.bytes("cache"),
        books.bytes("log-max"),
        books.integer("open-files-max"),
        books.integer("readers"),
        books.integer("history-max"),
        syncEnabled);
  }

  private static Blobs blobs(ConfigSection blobs) {
    return new Blobs(
        blobs.isAuto("bytes-max")
            ? OptionalLong.empty()
            : OptionalLong.of(blobs.bytes("bytes-max")),
        blobs.bytes("checkpoint-bytes-per-day"));
  }

  private static Output output(ConfigSection output) {
    return new Output(
        output.bytes("segment"),
        output.bytes("stream-max"),
        output.bytes("cut-max"),
        output.bytes("bytes-max"),
        output.number("compact-below"));
  }

  /**
   * Reads the settings from a configuration, using defaults for missing values.
   *
   * @throws IllegalArgumentException with a one-line list of all invalid values
   */
  public static StoreSettings from(Config config) {
    return ConfigSection.readOrThrow(config, StoreSettings::from);
  }
}
