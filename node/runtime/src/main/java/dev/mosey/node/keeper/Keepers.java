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

/** Starts the best keeper that there is. */
public final class Keepers {
  private static final Logger LOG = LoggerFactory.getLogger(Keepers.class);
  private static final String PROGRAMS = "native";
  private static final String BINARY = "mosd-keeper";
  private static final String SESSION = "mosd-session";
  private static final String PATH_PROPERTY = "mosey.keeper.path";

  private Keepers() {}

  /**
   * Starts the native keeper where there is one, else the one in Java.
   *
   * @param fence the store id of this node's books: the value of {@code MOSEY_FENCE} in every body
   * @param onEnd told once, after all its bodies are reported, when the keeper ends for whatever
   *     reason; the bodies are gone then, and another keeper may be started
   * @throws KeeperException if a keeper was named but does not start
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
   * The keeper of the program whose place this one has taken; see {@link #start}.
   *
   * @throws KeeperException if it is not there any more
   */
  public static Keeper adopt(
      KeeperHandoverState handed, KeeperSettings settings, String fence, Consumer<String> onEnd) {
    return NativeKeeper.adopt(handed, settings, fence, onEnd);
  }

  /**
   * The folder of the programs that are no Java: {@code native} beside our own jar ({@code lib/} of
   * the distribution) or class folder (the build tree).
   */
  public static Path programs() {
    return ClassLocation.of(Keepers.class).resolveSibling(PROGRAMS);
  }

  /**
   * A command line that becomes this user and runs a command in its directory, or in / where the
   * user may not go there. Its environment must be that user's too.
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

  /** What opens sessions for users where the machine has them (PAM). */
  static Optional<Path> sessions() {
    return Optional.of(programs().resolve(SESSION)).filter(Files::isExecutable);
  }

  /**
   * Where the native keeper is: what the system property {@value #PATH_PROPERTY} or the settings
   * name, else {@code native/mosd-keeper} beside our own jar ({@code lib/} of the distribution) or
   * class folder (the build tree).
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
