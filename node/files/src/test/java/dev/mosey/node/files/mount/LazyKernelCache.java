package dev.mosey.node.files.mount;

import java.util.ArrayDeque;
import java.util.Deque;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;

/** A kernel cache with one word per file. It drops nothing until the mount waits for that. */
final class LazyKernelCache implements KernelCache {

  /** Maps "NODE/NAME" to a node. */
  final Map<String, Long> names = new HashMap<>();

  final Map<Long, Long> words = new HashMap<>();

  /** By node, the action that writes a dirty word. */
  final Map<Long, Runnable> writebacks = new HashMap<>();

  private final Deque<Long> staleFiles = new ArrayDeque<>();
  private final Set<String> staleNames = new HashSet<>();
  private final Executor mountThread;
  private CompletableFuture<Void> directoryLock = CompletableFuture.completedFuture(null);

  LazyKernelCache(Executor mountThread) {
    this.mountThread = mountThread;
  }

  /** Holds back the invalidation of names until the result is completed. */
  CompletableFuture<Void> lockDirectory() {
    directoryLock = new CompletableFuture<>();
    return directoryLock;
  }

  void writeBack(long node) {
    Optional.ofNullable(writebacks.remove(node)).ifPresent(Runnable::run);
  }

  void drop(long node) {
    writeBack(node);
    words.remove(node);
  }

  @Override
  public void invalidate(Inode inode) {
    staleFiles.add(inode.number);
  }

  @Override
  public void invalidateName(Inode directory, String name) {
    staleNames.add(directory.number + "/" + name);
  }

  @Override
  public void afterFiles(Runnable callback) {
    mountThread.execute(() -> {
      while (!staleFiles.isEmpty()) {
        drop(staleFiles.remove());
      }
      callback.run();
    });
  }

  @Override
  public void afterFilesAndNames(Runnable callback) {
    directoryLock.thenRun(() -> dropNames(callback));
  }

  private void dropNames(Runnable callback) {
    afterFiles(() -> {
      staleNames.forEach(names::remove);
      staleNames.clear();
      callback.run();
    });
  }

  // Attributes, sizes and the paths of open directories are not modeled.

  @Override
  public void invalidateAttributes(Inode inode) {}

  @Override
  public void onNameLost(Inode parent, String name, Inode inode) {}

  @Override
  public void onNameFound(Inode inode) {}

  @Override
  public void publishGrowth(Inode file, Runnable callback) {
    callback.run();
  }

  @Override
  public void publishTruncations(FuseRequest request, List<Handle> handles, Runnable callback) {
    callback.run();
  }

  @Override
  public boolean answerOwnRequest(FuseRequest request, Inode file) {
    return false;
  }
}
