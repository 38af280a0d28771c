package dev.mosey.node.keeper;

import dev.mosey.node.user.Account;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Starts keepers and locates Mosey's native executables. */
public final class Keepers {
  private static final Logger LOG = LoggerFactory.getLogger(Keepers.class);
  private static final String PROGRAMS = "native";
  private static final String BINARY = "mosd-keeper";
  private static final String SESSION = "mosd-session";
  private static final String PATH_PROPERTY = "mosey.keeper.path";

  private Keepers() {}

  /**
   * Starts the native keeper if it is installed, and the Java keeper otherwise.
   *
   * @param fence this node's store ID, which every workload gets as {@code MOSEY_FENCE}
   * @param onEnd called once when the keeper exits for any reason, after all its workloads are gone
   *     and reported; a new keeper may then be started
   * @throws KeeperException if a configured keeper does not start
   */
  public static Keeper start(KeeperSettings settings, String fence, Consumer<String> onEnd) {
    Optional<Path> binary = find(settings);
    if (binary.isPresent()) {
      return NativeKeeper.start(binary.get(), settings, fence, onEnd);
    }
    LOG.warn(
        "event=weak-supervision reason=\"mosd-keeper not found, so tasks may outlive a daemon that"
            + " is killed\" hint=\"install a C compiler and rebuild Mosey, or set"
            + " mosd.keeper.path\"");
    return new JavaKeeper(settings, fence, onEnd);
  }

  /**
   * Takes over the previous daemon's keeper; see {@link #start} for the parameters.
   *
   * @throws KeeperException if that keeper is gone
   */
  public static Keeper adopt(
      KeeperHandoverState handed, KeeperSettings settings, String fence, Consumer<String> onEnd) {
    return NativeKeeper.adopt(handed, settings, fence, onEnd);
  }

  /**
   * Returns the directory of the native executables: {@code native} next to this jar (in the
   * distribution's {@code lib/}) or class directory (in the build tree).
   */
  public static Path programs() {
    return ClassLocation.of(Keepers.class).resolveSibling(PROGRAMS);
  }

  /**
   * Returns a command line that runs a command as the given user, in the given directory or, if the
   * user cannot enter it, in /. The caller must supply that user's environment.
   */
  public static List<String> as(Account account, String directory, List<String> command) {
    List<String> line = new ArrayList<>();
    line.add(programs().resolve(BINARY).toString());
    line.add("as");
    line.add(Integer.toUnsignedString(account.user()));
    line.add(Integer.toUnsignedString(account.group()));
    line.add(account.groupNumbers());
    line.add(directory);
    line.addAll(command);
    return line;
  }

  /** Returns the helper that opens PAM sessions, if it is installed. */
  static Optional<Path> sessions() {
    return Optional.of(programs().resolve(SESSION)).filter(Files::isExecutable);
  }

  /**
   * Returns the path of the native keeper: from the system property {@value #PATH_PROPERTY}, else
   * from the settings, else in {@link #programs}.
   */
  static Optional<Path> find(KeeperSettings settings) {
    Optional<Path> named =
        Optional.ofNullable(System.getProperty(PATH_PROPERTY)).map(Path::of).or(settings::binary);
    if (named.isEmpty()) {
      return Optional.of(programs().resolve(BINARY)).filter(Files::isExecutable);
    }
    if (Files.isExecutable(named.get())) {
      return named;
    }
    throw new KeeperException(
        KeeperException.Reason.ENDED,
        "invalid mosd.keeper.path: " + named.get() + " is not an executable file");
  }
}
