package dev.mosey.node.host;

import dev.mosey.node.keeper.Keepers;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;

/**
 * The executables used for live migration of unmodified commands.
 *
 * @param starter the path of {@code mosd-live}
 * @param guard the path of {@code mosd-guard}, the root of the dumped process tree
 * @param criu the name or path of CRIU
 * @param forUsers true if programs run as their submitters, who may lack some of root's privileges
 */
public record LiveTools(Path starter, Path guard, String criu, boolean forUsers) {
  /** Locates the tools of this installation. */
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

  /** Returns true if the settings disable live migration. */
  boolean isOff() {
    return criu.equals("off");
  }

  /**
   * Returns the start of a {@code mosd-live} command line, to which the caller appends further
   * options and the image directory.
   */
  List<String> command(UnaryOperator<Path> visible) {
    String criuPath = criu.startsWith("/") ? visible.apply(Path.of(criu)).toString() : criu;
    return List.of(
        visible.apply(starter).toString(), "-c", criuPath, "-g", visible.apply(guard).toString());
  }
}
