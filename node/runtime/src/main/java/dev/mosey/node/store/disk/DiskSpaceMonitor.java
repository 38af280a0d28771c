package dev.mosey.node.store.disk;

import java.nio.file.Path;
import java.util.Random;
import java.util.function.LongSupplier;

/**
 * Monitors the free space of the data directory, so that the node refuses work before writes start
 * to fail. It releases the ballast when space becomes critical and allocates it again when space
 * recovers.
 */
public final class DiskSpaceMonitor {
  /** How full the disk is. */
  public enum Level {
    /** There is enough free space. */
    NORMAL,
    /** New jobs, images and input files are refused. */
    LOW,
    /** The ballast is released. The remaining space is for recording the exits of running tasks. */
    CRITICAL,
    /** All writes are refused. */
    FULL
  }

  private static final long CHECK_INTERVAL_NANOS = 50_000_000L;
  private static final long CHECK_INTERVAL_BYTES = 1 << 20;

  private final LongSupplier usableBytes;
  private final LongSupplier nanoClock;
  private final Ballast ballast;
  private final StoreSettings.Space settings;
  private long lastCheckNanos;
  private volatile long lastUsableBytes;
  private long bytesSinceCheck;
  private volatile Level level = Level.NORMAL;

  public DiskSpaceMonitor(
      LongSupplier usableBytes,
      LongSupplier nanoClock,
      Ballast ballast,
      StoreSettings.Space settings) {
    this.usableBytes = usableBytes;
    this.nanoClock = nanoClock;
    this.ballast = ballast;
    this.settings = settings;
    checkDisk();
  }

  /** For stores without a data directory, in tests and benchmarks. */
  public static DiskSpaceMonitor unlimited() {
    return new DiskSpaceMonitor(
        () -> Long.MAX_VALUE,
        () -> 0,
        new Ballast(Path.of("none"), 0, new Random(0)),
        new StoreSettings.Space(0, 0, 0, 0));
  }

  /**
   * Returns the level at the last check. During writes, a check runs at least every 50 ms or 1 MiB.
   */
  public Level level() {
    return level;
  }

  /** Returns the free space above the reserve at the last check. Never blocks. */
  public long spareBytes() {
    return Math.max(0, lastUsableBytes - settings.reserveBytes());
  }

  /** True if new work may be accepted. Checks the disk if the last reading is stale. */
  public boolean admitsNewWork() {
    return beforeWrite(0) == Level.NORMAL;
  }

  /** Accounts for an upcoming write and returns the resulting level. */
  public synchronized Level beforeWrite(long bytes) {
    if (nanoClock.getAsLong() - lastCheckNanos >= CHECK_INTERVAL_NANOS
        || bytesSinceCheck + bytes >= CHECK_INTERVAL_BYTES
        || level != Level.NORMAL) {
      checkDisk();
    }
    bytesSinceCheck += bytes;
    return levelOf(lastUsableBytes - bytesSinceCheck);
  }

  private void checkDisk() {
    lastCheckNanos = nanoClock.getAsLong();
    bytesSinceCheck = 0;
    lastUsableBytes = usableBytes.getAsLong();
    if (lastUsableBytes < settings.criticalBytes() && ballast.isAllocated()) {
      ballast.release();
      lastUsableBytes = usableBytes.getAsLong();
    }
    if (!ballast.isAllocated()
        && lastUsableBytes >= settings.reserveBytes() + settings.ballastBytes()) {
      ballast.allocate();
      lastUsableBytes = usableBytes.getAsLong();
    }
    level = levelOf(lastUsableBytes);
  }

  private Level levelOf(long bytes) {
    if (settings.floorBytes() > 0 && bytes < settings.floorBytes()) {
      return Level.FULL;
    }
    // Space freed by the ballast is reserved for recording exits, however large it is.
    if (settings.ballastBytes() > 0 && !ballast.isAllocated()) {
      return Level.CRITICAL;
    }
    if (bytes < settings.criticalBytes()) {
      return Level.CRITICAL;
    }
    return bytes < settings.reserveBytes() ? Level.LOW : Level.NORMAL;
  }
}
