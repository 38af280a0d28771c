package dev.mosey.node.host.command;

import dev.mosey.node.host.workload.ErrorMessages;
import dev.mosey.node.stream.MemoryChannel;
import dev.mosey.policy.host.HostEffect;
import dev.mosey.policy.host.HostInput;
import dev.mosey.protocol.job.MemoryCopy;
import java.io.IOException;
import java.nio.file.Path;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Drives the copy of a direct migration on its source; see {@code node/keeper/live/precopy.c}.
 * Guarded by the lock of its {@link LiveWorkload}.
 */
final class MemorySender {
  private static final Logger LOG = LoggerFactory.getLogger(MemorySender.class);
  private static final Pattern PROGRESS =
      Pattern.compile("(\\d{1,9}) (\\d{1,18}) (\\d{1,18}) (\\d{1,18}) ([a-z-]+)");

  private final LiveWorkload workload;

  /** Null unless a copy is in progress. */
  private Copy current;

  private static final class Copy {
    final HostEffect.CopyMemory order;
    final MemoryChannel channel = new MemoryChannel();
    boolean isRequested;
    int rounds;
    long pausedMillis;
    String tracker;

    Copy(HostEffect.CopyMemory order) {
      this.order = order;
    }
  }

  MemorySender(LiveWorkload workload) {
    this.workload = workload;
  }

  boolean isActive() {
    return current != null;
  }

  void start(HostEffect.CopyMemory order, String obstacle) {
    cancel();
    Copy copy = new Copy(order);
    current = copy;
    if (obstacle == null) {
      workload.services.blockingExecutor().execute(() -> connect(copy));
    } else {
      finish(copy, obstacle);
    }
  }

  private void connect(Copy copy) {
    HostEffect.CopyMemory order = copy.order;
    try {
      Path socket = workload.request.visiblePath(copy.channel.listen(workload.request.directory()));
      workload
          .services
          .memoryTransfers()
          .connect(copy.channel, order.target(), order.id(), order.incarnation(), order.move());
      synchronized (workload) {
        if (copy.equals(current)) {
          workload.sendCommand("copy " + order.move() + " " + socket);
          copy.isRequested = true;
          skipRoundsIfSuspended();
        }
      }
    } catch (IOException | RuntimeException e) {
      synchronized (workload) {
        finish(copy, ErrorMessages.of(e));
      }
    }
  }

  /** A suspended program loses nothing by a long pause, and its helper is suspended too. */
  void skipRoundsIfSuspended() {
    if (current != null && current.isRequested && workload.freezer.isSuspended()) {
      finish(current, /* failure= */ null);
    }
  }

  /** The arguments start with the migration's number, which tells late lines of an earlier copy. */
  void onStatus(HelperStatus.Copy status) {
    String[] arguments = status.arguments().split(" ", 2);
    if (current == null || !arguments[0].equals(Integer.toString(current.order.move()))) {
      return;
    }
    String rest = arguments.length > 1 ? arguments[1] : "";
    switch (status.keyword()) {
      case "copying" -> onProgress(PROGRESS.matcher(rest));
      case "copied" -> finish(current, /* failure= */ null);
      default -> finish(current, rest);
    }
  }

  private void onProgress(Matcher fields) {
    if (!fields.matches()) {
      return;
    }
    HostEffect.CopyMemory order = current.order;
    long earlierMillis = current.pausedMillis;
    current.rounds = Integer.parseInt(fields.group(1));
    current.pausedMillis = Long.parseLong(fields.group(4));
    current.tracker = fields.group(5);
    MemoryCopy progress =
        new MemoryCopy(
            order.target().value(),
            current.rounds,
            Long.parseLong(fields.group(2)),
            Long.parseLong(fields.group(3)));
    workload.report(
        new HostInput.MemoryCopying(
            order.id(),
            order.incarnation(),
            order.move(),
            progress,
            current.pausedMillis - earlierMillis));
  }

  private void finish(Copy copy, String failure) {
    HostEffect.CopyMemory order = copy.order;
    if (failure == null) {
      LOG.info(
          "event=memory-copied id={} to={} rounds={} tracker={}",
          order.id(),
          order.target(),
          copy.rounds,
          copy.tracker);
    } else {
      LOG.info(
          "event=memory-not-copied id={} to={} reason=\"{}\"", order.id(), order.target(), failure);
    }
    workload.report(
        new HostInput.MemoryCopied(order.id(), order.incarnation(), order.move(), failure));
  }

  void cancel() {
    if (current != null) {
      current.channel.close();
      current = null;
    }
  }
}
