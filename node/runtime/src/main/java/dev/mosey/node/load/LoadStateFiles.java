package dev.mosey.node.load;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.nio.file.StandardOpenOption.CREATE;
import static java.nio.file.StandardOpenOption.READ;
import static java.nio.file.StandardOpenOption.WRITE;

import dev.mosey.node.store.disk.AtomicFile;
import dev.mosey.node.store.disk.BackgroundWriter;
import dev.mosey.node.store.disk.StoreException;
import java.io.IOException;
import java.nio.channels.Channels;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;
import java.util.OptionalDouble;
import java.util.concurrent.CompletableFuture;
import java.util.function.DoubleSupplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Persists the measured CPU speed in the data directory. An unreadable file counts as missing, and
 * writes happen in the background.
 *
 * <p>The speed is a property of the machine. The first node to measure it stores it in a shared
 * file, so that all of the user's nodes on this machine use the same value.
 */
public final class LoadStateFiles {
  private static final Logger LOG = LoggerFactory.getLogger(LoadStateFiles.class);

  private final AtomicFile speedFile;

  private final BackgroundWriter speedWriter;
  private final Path machineSpeedFile;

  /**
   * Locates the state files.
   *
   * @param dataDirectory this node's data directory, which must exist
   * @param sharedDirectory the directory shared by the user's nodes, possibly across machines
   * @param hostName this machine's host name
   */
  public LoadStateFiles(Path dataDirectory, Path sharedDirectory, String hostName) {

    this.speedFile = new AtomicFile(dataDirectory.resolve("speed"));

    this.speedWriter = new BackgroundWriter(speedFile);
    this.machineSpeedFile =
        sharedDirectory.resolve("speed-" + hostName.replaceAll("[^A-Za-z0-9.-]", "_"));
  }

  /** Returns the speed saved by an earlier run or by another node on this machine. */
  OptionalDouble loadSpeed() {
    OptionalDouble nodeSpeed = parseSpeed(read(speedFile).orElse(""));
    if (nodeSpeed.isPresent()) {
      return nodeSpeed;
    }
    try {
      return parseSpeed(Files.readString(machineSpeedFile));
    } catch (IOException e) {
      return OptionalDouble.empty();
    }
  }

  /**
   * Returns this machine's speed, measuring it unless another node already has. Blocks on a file
   * lock while another node measures; otherwise thirty nodes starting together would use 30 s of
   * CPU time.
   */
  double loadOrMeasureSpeed(DoubleSupplier calibration) {
    OptionalDouble speed = OptionalDouble.empty();
    try (FileChannel file = FileChannel.open(machineSpeedFile, CREATE, READ, WRITE)) {
      file.lock();
      speed = parseSpeed(new String(Channels.newInputStream(file).readAllBytes(), UTF_8));
      if (speed.isEmpty()) {
        speed = OptionalDouble.of(calibration.getAsDouble());
        file.truncate(0).write(UTF_8.encode(speed.getAsDouble() + "\n"));
      }
    } catch (IOException e) {
      LOG.warn("event=file-not-kept file={} reason={}", machineSpeedFile, e.getMessage());
    }
    return speed.orElseGet(calibration);
  }

  /** Saves this node's speed, whether measured or set manually. */
  CompletableFuture<Void> saveSpeed(double speed) {
    return speedWriter.write(speed + "\n");
  }

  private static OptionalDouble parseSpeed(String text) {
    try {
      double number = Double.parseDouble(text.strip());
      return number > 0 && Double.isFinite(number)
          ? OptionalDouble.of(number)
          : OptionalDouble.empty();
    } catch (NumberFormatException e) {
      return OptionalDouble.empty();
    }
  }

  private static Optional<String> read(AtomicFile file) {
    try {
      return file.readText();
    } catch (StoreException e) {
      LOG.warn("event=file-unreadable file={} reason={}", file.path(), e.getMessage());
      return Optional.empty();
    }
  }

  /** Blocks until the writes in progress have finished. */
  void awaitWrites() {

    speedWriter.awaitWrite();
  }
}
