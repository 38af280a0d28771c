package dev.mosey.node.files.mount;

import dev.mosey.linux.Poller;
import dev.mosey.node.files.wire.Op;
import dev.mosey.node.files.wire.Target;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;

/**
 * Gives the directories that another machine has renamed their new names in the kernel. Only a
 * lookup can do so, and neither {@code getcwd} nor a relative path makes one.
 */
final class DirectoryRenames {
  private static final int LOCATE_SECONDS_MAX = 5;

  /** One rename queues two steps. Those of earlier renames would only find the same name. */
  private static final int USEFUL_STEPS = 2;

  private final NotificationQueue names;
  private final KernelRefresher refresher;
  private final HomeLink home;
  private final Attempts attempts;
  private final Poller mainThread;

  DirectoryRenames(
      NotificationQueue names,
      KernelRefresher refresher,
      HomeLink home,
      Attempts attempts,
      Poller mainThread) {
    this.names = names;
    this.refresher = refresher;
    this.home = home;
    this.attempts = attempts;
    this.mainThread = mainThread;
  }

  void onNameLost(Inode parent, String name, Inode inode) {
    if (inode.attributes.isDirectory()) {
      Target formerTarget = new Target(0, parent.path() + "/" + name, inode.attributes.id());
      CompletableFuture<String> located = new CompletableFuture<>();
      // The new name may be in a notice that has already arrived.
      mainThread.post(() -> locate(inode, formerTarget, located));
      queueLookup(inode, located.completeOnTimeout("", LOCATE_SECONDS_MAX, TimeUnit.SECONDS));
    }
  }

  void onNameFound(Inode inode) {
    if (inode.attributes.isDirectory()) {
      queueLookup(inode, CompletableFuture.completedFuture(""));
    }
  }

  /** No notice reports a move into a directory that this host has not listed. */
  private void locate(Inode inode, Target formerTarget, CompletableFuture<String> result) {
    if (!inode.path().isEmpty()
        || attempts.all().stream().noneMatch(each -> each.hasCurrentServer)) {
      result.complete("");
      return;
    }
    HomeLink.Call call = home.begin(Op.LOCATE);
    formerTarget.write(call.frame);
    home.send(call, (errno, reply) -> result.complete(errno == 0 ? reply.readString() : ""));
  }

  private void queueLookup(Inode inode, CompletableFuture<String> located) {
    inode.renamesInTransit++;
    names.submit(() -> {
      String path =
          located.thenApplyAsync(found -> nextPath(inode, found), mainThread::post).join();
      if (!path.isEmpty()) {
        refresher.lookUp(path).join();
      }
    });
  }

  private static String nextPath(Inode inode, String located) {
    if (inode.renamesInTransit-- > USEFUL_STEPS) {
      return "";
    }
    return inode.path().isEmpty() ? located : inode.watchedPath();
  }
}
