package dev.mosey.node.cluster.address;

import dev.mosey.node.config.NetworkSettings;
import dev.mosey.node.store.disk.AtomicFile;
import dev.mosey.node.store.disk.StoreException;
import dev.mosey.policy.address.LocalAddress;
import dev.mosey.protocol.id.Subnet;
import java.nio.file.Path;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Stores the last selected address as one line: {@code SETTING ADDRESS/LENGTH INTERFACE}. The
 * content is only a hint, so failures are logged.
 */
final class AddressFile {
  private static final Logger LOG = LoggerFactory.getLogger(AddressFile.class);
  private final AtomicFile file;

  /** An address, and the value of {@code mosd.host} under which it was selected. */
  record Entry(String setting, LocalAddress address) {}

  AddressFile(Path dataDirectory) {
    this.file = new AtomicFile(dataDirectory.resolve(NetworkSettings.ADDRESS_FILE));
  }

  Optional<Entry> read() {
    try {
      return file.readText()
          .map(text -> text.strip().split(" "))
          .filter(words -> words.length >= 3)
          .map(words -> {
            Subnet subnet = Subnet.parse(words[1]);
            return new Entry(
                words[0], new LocalAddress(subnet.host(), subnet.prefixLength(), words[2]));
          });
    } catch (StoreException | IllegalArgumentException e) {
      LOG.warn("event=address-unreadable reason=\"{}\"", e.getMessage());
      return Optional.empty();
    }
  }

  void write(Entry entry) {
    try {
      file.writeText(
          "%s %s %s\n"
              .formatted(
                  entry.setting(), entry.address().subnet(), entry.address().interfaceName()));
    } catch (StoreException e) {
      LOG.warn("event=file-not-kept file={} reason={}", file.path(), e.getMessage());
    }
  }
}
