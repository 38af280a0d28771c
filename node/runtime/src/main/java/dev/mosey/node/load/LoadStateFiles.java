package dev.mosey.node.load;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.nio.file.StandardOpenOption.CREATE;
import static java.nio.file.StandardOpenOption.READ;
import static java.nio.file.StandardOpenOption.WRITE;

import com.fasterxml.jackson.core.JsonProcessingException;
import dev.mosey.node.store.AtomicFile;
import dev.mosey.node.store.StoreException;
import dev.mosey.protocol.json.Json;
import dev.mosey.protocol.load.TuneSet;
import java.io.IOException;
import java.nio.channels.Channels;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;
import java.util.OptionalDouble;
import java.util.function.DoubleSupplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Persists the load monitor's tunes and measured CPU speed in the data directory. Read and write
 * failures are logged and are not fatal.
 *
 * <p>The speed is a property of the machine. The first node to measure it stores it in a shared
 * file, so that all of the user's nodes on this machine use the same value.
 */
public final class LoadStateFiles {
  private static final Logger LOG = LoggerFactory.getLogger(LoadStateFiles.class);

  private final AtomicFile tunes;
  private final AtomicFile speed;
  private final Path machineSpeed;

  /**
   * Locates the state files.
   *
   * @param dataDirectory this node's data directory, which must exist
   * @param shared the directory shared by the user's nodes, possibly across machines
   * @param hostName this machine's host name
   */
  public LoadStateFiles(Path dataDirectory, Path shared, String hostName) {
    this.tunes = new AtomicFile(dataDirectory.resolve("tunes"));
    this.speed = new AtomicFile(dataDirectory.resolve("speed"));
    this.machineSpeed = shared.resolve("speed-" + hostName.replaceAll("[^A-Za-z0-9.-]", "_"));
  }

  /** Returns the saved tunes, or the defaults. */
  TuneSet tunes() {
    return read(tunes)
        .map(
            text -> {
              try {
                return Json.MAPPER.readValue(text, TuneSet.class);
              } catch (JsonProcessingException odd) {
                LOG.warn("event=tunes-unreadable file={} tunes=defaults", tunes.path());
                return null;
              }
            })
        .orElse(TuneSet.DEFAULTS);
  }

  void keep(TuneSet set) {
    write(tunes, new String(Json.bytes(set), UTF_8));
  }

  /** Returns the speed saved by an earlier run or by another node on this machine. */
  OptionalDouble speed() {
    OptionalDouble own = number(read(speed).orElse(""));
    if (own.isPresent()) {
      return own;
    }
    try {
      return number(Files.readString(machineSpeed));
    } catch (IOException none) {
      return OptionalDouble.empty();
    }
  }

  /**
   * Returns this machine's speed, measuring it unless another node already has. Blocks on a file
   * lock while another node measures; otherwise thirty nodes starting together would use 30 s of
   * CPU time.
   */
  double machineSpeed(DoubleSupplier measure) {
    OptionalDouble known = OptionalDouble.empty();
    try (FileChannel file = FileChannel.open(machineSpeed, CREATE, READ, WRITE)) {
      file.lock();
      known = number(new String(Channels.newInputStream(file).readAllBytes(), UTF_8));
      if (known.isEmpty()) {
        known = OptionalDouble.of(measure.getAsDouble());
        file.truncate(0).write(UTF_8.encode(known.getAsDouble() + "\n"));
      }
    } catch (IOException failed) {
      LOG.warn("event=file-not-kept file={} reason={}", machineSpeed, failed.getMessage());
    }
    return known.orElseGet(measure);
  }

  /** Saves this node's speed, whether measured or set manually. */
  void set(double wanted) {
    write(speed, wanted + "\n");
  }

  private static OptionalDouble number(String text) {
    try {
      double number = Double.parseDouble(text.strip());
      return number > 0 && Double.isFinite(number)
          ? OptionalDouble.of(number)
          : OptionalDouble.empty();
    } catch (NumberFormatException odd) {
      return OptionalDouble.empty();
    }
  }

  private static Optional<String> read(AtomicFile file) {
    try {
      return file.readText();
    } catch (StoreException damaged) {
      LOG.warn("event=file-unreadable file={} reason={}", file.path(), damaged.getMessage());
      return Optional.empty();
    }
  }

  private static void write(AtomicFile file, String text) {
    try {
      file.writeText(text);
    } catch (StoreException failed) {
      LOG.warn("event=file-not-kept file={} reason={}", file.path(), failed.getMessage());
    }
  }
}
