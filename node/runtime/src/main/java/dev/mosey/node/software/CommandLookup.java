package dev.mosey.node.software;

import dev.mosey.node.user.UserPath;
import dev.mosey.policy.script.SearchPath;
import dev.mosey.policy.script.ShellVariables;
import java.nio.file.Files;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Predicate;
import java.util.stream.Stream;

/** Finds the files that the words of a job's scripts name, for {@link JobScanner}; blocks. */
final class CommandLookup {
  private static final int NAMES_MAX = 1_000;
  private static final int DIRECTORIES_MAX = 8;

  /** The variables that scripts do not change. */
  private static final List<String> FIXED_VARIABLES = List.of("HOME", "SLURM_SUBMIT_DIR");

  private final Path cwd;
  private final Map<String, String> environment;
  private final ShellVariables variables = ShellVariables.partial(Map.of("PWD", "."));
  private final Map<String, Optional<Path>> programs = new HashMap<>();

  /** The possible current directories, newest first. A subshell's cd does not last. */
  private final List<String> directories = new ArrayList<>();

  private int searchCount;
  private boolean knowsDirectory = true;

  CommandLookup(Path cwd, Map<String, String> environment) {
    this.cwd = cwd;
    this.environment = environment;
    directories.add(cwd.toString());
    FIXED_VARIABLES.forEach(name ->
        Optional.ofNullable(environment.get(name)).ifPresent(value -> variables.set(name, value)));
  }

  /** Expands the home, current or submission directory. */
  String expand(String word) {
    return variables.expand(word);
  }

  /** Returns false if the current directory is now unknown. */
  boolean changeDirectory(String name) {
    search(directories.stream(), name, Files::isDirectory)
        .ifPresentOrElse(
            directory -> {
              if (directories.size() == DIRECTORIES_MAX) {
                directories.remove(DIRECTORIES_MAX - 2); // The working directory stays last.
              }
              directories.addFirst(directory.normalize().toString());
              programs.keySet().removeIf(program -> program.indexOf('/') > 0);
              knowsDirectory |= name.startsWith("/");
            },
            () -> knowsDirectory = false);
    return knowsDirectory;
  }

  /** False for a relative path after a change to an unknown directory. */
  boolean isCertain(String path) {
    return knowsDirectory || path.startsWith("/");
  }

  Optional<Path> program(String name) {
    Stream<String> parents =
        name.contains("/")
            ? directories.stream()
            : Stream.of(environment.getOrDefault("PATH", SearchPath.DEFAULT).split(":", -1));
    return programs.computeIfAbsent(
        name,
        _ -> search(parents, name, file -> Files.isRegularFile(file) && Files.isExecutable(file)));
  }

  Optional<Path> script(String name) {
    return search(directories.stream(), name, Files::isRegularFile);
  }

  /** Also true for a device such as {@code /dev/stdin}, and for a name that was not searched. */
  boolean exists(String name) {
    return search(directories.stream(), name, Files::exists).isPresent() || isExhausted();
  }

  /** True if a name was not searched, because there were too many. */
  boolean isExhausted() {
    return searchCount > NAMES_MAX;
  }

  private Optional<Path> search(Stream<String> parents, String name, Predicate<Path> filter) {
    searchCount++;
    try {
      return isExhausted()
          ? Optional.empty()
          : parents
              .map(parent -> UserPath.of(cwd.resolve(parent).resolve(name)))
              .filter(filter)
              .findFirst();
    } catch (InvalidPathException notAName) {
      return Optional.empty();
    }
  }
}
