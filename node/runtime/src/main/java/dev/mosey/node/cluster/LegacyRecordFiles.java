package dev.mosey.node.cluster;

import dev.mosey.node.store.disk.StoreException;
import dev.mosey.protocol.job.Resources;
import dev.mosey.protocol.json.Json;
import dev.mosey.protocol.load.TuneSet;
import dev.mosey.protocol.wire.Hello;
import dev.mosey.protocol.wire.NodeRecord;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.function.Function;
import org.jspecify.annotations.NullMarked;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Reads the three files that versions before 0.5 kept instead of the {@link RecordStore}. */
@NullMarked
final class LegacyRecordFiles {
  private static final Logger LOG = LoggerFactory.getLogger(LegacyRecordFiles.class);

  private record Members(List<Hello.AbsentNode> members) {}

  private record Activity(Map<String, List<String>> usersByHome) {}

  private LegacyRecordFiles() {}

  /**
   * Returns the content of those files that exist.
   *
   * @throws IllegalArgumentException if the members cannot be parsed
   */
  static RecordStore.Content read(Function<String, Optional<String>> reader) {
    Optional<Members> members = reader.apply("members").map(text -> parse(text, Members.class));
    Map<String, List<String>> usersByHome =
        readOrIgnore(reader, "home-activity", Activity.class)
            .map(Activity::usersByHome)
            .orElse(Map.of());
    List<NodeRecord> nodes = new ArrayList<>();
    List<RecordStore.Absence> absences = new ArrayList<>();
    for (Hello.AbsentNode node : members.map(Members::members).orElse(List.of())) {
      nodes.add(toRow(node).withReports(usersByHome.get(node.name().value()), /* target= */ null));
      absences.add(new RecordStore.Absence(node.name(), node.awaySinceMillis(), node.shutDown()));
    }
    TuneSet tunes = readOrIgnore(reader, "tunes", TuneSet.class).orElse(TuneSet.DEFAULTS);
    return new RecordStore.Content(nodes, tunes, members.isPresent(), absences);
  }

  /** Dates the row to the last contact, so that the node that saw the peer last is believed. */
  static NodeRecord toRow(Hello.AbsentNode node) {
    return NodeRecord.provisional(
            node.name(),
            node.address(),
            node.storeId(),
            node.hostName(),
            node.hostOnly(),
            Objects.requireNonNullElse(node.resources(), Resources.NONE))
        .withTimes(node.awaySinceMillis(), /* newForgottenAt= */ 0);
  }

  private static <T> Optional<T> readOrIgnore(
      Function<String, Optional<String>> reader, String name, Class<T> type) {
    try {
      return reader.apply(name).map(text -> parse(text, type));
    } catch (StoreException | IllegalArgumentException e) {
      LOG.warn(
          "event={} file={}", name.equals("tunes") ? "tunes-unreadable" : "file-ignored", name);
      return Optional.empty();
    }
  }

  private static <T> T parse(String text, Class<T> type) {
    return Json.parse(text.getBytes(StandardCharsets.UTF_8), type);
  }
}
