package dev.mosey.node.schedule;

import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.core.type.TypeReference;
import dev.mosey.node.store.AtomicFile;
import dev.mosey.node.store.StoreException;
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
  private static final Duration KEPT = Duration.ofDays(7);
  private static final long WRITTEN_EVERY_MILLIS = 10_000;

  private final AtomicFile file;
  private final Map<NodeName, Cost> costs = new TreeMap<>();
  private boolean changed;
  private long writtenMillis = -WRITTEN_EVERY_MILLIS;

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
    boolean isAny() {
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

    Cost since(Instant oldest) {
      boolean moved = measured != null && !measured.isBefore(oldest);
      boolean seen = linked != null && !linked.isBefore(oldest);
      return new Cost(
          moved ? setupSeconds : 0,
          moved ? moves : 0,
          moved ? measured : null,
          seen ? link : null,
          seen ? linked : null);
    }
  }

  /**
   * Loads the file from an existing directory. An unreadable file is logged and treated as empty.
   */
  public MigrationCostFile(Path dataDirectory) {
    this.file = new AtomicFile(dataDirectory.resolve("costs.json"));
    try {
      String text = file.readText().orElse("{}");
      costs.putAll(Json.MAPPER.readValue(text, new TypeReference<Map<NodeName, Cost>>() {}));
      costs.values().removeIf(cost -> !cost.isAny());
    } catch (StoreException damaged) {
      LOG.warn("event=file-unreadable file={} reason=\"{}\"", file.path(), damaged.getMessage());
    } catch (JsonProcessingException odd) {
      LOG.warn("event=file-unreadable file={} costs=forgotten", file.path());
    }
  }

  /** Returns the unexpired setup times in seconds, by target. */
  Map<NodeName, Double> setups(Instant now) {
    Map<NodeName, Double> setups = new TreeMap<>();
    all(now)
        .forEach(
            (node, cost) -> {
              if (cost.measured() != null) {
                setups.put(node, cost.setupSeconds());
              }
            });
    return setups;
  }

  /** Returns the unexpired link measurements by target. */
  Map<NodeName, LinkMeasurement> links(Instant now) {
    Map<NodeName, LinkMeasurement> links = new TreeMap<>();
    all(now)
        .forEach(
            (node, cost) -> {
              if (cost.link() != null) {
                links.put(node, cost.link());
              }
            });
    return links;
  }

  /** Drops expired values and returns the rest. */
  Map<NodeName, Cost> all(Instant now) {
    costs.replaceAll((node, cost) -> cost.since(now.minus(KEPT)));
    costs.values().removeIf(cost -> !cost.isAny());
    return Collections.unmodifiableMap(costs);
  }

  /** Records the setup time after a migration. The next {@link #write} persists it. */
  void measured(NodeName target, double setupSeconds, Instant now) {
    costs.merge(
        target,
        new Cost(setupSeconds, 1, now, null, null),
        (old, one) -> new Cost(setupSeconds, old.moves() + 1, now, old.link(), old.linked()));
    changed = true;
  }

  /** Records a link measurement. The next {@link #write} persists it. */
  void linked(NodeName target, LinkMeasurement link, Instant now) {
    costs.merge(
        target,
        new Cost(0, 0, null, link, now),
        (old, one) -> new Cost(old.setupSeconds(), old.moves(), old.measured(), link, now));
    changed = true;
  }

  /** Writes pending changes, at most once every ten seconds. */
  void write(long bootMillis) {
    if (changed && bootMillis - writtenMillis >= WRITTEN_EVERY_MILLIS) {
      writtenMillis = bootMillis;
      write();
    }
  }

  /** Writes pending changes immediately. */
  void write() {
    if (!changed) {
      return;
    }
    changed = false;
    try {
      file.writeText(new String(Json.bytes(costs), StandardCharsets.UTF_8) + "\n");
    } catch (StoreException failed) {
      LOG.warn("event=file-not-kept file={} reason=\"{}\"", file.path(), failed.getMessage());
    }
  }
}
