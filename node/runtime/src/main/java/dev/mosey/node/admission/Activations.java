package dev.mosey.node.admission;

import dev.mosey.node.software.JobScanner;
import dev.mosey.policy.script.JobScan;
import dev.mosey.policy.script.ShellCommand;
import dev.mosey.policy.script.ShellScript;
import dev.mosey.policy.script.ShellVariables;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.function.Predicate;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * Finds what a job's shell code sources and activates, for {@link UserSoftware}. The code is not
 * run, so a word may stand for several values: a wrong guess costs only time, because tasks fetch
 * what they miss. Runs as the job's user; blocks.
 */
final class Activations {
  private static final int DIRECTORIES_MAX = 50;
  private static final int LOOKUPS_MAX = 10_000;

  private static final Pattern ASSIGNMENT = Pattern.compile("(?s)([A-Za-z_]\\w*+)=(.*)");

  private static final Pattern NAMED_ENVIRONMENT = Pattern.compile("/envs/([^/]++)/bin(/|$)");
  private static final Set<String> LIBRARY_VARIABLES =
      Set.of("PYTHONPATH", "R_LIBS", "R_LIBS_USER");
  private static final Set<String> CONDA_COMMANDS = Set.of("conda", "mamba", "micromamba");
  private static final Set<String> CONDA_OPTIONS = Set.of("-n", "--name", "-p", "--prefix");

  /**
   * A word that selects an environment, or a directory of programs or libraries.
   *
   * @param names the names that it may stand for
   * @param paths the existing paths that it may stand for
   */
  record Target(Set<String> names, List<Path> paths) {}

  private final Predicate<Path> isIgnored;
  private final ShellVariables variables;
  private final Set<Path> directories = new LinkedHashSet<>();
  private final Set<Path> sourcedFiles = new LinkedHashSet<>();
  private final Set<Path> libraries = new LinkedHashSet<>();
  private final Set<String> words = new LinkedHashSet<>();
  private final Set<String> scripts = new HashSet<>();
  private final List<Target> targets = new ArrayList<>();
  private final Deque<ShellCommand> remaining;
  private int bytesLeft = JobScanner.BYTES_MAX;
  private int lookupsLeft = LOOKUPS_MAX;

  /**
   * Reads the job's commands, and those of the files that they source.
   *
   * @param isIgnored selects the sourced files that are not read
   */
  Activations(Path cwd, Map<String, String> variables, JobScan scan, Predicate<Path> isIgnored) {
    this.isIgnored = isIgnored;
    Map<String, String> initial = new HashMap<>(variables);
    initial.remove("PWD");
    this.variables = ShellVariables.complete(initial);
    directories.add(cwd);
    words.addAll(scan.ownWords());
    remaining = new ArrayDeque<>(scan.ownCommands());
    while (!remaining.isEmpty()) {
      addCommand(remaining.removeFirst());
    }
  }

  /** Returns the words of the job and of the sourced files, as written and as expanded. */
  List<String> words() {
    return List.copyOf(words);
  }

  List<Path> sourcedFiles() {
    return List.copyOf(sourcedFiles);
  }

  /** Returns the directories that the job adds to the search paths of Python and R. */
  List<Path> libraries() {
    return List.copyOf(libraries);
  }

  List<Target> targets() {
    return targets;
  }

  private void addCommand(ShellCommand command) {
    List<String> line = command.words().stream().map(variables::expand).toList();
    words.addAll(line);
    Stream.concat(command.assignments().stream(), command.words().stream()).forEach(this::assign);
    if (line.size() > 1 && List.of("source", ".").contains(command.name())) {
      addSource(command.words(), line);
    } else if (line.size() > 1 && List.of("cd", "pushd").contains(command.name())) {
      lookUp(line.getLast()).forEach(this::addDirectory);
    } else if (!command.isBuiltin() || command.name().equals("exec")) {
      addCondaArguments(command.words(), line);
      IntStream.range(0, line.size())
          .filter(i -> (i == 0 || line.get(i - 1).endsWith("sh") || line.get(i).endsWith("sh")))
          .mapToObj(line::get)
          .filter(word -> word.contains("/") && scripts.add(word))
          .flatMap(script -> lookUp(script).stream())
          .filter(UserFiles::isFile)
          .forEach(this::addParent);
    }
  }

  private void assign(String word) {
    Matcher assignment = ASSIGNMENT.matcher(word);
    if (!assignment.matches()) {
      return;
    }
    String name = assignment.group(1);
    String value = variables.expand(assignment.group(2));
    if (name.equals("PATH") || LIBRARY_VARIABLES.contains(name)) {
      String earlierValue = "\\$" + name + "\\b|\\$\\{" + name + "\\b[^{}]*+}";
      Stream.of(variables.expand(assignment.group(2).replaceAll(earlierValue, "")).split(":"))
          .filter(entry -> entry.contains("/"))
          .forEach(entry -> addSearchEntry(entry, LIBRARY_VARIABLES.contains(name)));
    }
    variables.set(name, value);
    words.add(value);
  }

  private void addSearchEntry(String entry, boolean isLibrary) {
    addPath(entry);
    // Other paths are guesses, and may name a large directory that the job does not use.
    if (isLibrary && entry.startsWith("/")) {
      libraries.addAll(lookUp(entry));
    }
  }

  private void addPath(String value) {
    List<Path> paths = lookUp(value);
    paths.forEach(path -> words.add(path.toString()));
    Matcher named = NAMED_ENVIRONMENT.matcher(value);
    targets.add(
        new Target(paths.isEmpty() && named.find() ? namesFor(named.group(1)) : Set.of(), paths));
  }

  private void addSource(List<String> written, List<String> line) {
    String path = line.get(1);
    if (!path.equals("activate") && !path.endsWith("/activate")) {
      lookUp(path).stream().filter(UserFiles::isFile).forEach(this::readSourcedFile);
    } else if (line.size() > 2) {
      // Conda's script takes the environment as an argument.
      lookUp(path).forEach(file -> words.add(file.toString()));
      addCondaTarget(written.get(2), line.get(2));
    } else if (path.contains("/")) {
      addPath(path);
    }
  }

  /** Also finds conda behind a wrapper such as {@code srun}. */
  private void addCondaArguments(List<String> written, List<String> line) {
    int conda = 0;
    while (conda < line.size() && !CONDA_COMMANDS.contains(fileName(line.get(conda)))) {
      conda++;
    }
    String subcommand = conda + 1 < line.size() ? line.get(conda + 1) : "";
    IntStream.range(conda + 2, line.size())
        .filter(i ->
            switch (subcommand) {
              case "activate" -> !line.get(i).startsWith("-");
              case "run" -> CONDA_OPTIONS.contains(line.get(i - 1));
              default -> false;
            })
        .findFirst()
        .ifPresent(i -> addCondaTarget(written.get(i), line.get(i)));
  }

  private static String fileName(String path) {
    return path.substring(path.lastIndexOf('/') + 1);
  }

  private void addCondaTarget(String word, String value) {
    targets.add(new Target(namesFor(word.contains("$") ? word : value), lookUp(value)));
  }

  /** A variable may come from a branch, a loop or an argument, so any word may be its value. */
  private Set<String> namesFor(String word) {
    return word.contains("$") ? words : Set.of(word);
  }

  private void readSourcedFile(Path file) {
    words.add(file.toString());
    if (!isIgnored.test(file) && bytesLeft >= 0 && sourcedFiles.add(file)) {
      String code = UserFiles.read(file);
      bytesLeft -= code.length();
      addParent(file);
      ShellScript script = ShellScript.parse(code);
      words.addAll(script.words());
      script.commands().reversed().forEach(remaining::addFirst);
    }
  }

  private void addParent(Path file) {
    addDirectory(Objects.requireNonNullElse(file.getParent(), file));
  }

  private void addDirectory(Path directory) {
    if (directories.size() < DIRECTORIES_MAX) {
      directories.add(directory);
    }
  }

  /** Finds a path in each directory that the job may be in, or that holds a script. */
  private List<Path> lookUp(String value) {
    String path = ShellVariables.withoutComputedDirectory(value);
    if (!ShellCommand.isLiteral(path) || lookupsLeft < 0) {
      return List.of();
    }
    List<Path> paths =
        directories.stream()
            .flatMap(directory -> UserFiles.resolve(directory, path))
            .distinct()
            .toList();
    lookupsLeft -= paths.size();
    return paths.stream().filter(found -> UserFiles.exists(found, "")).toList();
  }
}
