package dev.mosey.node.files.mount;

import dev.mosey.policy.files.CachePolicy;
import java.util.HashMap;
import java.util.Map;

/**
 * Drops the cache of an open file some time after this host has written it. Another machine's write
 * within the same clock tick leaves the same timestamp, so its notice looks like an echo.
 */
final class HiddenWrites {

  private final InodeTable inodes;
  private final Map<Inode, Long> suspectedSinceMillis = new HashMap<>();

  HiddenWrites(InodeTable inodes) {
    this.inodes = inodes;
  }

  /** Called for a notice of a write that the file's attributes do not show. */
  void suspect(Inode file) {
    if (!file.mayHaveMissedWrite) {
      file.mayHaveMissedWrite = true;
      suspectedSinceMillis.put(file, Mount.now());
    }
  }

  boolean hasTimedWork() {
    return suspectedSinceMillis.keySet().stream().anyMatch(Inode::hasReader);
  }

  void tick(long nowMillis) {
    suspectedSinceMillis.keySet().removeIf(file -> !file.mayHaveMissedWrite);
    suspectedSinceMillis.forEach((file, sinceMillis) -> {
      if (file.handles == null) {
        file.isCacheCurrent = false;
        file.mayHaveMissedWrite = false;
      } else if (file.hasReader()
          && nowMillis - sinceMillis >= CachePolicy.rereadDelayMillis(file.refillNanos)) {
        inodes.invalidateContent(file);
      }
    });
  }
}
