package dev.mosey.node.store.table;

import com.fasterxml.jackson.databind.ObjectReader;
import com.fasterxml.jackson.dataformat.cbor.CBORFactory;
import dev.mosey.protocol.api.JobView;
import dev.mosey.protocol.json.Json;
import java.io.IOException;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/** The fields of a stored {@code JobView} from which {@link HistoryIndex} derives its rows. */
record IndexedFields(
    String state,
    String user,
    String name,
    Long number,
    Map<String, Long> tasks,
    Instant started,
    List<JobView.Attempt> attempts,
    Double cpuSeconds,
    Long rssBytes) {
  private static final ObjectReader READER =
      Json.mapper(new CBORFactory()).readerFor(IndexedFields.class);

  /** Returns empty for a malformed entry, which must not stop the history from being written. */
  static Optional<IndexedFields> of(HistoryStore.Entry entry) {
    try {
      return Optional.ofNullable(READER.readValue(entry.content()));
    } catch (IOException e) {
      return Optional.empty();
    }
  }

  long cpuMillis() {
    return cpuSeconds == null ? 0 : Math.round(cpuSeconds * 1000);
  }
}
