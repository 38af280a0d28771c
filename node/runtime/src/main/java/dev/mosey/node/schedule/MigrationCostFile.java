package dev.mosey.node.schedule;

import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.core.type.TypeReference;
import dev.mosey.node.store.disk.AtomicFile;
import dev.mosey.node.store.disk.BackgroundWriter;
import dev.mosey.node.store.disk.StoreException;
import dev.mosey.policy.balance.LinkMeasurement;
import dev.mosey.protocol.api.LinkView;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.json.Json;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.Collections;
import java.util.Map;
import java.util.TreeMap;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Persists the migration setup time and link measurement for each target in {@code costs.json} in
 * the data directory. Values expire after a week, because machines and networks change. Not
 * thread-safe.
 */
public final class MigrationCostFile {
  private static final Logger LOG = LoggerFactory.getLogger(MigrationCostFile.class);
  private static final Duration RETENTION = Duration.ofDays(7);
  private static final long WRITE_INTERVAL_MILLIS = 10_000;

  private final AtomicFile file;
  private final BackgroundWriter writer;
  private final Map<NodeName, Cost> costs = new TreeMap<>();
  private boolean dirty;
  private long lastWriteMillis = -WRITE_INTERVAL_MILLIS;

  /**
   * The measured costs of migrating to one node.
   *
   * @param setupSeconds the migration's setup time excluding the image transfer, or 0 if there was
   *     no migration
   * @param moves the number of migrations behind that value
   * @param measured when the last migration finished, or null
   * @param link the link measurement, or null
   * @param linked when the link was measured, or null
   */
  record Cost(
      double setupSeconds, long moves, Instant measured, LinkMeasurement link, Instant linked) {
    static final Cost UNMEASURED = new Cost(0, 0, null, null, null);

    Cost withMigration(double newSetupSeconds, Instant now) {
      return new Cost(newSetupSeconds, moves + 1, now, link, linked);
    }

    Cost withLink(LinkMeasurement newLink, Instant now) {
      return new Cost(setupSeconds, moves, measured, newLink, now);
    }

    boolean hasData() {
      return measured != null && setupSeconds >= 0 || link != null && linked != null;
    }

    LinkView view(String from, String to) {
      return new LinkView(
          from,
          to,
          link == null ? null : link.roundTripSeconds() * 1_000,
          link == null ? null : link.startSeconds() * 1_000,
          link == null ? null : link.writeBytesPerSecond(),
          link == null ? null : link.carryBytesPerSecond(),
          link == null ? null : link.readBytesPerSecond(),
          linked,
          measured == null ? null : setupSeconds * 1_000,
          moves,
          measured);
    }

    Cost expireBefore(Instant cutoff) {
      boolean isSetupFresh = measured != null && !measured.isBefore(cutoff);
      boolean isLinkFresh = linked != null && !linked.isBefore(cutoff);
      return new Cost(
          isSetupFresh ? setupSeconds : 0,
          isSetupFresh ? moves : 0,
          isSetupFresh ? measured : null,
          isLinkFresh ? link : null,
          isLinkFresh ? linked : null);
    }
  }

  /**
   * Loads the file from an existing directory. An unreadable file is logged and treated as empty.
   */
  public MigrationCostFile(Path dataDirectory) {
    this.file = new AtomicFile(dataDirectory.resolve("costs.json"));
    this.writer = new BackgroundWriter(file);
    try {
      String text = file.readText().orElse("{}");
      costs.putAll(Json.MAPPER.readValue(text, new TypeReference<Map<NodeName, Cost>>() {}));
      costs.values().removeIf(cost -> !cost.hasData());
    } catch (StoreException e) {
      LOG.warn("event=file-unreadable file={} reason=\"{}\"", file.path(), e.getMessage());
    } catch (JsonProcessingException e) {
      LOG.warn("event=file-unreadable file={} costs=forgotten", file.path());
    }
  }

  /** Returns the unexpired setup times in seconds, by target. */
  Map<NodeName, Double> setupTimes(Instant now) {
    Map<NodeName, Double> setupTimes = new TreeMap<>();
    currentCosts(now)
        .forEach((node, cost) -> {
          if (cost.measured() != null) {
            setupTimes.put(node, cost.setupSeconds());
          }
        });
    return setupTimes;
  }

  /** Returns the unexpired link measurements by target. */
  Map<NodeName, LinkMeasurement> links(Instant now) {
    Map<NodeName, LinkMeasurement> links = new TreeMap<>();
    currentCosts(now)
        .forEach((node, cost) -> {
          if (cost.link() != null) {
            links.put(node, cost.link());
          }
        });
    return links;
  }

  /** Drops expired values and returns the rest. */
  Map<NodeName, Cost> currentCosts(Instant now) {
    costs.replaceAll((node, cost) -> cost.expireBefore(now.minus(RETENTION)));
    costs.values().removeIf(cost -> !cost.hasData());
    return Collections.unmodifiableMap(costs);
  }

  /** Records the setup time after a migration. The next {@link #write} persists it. */
  void recordMigration(NodeName target, double setupSeconds, Instant now) {
    costs.put(target, costs.getOrDefault(target, Cost.UNMEASURED).withMigration(setupSeconds, now));
    dirty = true;
  }

  /** Records a link measurement. The next {@link #write} persists it. */
  void recordLink(NodeName target, LinkMeasurement link, Instant now) {
    costs.put(target, costs.getOrDefault(target, Cost.UNMEASURED).withLink(link, now));
    dirty = true;
  }

  /** Writes pending changes, at most once every ten seconds. */
  void write(long bootMillis) {
    if (dirty && bootMillis - lastWriteMillis >= WRITE_INTERVAL_MILLIS) {
      lastWriteMillis = bootMillis;
      startWrite();
    }
  }

  /** Blocks until pending changes are written. */
  void write() {
    if (dirty) {
      startWrite();
    }
    writer.awaitWrite();
  }

  private void startWrite() {
    dirty = false;
    writer.write(new String(Json.bytes(costs), StandardCharsets.UTF_8) + "\n");
  }
}
