package dev.mosey.node.host;

import dev.mosey.node.keeper.Keepers;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;

/**
 * The programs by which a command is moved that knows nothing of it.
 *
 * @param starter {@code mosd-live}
 * @param guard the root of what is packed
 * @param criu CRIU, by name or path
 * @param forUsers whether programs run as their users, who may not be able to do all that root can
 */
public record LiveTools(Path starter, Path guard, String criu, boolean forUsers) {
  /** Those of this installation. */
  static LiveTools with(String criu, boolean forUsers) {
    Path programs = Keepers.programs();
    Path own = programs.resolve("criu").resolve("criu");
    String found =
        !criu.isEmpty() ? criu : own.toFile().canExecute() ? own.toString() : onPath("criu");
    return new LiveTools(
        programs.resolve("mosd-live"), programs.resolve("mosd-guard"), found, forUsers);
  }

  /**
   * Searches the daemon's PATH. {@code mosd-live} itself searches only the system's directories.
   */
  private static String onPath(String name) {
    return Stream.of(Objects.requireNonNullElse(System.getenv("PATH"), "").split(":"))
        .map(directory -> Path.of(directory, name))
        .filter(file -> file.isAbsolute() && Files.isExecutable(file))
        .map(Path::toString)
        .findFirst()
        .orElse(name);
  }

  /** Whether nobody is to be moved so here. */
  boolean isOff() {
    return criu.equals("off");
  }

  /** The first words of a command line: what follows is the directory of images. */
  List<String> command(UnaryOperator<Path> visible) {
    String criuPath = criu.startsWith("/") ? visible.apply(Path.of(criu)).toString() : criu;
    return List.of(
        visible.apply(starter).toString(), "-c", criuPath, "-g", visible.apply(guard).toString());
  }
}
