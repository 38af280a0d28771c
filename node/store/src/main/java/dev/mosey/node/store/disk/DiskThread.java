package dev.mosey.node.store.disk;

import java.util.concurrent.Executor;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;

/** Creates the executors on which actors access a disk, so that a slow disk cannot stall them. */
public final class DiskThread {
  private static final int IDLE_SECONDS = 5;

  private DiskThread() {}

  /** Returns an executor that runs tasks in order. Its thread exists only while there is work. */
  public static Executor named(String name) {
    return new ThreadPoolExecutor(
        0,
        1,
        IDLE_SECONDS,
        TimeUnit.SECONDS,
        new LinkedBlockingQueue<>(),
        Thread.ofPlatform().daemon().name(name).factory());
  }
}
