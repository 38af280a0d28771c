package dev.mosey.node.gateway;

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
  private static final int FIGURES = 3 * Long.BYTES + Double.BYTES + Integer.BYTES;
  private static final int SIZE = FIGURES + Integer.BYTES;

  private final Path file;
  private final long stepSeconds;
  private final int places;
  private boolean fails;

  LoadHistoryFile(Path file, Duration step, Duration kept) {
    this.file = file;
    this.stepSeconds = step.toSeconds();
    this.places = (int) kept.dividedBy(step);
  }

  /** Returns the points within the retention period, oldest first. */
  List<Point> read(long nowSeconds) {
    List<Point> points = new ArrayList<>();
    try {
      ByteBuffer all = ByteBuffer.wrap(Files.exists(file) ? Files.readAllBytes(file) : new byte[0]);
      while (all.remaining() >= SIZE) {
        int sum = sum(all.slice(all.position(), FIGURES));
        Point point =
            new Point(all.getLong(), all.getDouble(), all.getLong(), all.getLong(), all.getInt());
        boolean recent =
            point.atSeconds() <= nowSeconds
                && point.atSeconds() > nowSeconds - places * stepSeconds;
        if (all.getInt() == sum && recent) {
          points.add(point);
        }
      }
    } catch (IOException unreadable) {
      failed(unreadable);
    }
    points.sort(Comparator.comparingLong(Point::atSeconds));
    return points;
  }

  void write(Point point) {
    ByteBuffer place = ByteBuffer.allocate(SIZE);
    place.putLong(point.atSeconds()).putDouble(point.load());
    place.putLong(point.running()).putLong(point.waiting()).putInt(point.nodes());
    place.putInt(sum(place.slice(0, FIGURES))).flip();
    try (FileChannel channel =
        FileChannel.open(file, StandardOpenOption.CREATE, StandardOpenOption.WRITE)) {
      channel.write(place, point.atSeconds() / stepSeconds % places * SIZE);
      fails = false;
    } catch (IOException full) {
      failed(full);
    }
  }

  /**
   * Logs only the first of consecutive failures, because running jobs does not depend on the
   * history.
   */
  private void failed(IOException failure) {
    if (!fails) {
      LOG.warn("event=curves-not-kept reason=\"{}\"", failure.toString());
    }
    fails = true;
  }

  private static int sum(ByteBuffer figures) {
    CRC32C crc = new CRC32C();
    crc.update(figures);
    return (int) crc.getValue();
  }
}
