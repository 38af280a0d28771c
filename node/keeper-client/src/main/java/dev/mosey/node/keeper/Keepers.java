package dev.mosey.node.keeper;

import dev.mosey.node.config.KeeperSettings;
import dev.mosey.node.user.NativePrograms;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;
import java.util.function.Consumer;

/** Starts keepers, and locates the programs that they run. */
public final class Keepers {
  private static final String KEEPER_BINARY = "mosd-keeper";
  private static final String SESSION_BINARY = "mosd-session";
  private static final String PATH_PROPERTY = "mosey.keeper.path";

  private static final Optional<Path> SESSION_HELPER =
      Optional.of(NativePrograms.path(SESSION_BINARY)).filter(Files::isExecutable);

  private Keepers() {}

  /**
   * Starts {@code mosd-keeper}.
   *
   * @param fence this node's store ID, which every workload gets as {@code MOSEY_FENCE}
   * @param onExit called once when the keeper exits for any reason, after all its workloads are
   *     gone and reported; a new keeper may then be started
   * @throws KeeperException if the keeper is not installed or does not start
   */
  public static Keeper start(KeeperSettings settings, String fence, Consumer<String> onExit) {
    return NativeKeeper.start(findBinary(settings), settings, fence, onExit);
  }

  /**
   * Takes over the previous daemon's keeper; see {@link #start} for the parameters.
   *
   * @throws KeeperException if that keeper is gone
   */
  public static Keeper adopt(
      DetachedKeeper state, KeeperSettings settings, String fence, Consumer<String> onExit) {
    return NativeKeeper.adopt(state, settings, fence, onExit);
  }

  /**
   * Returns the program that runs a slot of {@code mosrun --spread}, which exists only on x86-64.
   */
  public static Path slotProgram() {
    return NativePrograms.path("mosd-spread");
  }

  /** Returns the helper that opens PAM sessions, if it is installed. */
  static Optional<Path> sessionHelper() {
    return SESSION_HELPER;
  }

  /**
   * Returns the path of the native keeper: from the system property {@value #PATH_PROPERTY}, else
   * from the settings, else in {@link NativePrograms#directory}.
   */
  static Path findBinary(KeeperSettings settings) {
    Optional<Path> configuredPath =
        Optional.ofNullable(System.getProperty(PATH_PROPERTY)).map(Path::of).or(settings::binary);
    if (configuredPath.isEmpty()) {
      return installedBinary(NativePrograms.directory());
    }
    if (Files.isExecutable(configuredPath.get())) {
      return configuredPath.get();
    }
    throw new KeeperException(
        KeeperException.Reason.ENDED,
        "invalid mosd.keeper.path: " + configuredPath.get() + " is not an executable file");
  }

  static Path installedBinary(Path directory) {
    Path binary = directory.resolve(KEEPER_BINARY);
    if (!Files.isExecutable(binary)) {
      throw KeeperException.notInstalled(binary);
    }
    return binary;
  }
}
