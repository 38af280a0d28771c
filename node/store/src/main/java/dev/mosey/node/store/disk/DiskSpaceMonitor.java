package dev.mosey.node.store.disk;

import java.nio.file.Path;
import java.util.Random;
import java.util.function.LongSupplier;

/**
 * Monitors the free space of the data directory, so that the node refuses work before writes start
 * to fail. It shrinks the ballast only for a write of the job records, because whatever filled the
 * disk would use up space that is freed earlier.
 */
public final class DiskSpaceMonitor {
  /** How full the disk is. */
  public enum Level {
    /** There is enough free space. */
    NORMAL,
    /** New jobs, images and input files are refused. */
    LOW,
    /** Task output waits. The remaining space is for recording exits and cancellations. */
    CRITICAL,
    /** Writes are refused, unless the ballast makes space for them. */
    FULL
  }

  private static final long CHECK_INTERVAL_NANOS = 50_000_000L;
  private static final long CHECK_INTERVAL_BYTES = 1 << 20;

  /** Enough for an ordinary write of the job records, in whole disk blocks. */
  private static final long RECORD_BYTES = 64 << 10;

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

  /**
   * Like {@link #admitsNewWork}, at the last check. Never blocks. The host checks four times a
   * second.
   */
  public boolean hadSpaceForNewWork() {
    return level == Level.NORMAL;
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

  /** Accounts for a write of task output, and returns false if it has to wait. */
  public synchronized boolean admitsOutput(long bytes) {
    return beforeWrite(bytes) != Level.FULL && lastUsableBytes >= settings.criticalBytes();
  }

  /**
   * Accounts for a write of the job records, and returns false if even the ballast has no space.
   */
  public synchronized boolean admitsRecords(long bytes) {
    Level result = beforeWrite(bytes);
    long missingBytes = settings.floorBytes() + bytesSinceCheck - lastUsableBytes;
    if (missingBytes > 0 && missingBytes <= ballast.heldBytes()) {
      ballast.shrinkBy(missingBytes + RECORD_BYTES);
      checkDisk();
      result = beforeWrite(bytes);
    }
    return result != Level.FULL;
  }

  /** True if the last check found no space for job records, even in the ballast. Never blocks. */
  public boolean isExhausted() {
    return settings.floorBytes() > 0
        && lastUsableBytes + ballast.heldBytes() < settings.floorBytes() + RECORD_BYTES;
  }

  private void checkDisk() {
    lastCheckNanos = nanoClock.getAsLong();
    bytesSinceCheck = 0;
    lastUsableBytes = usableBytes.getAsLong();

    if (!ballast.isAllocated()
        && lastUsableBytes + ballast.heldBytes()
            >= settings.reserveBytes() + settings.ballastBytes()) {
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
