package dev.mosey.node.store.disk;

import dev.mosey.protocol.json.Json;
import java.nio.file.Path;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** An {@link AtomicFile} with one JSON value that the node can rebuild if the file is lost. */
public final class JsonFile<T> {
  private static final Logger LOG = LoggerFactory.getLogger(JsonFile.class);

  private final AtomicFile file;
  private final Class<T> type;

  public JsonFile(Path path, Class<T> type) {
    this.file = new AtomicFile(path);
    this.type = type;
  }

  /** Returns empty if the file is missing or damaged. */
  public Optional<T> read() {
    try {
      return file.read().map(bytes -> Json.parse(bytes, type));
    } catch (StoreException | IllegalArgumentException e) {
      LOG.warn("event=file-ignored file={} why=\"{}\"", file.path(), e.getMessage());
      return Optional.empty();
    }
  }

  public void write(T value) {
    file.write(Json.bytes(value));
  }
}
