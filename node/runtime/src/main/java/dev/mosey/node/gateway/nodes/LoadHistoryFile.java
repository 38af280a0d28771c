package dev.mosey.node.gateway.nodes;

import dev.mosey.policy.load.LoadHistory.Point;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.zip.CRC32C;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Persists the load history across restarts in a fixed-size ring file. A point's timestamp
 * determines its slot, so it overwrites the point from one retention period earlier. Writes are not
 * synced, and a corrupt slot is treated as empty.
 */
final class LoadHistoryFile {
  private static final Logger LOG = LoggerFactory.getLogger(LoadHistoryFile.class);
  private static final int PAYLOAD_BYTES = 3 * Long.BYTES + Double.BYTES + Integer.BYTES;
  private static final int SLOT_BYTES = PAYLOAD_BYTES + Integer.BYTES;

  private final Path file;
  private final long stepSeconds;
  private final int slotCount;
  private boolean isFailing;

  LoadHistoryFile(Path file, Duration step, Duration retention) {
    this.file = file;
    this.stepSeconds = step.toSeconds();
    this.slotCount = (int) retention.dividedBy(step);
  }

  /** Returns the points within the retention period, oldest first. */
  List<Point> read(long nowSeconds) {
    List<Point> points = new ArrayList<>();
    try {
      ByteBuffer buffer =
          ByteBuffer.wrap(Files.exists(file) ? Files.readAllBytes(file) : new byte[0]);
      while (buffer.remaining() >= SLOT_BYTES) {
        int checksum = checksum(buffer.slice(buffer.position(), PAYLOAD_BYTES));
        Point point =
            new Point(
                buffer.getLong(),
                buffer.getDouble(),
                buffer.getLong(),
                buffer.getLong(),
                buffer.getInt());
        boolean isRecent =
            point.atSeconds() <= nowSeconds
                && point.atSeconds() > nowSeconds - slotCount * stepSeconds;
        if (buffer.getInt() == checksum && isRecent) {
          points.add(point);
        }
      }
    } catch (IOException e) {
      logFailure(e);
    }
    points.sort(Comparator.comparingLong(Point::atSeconds));
    return points;
  }

  void write(Point point) {
    ByteBuffer slot = ByteBuffer.allocate(SLOT_BYTES);
    slot.putLong(point.atSeconds()).putDouble(point.load());
    slot.putLong(point.running()).putLong(point.waiting()).putInt(point.nodes());
    slot.putInt(checksum(slot.slice(0, PAYLOAD_BYTES))).flip();
    try (FileChannel channel =
        FileChannel.open(file, StandardOpenOption.CREATE, StandardOpenOption.WRITE)) {
      channel.write(slot, point.atSeconds() / stepSeconds % slotCount * SLOT_BYTES);
      isFailing = false;
    } catch (IOException e) {
      logFailure(e);
    }
  }

  /**
   * Logs only the first of consecutive failures, because running jobs does not depend on the
   * history.
   */
  private void logFailure(IOException failure) {
    if (!isFailing) {
      LOG.warn("event=curves-not-kept reason=\"{}\"", failure.toString());
    }
    isFailing = true;
  }

  private static int checksum(ByteBuffer payload) {
    CRC32C crc = new CRC32C();
    crc.update(payload);
    return (int) crc.getValue();
  }
}
