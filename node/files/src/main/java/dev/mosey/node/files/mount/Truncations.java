package dev.mosey.node.files.mount;

import dev.mosey.linux.Errno;
import dev.mosey.linux.Poller;
import dev.mosey.node.files.wire.Attributes;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;

/**
 * Lowers the kernel's size of files that another machine has truncated. Until then, the kernel
 * appends at the old size, and may fill a short read with zeros.
 */
final class Truncations {
  /** The requests for one file that the {@link KernelRefresher} is working on. */
  private static final class Refreshes {
    int count;
    long size;
  }

  private final FuseDevice device;
  private final KernelRefresher refresher;
  private final Attempts attempts;
  private final Poller mainThread;
  private final Map<Inode, Refreshes> byFile = new HashMap<>();

  Truncations(FuseDevice device, KernelRefresher refresher, Attempts attempts, Poller mainThread) {
    this.device = device;
    this.refresher = refresher;
    this.attempts = attempts;
    this.mainThread = mainThread;
  }

  /** Runs the callback once the kernel has the smaller sizes, or the files have changed again. */
  void publish(FuseRequest request, List<Handle> handles, Runnable callback) {
    for (int i = 0; i < handles.size(); i++) {
      Inode file = handles.get(i).inode;
      if (file.largestSize > file.attributes.size() && file.lastWrite == null) {
        List<Handle> rest = List.copyOf(handles.subList(i + 1, handles.size()));
        shrink(request, handles.get(i), () -> publish(request, rest, callback));
        return;
      }
    }
    callback.run();
  }

  private void shrink(FuseRequest request, Handle handle, Runnable callback) {
    Inode file = handle.inode;
    Attributes version = file.attributes;
    Refreshes refreshes = byFile.computeIfAbsent(file, _ -> new Refreshes());
    refreshes.count++;
    refreshes.size = version.size();
    KernelRefresher.Fetch fetch =
        refresher.shrink(version.id().inode(), version.size(), request.pid, handle.openerThread);
    file.truncation = CompletableFuture.allOf(file.truncation, fetch.end());
    fetch
        .hasShrunk()
        .thenAccept(hasShrunk ->
            mainThread.post(() -> {
              if (hasShrunk && file.lastWrite == null && file.attributes.isSameVersion(version)) {
                file.largestSize = version.size();
              }
              callback.run();
            }));
    fetch
        .end()
        .thenRunAsync(
            () -> {
              if (--refreshes.count == 0) {
                byFile.remove(file);
              }
            },
            mainThread::post);
  }

  /**
   * Answers a request for attributes, and returns true, if it is the refresher's. It must not wait
   * for an invalidation, which may wait for the read that the refresher holds up.
   */
  boolean answerRefresher(FuseRequest request, Inode file) {
    Refreshes refreshes = byFile.get(file);
    if (refreshes == null || attempts.of(request.pid) != null) {
      return false;
    }
    if (file.attributes.size() <= refreshes.size && file.lastWrite == null) {
      device.replyAttributes(request, file, file.attributes);
    } else {
      device.reply(request, Errno.EAGAIN);
    }
    return true;
  }
}
