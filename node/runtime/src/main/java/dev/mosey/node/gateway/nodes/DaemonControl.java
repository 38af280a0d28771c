package dev.mosey.node.gateway.nodes;

import dev.mosey.node.config.ConfigProblems;
import dev.mosey.protocol.id.NodeName;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.function.Function;

/**
 * Operations on the daemon as a whole.
 *
 * @param shutDown drains for the given time (null for the configured time) and exits
 * @param restart hands over to a new daemon at the given address (null for the current address)
 * @param restartValidator returns the configuration problems that a new daemon at the given address
 *     would find; empty if they cannot be predicted because its version differs
 * @param backup copies the stores into a directory that must not exist yet; blocks
 * @param adoption opens the job records on a lost node's disk
 */
public record DaemonControl(
    Consumer<Duration> shutDown,
    Consumer<String> restart,
    Function<String, Optional<ConfigProblems>> restartValidator,
    Consumer<Path> backup,
    Adoption adoption) {

  /** Opens job records whose disk has been moved to this machine. */
  @FunctionalInterface
  public interface Adoption {
    /**
     * Blocks until the adopted home is up.
     *
     * @param directory the local path of the lost node's data directory
     * @return the name of the adopted home
     * @throws dev.mosey.node.store.disk.StoreException with a one-line message if the job records
     *     cannot be opened
     */
    NodeName adopt(Path directory);
  }
}
