package dev.mosey.node.host.workload;

import dev.mosey.node.user.NativePrograms;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;

/**
 * The executables used for live migration of unmodified commands.
 *
 * @param launcher the path of {@code mosd-live}
 * @param guard the path of {@code mosd-guard}, the root of the dumped process tree
 * @param criu the name or path of CRIU
 * @param isMultiUser true if programs run as their submitters, who may lack some of root's
 *     privileges
 */
public record LiveTools(Path launcher, Path guard, String criu, boolean isMultiUser) {
  /** Locates the tools of this installation. */
  static LiveTools locate(String criu, boolean isMultiUser) {
    Path programs = NativePrograms.directory();
    Path bundledCriu = programs.resolve("criu").resolve("criu");
    String criuPath =
        !criu.isEmpty()
            ? criu
            : bundledCriu.toFile().canExecute() ? bundledCriu.toString() : findOnPath("criu");
    return new LiveTools(
        programs.resolve("mosd-live"), programs.resolve("mosd-guard"), criuPath, isMultiUser);
  }

  /**
   * Searches the daemon's PATH. {@code mosd-live} itself searches only the system's directories.
   */
  private static String findOnPath(String name) {
    return Stream.of(Objects.requireNonNullElse(System.getenv("PATH"), "").split(":"))
        .map(directory -> Path.of(directory, name))
        .filter(file -> file.isAbsolute() && Files.isExecutable(file))
        .map(Path::toString)
        .findFirst()
        .orElse(name);
  }

  /** Returns true if the settings disable live migration. */
  public boolean isDisabled() {
    return criu.equals("off");
  }

  /**
   * Returns the start of a {@code mosd-live} command line, to which the caller appends further
   * options and the image directory.
   */
  public List<String> command(UnaryOperator<Path> toVisiblePath) {
    String criuPath = criu.startsWith("/") ? toVisiblePath.apply(Path.of(criu)).toString() : criu;
    return List.of(
        toVisiblePath.apply(launcher).toString(),
        "-c",
        criuPath,
        "-g",
        toVisiblePath.apply(guard).toString());
  }
}
