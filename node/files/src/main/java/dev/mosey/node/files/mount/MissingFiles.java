package dev.mosey.node.files.mount;

import dev.mosey.linux.Errno;
import dev.mosey.node.files.wire.Frame;
import dev.mosey.node.files.wire.NeedAnswer;
import dev.mosey.node.files.wire.Op;
import dev.mosey.policy.files.Need;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.NullMarked;

/**
 * Holds each request on a copy until the home has fetched what the request depends on. The mount
 * asks about every name, except below directories that the home has called complete. A view only
 * grows, so no answer becomes wrong.
 */
@NullMarked
final class MissingFiles {
  private static final int CLEARED_MAX = 100_000;

  private final HomeLink home;
  private final Listings listings;
  private final Attempts attempts;
  private final FuseDevice device;
  private final Set<String> completePaths = new HashSet<>();
  private final Set<Need> clearedNeeds = new HashSet<>();

  MissingFiles(HomeLink home, Listings listings, Attempts attempts, FuseDevice device) {
    this.home = home;
    this.listings = listings;
    this.attempts = attempts;
    this.device = device;
  }

  /** True if the kernel may cache the name, so that other tasks do not ask for it. */
  boolean mayCache(Inode directory, String name) {
    return !isPartial(directory)
        || clearedNeeds.contains(new Need(Need.Kind.NAME, directory.path() + "/" + name));
  }

  boolean mayCacheListing(Inode directory) {
    return !isPartial(directory)
        || clearedNeeds.contains(new Need(Need.Kind.LISTING, directory.path()));
  }

  private boolean isPartial(Inode directory) {
    if (!home.fetchesFiles()) {
      return false;
    }
    String path = directory.path();
    directory.mayHoldRequests = !path.isEmpty() && !isWithinAny(path, completePaths);
    return directory.mayHoldRequests;
  }

  private static boolean isWithinAny(String path, Set<String> directories) {
    for (int end = path.length(); end > 0; end = path.lastIndexOf('/', end - 1)) {
      if (directories.contains(path.substring(0, end))) {
        return true;
      }
    }
    return false;
  }

  /**
   * Returns true if the request must wait. The callback then repeats it, with its arguments.
   *
   * @param inodes finds the second directory of a rename
   */
  boolean holds(FuseRequest request, Inode directory, InodeTable inodes, Runnable repeat) {
    if (!home.fetchesFiles()) {
      return false;
    }
    for (Need need : needsOf(request, directory, inodes)) {
      Attempt attempt = attempts.of(request.pid);
      if (attempt != null && !isCleared(need, attempt)) {
        Runnable restoreArguments = device.saveArguments();
        ask(
            request,
            attempt,
            need,
            () -> {
              if (!request.isAnswered) {
                restoreArguments.run();
                repeat.run();
              }
            });
        return true;
      }
    }
    return false;
  }

  /** The kernel looks up each name before it creates, removes or renames it. */
  private List<Need> needsOf(FuseRequest request, Inode directory, InodeTable inodes) {
    ByteBuffer in = device.arguments();
    int start = in.position();
    try {
      return switch (request.opcode) {
        case FuseRequest.LOOKUP -> needOf(Need.Kind.NAME, directory, "/" + device.readName());
        case FuseRequest.READDIR -> needOf(Need.Kind.LISTING, directory, "");
        case FuseRequest.RMDIR -> needOf(Need.Kind.LISTING, directory, "/" + device.readName());
        case FuseRequest.RENAME, FuseRequest.RENAME2 -> {
          Inode target = inodes.get(in.getLong());
          in.position(in.position() + (request.opcode == FuseRequest.RENAME2 ? Long.BYTES : 0));
          List<Need> needs =
              new ArrayList<>(needOf(Need.Kind.TREE, directory, "/" + device.readName()));
          needs.addAll(needOf(Need.Kind.TREE, target, "/" + device.readName()));
          yield needs;
        }
        default -> List.of();
      };
    } finally {
      in.position(start);
    }
  }

  private List<Need> needOf(Need.Kind kind, Inode directory, String suffix) {
    return isPartial(directory) ? List.of(new Need(kind, directory.path() + suffix)) : List.of();
  }

  private boolean isCleared(Need need, Attempt attempt) {
    return clearedNeeds.contains(need)
        || attempt.clearedNeeds.contains(need)
        || isWithinAny(need.path(), attempt.skippedPaths)
        || (need.kind() != Need.Kind.NAME && completePaths.contains(need.path()));
  }

  private void ask(FuseRequest request, Attempt attempt, Need need, Runnable proceed) {
    HomeLink.Call call = home.begin(Op.NEED);
    call.frame.put(attempt.number).put(need.encode());
    home.send(
        call,
        (errno, reply) -> {
          if (errno != 0) {
            device.reply(request, errno == Op.FENCED ? Errno.ESTALE : errno);
          } else if (record(attempt, need, reply)) {
            listings.expireUnwatched();
            listings.afterRefreshes(proceed);
          } else if (!request.isAnswered) {
            ask(request, attempt, need, proceed);
          }
        });
  }

  /** Returns false if the task must go on waiting. */
  private boolean record(Attempt attempt, Need need, Frame reply) {
    NeedAnswer answer = reply.readEnum(NeedAnswer.ALL);
    if (clearedNeeds.size() > CLEARED_MAX) {
      clearedNeeds.clear();
      completePaths.clear();
    }
    if (reply.readBoolean()) {
      completePaths.add(need.path());
    }
    switch (answer) {
      case NOT_YET -> {}
      case READY -> clearedNeeds.add(need);
      case READY_FOR_TASK -> attempt.clearedNeeds.add(need);
      case SKIPPED -> {
        String skipped = reply.readString();
        attempt.clearedNeeds.add(need);
        attempt.skippedPaths.add(skipped);
        home.omitted().onSkipped(attempt, skipped);
      }
    }
    return answer != NeedAnswer.NOT_YET;
  }
}
