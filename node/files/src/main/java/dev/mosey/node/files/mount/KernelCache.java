package dev.mosey.node.files.mount;

import java.util.List;

/**
 * The kernel's cache of the mount's names, attributes and pages. Changes to it are asynchronous.
 * All methods and callbacks run on the mount's thread.
 */
interface KernelCache {
  /**
   * Drops attributes and pages, and raises the size of a grown file. Dirty pages are written first.
   */
  void invalidate(Inode inode);

  /** Drops only the attributes, without waiting for any directory's lock. */
  void invalidateAttributes(Inode inode);

  void invalidateName(Inode directory, String name);

  /** Called before the old name is invalidated, so that a moved directory is never without one. */
  void onNameLost(Inode parent, String name, Inode inode);

  void onNameFound(Inode inode);

  /** Runs the callback once the earlier invalidations of files have taken effect. */
  void afterFiles(Runnable callback);

  /** Like {@link #afterFiles}, and also waits for those of names and directories. */
  void afterFilesAndNames(Runnable callback);

  /** Runs the callback once data that another machine has appended to an open file is reachable. */
  void publishGrowth(Inode file, Runnable callback);

  /** Runs the callback once the kernel has the smaller sizes, or the files have changed again. */
  void publishTruncations(FuseRequest request, List<Handle> handles, Runnable callback);

  /**
   * Answers a request for attributes, and returns true, if {@link #publishTruncations} caused it.
   */
  boolean answerOwnRequest(FuseRequest request, Inode file);
}
