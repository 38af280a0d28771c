package dev.mosey.node.host.state;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.fasterxml.jackson.databind.json.JsonMapper;
import dev.mosey.node.store.disk.AtomicFile;
import dev.mosey.node.store.disk.StoreException;
import dev.mosey.protocol.id.BooksId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.json.Json;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

final class DurableHostStateStoreTest {
  @TempDir Path disk;

  /** A host with an unwritable disk must not crash when a new home contacts it. */
  @Test
  void keepsBooksIdInMemoryUntilDiskIsWritable() throws IOException {
    Path directory = disk.resolve("not-there-yet");
    AtomicFile file = new AtomicFile(directory.resolve("books"));
    BooksId books = new BooksId(NodeName.of("alpha"), "a", 1, 1);
    DurableHostStateStore store = openStore(file);
    assertThatThrownBy(store.saveBooks(books)::join).hasCauseInstanceOf(StoreException.class);
    assertThat(store.books()).containsExactly(books);

    Files.createDirectory(directory);
    store.flush().join();
    assertThat(openStore(file).books()).containsExactly(books);
  }

  private static DurableHostStateStore openStore(AtomicFile file) {
    return new DurableHostStateStore(null, file, (JsonMapper) Json.MAPPER);
  }
}
