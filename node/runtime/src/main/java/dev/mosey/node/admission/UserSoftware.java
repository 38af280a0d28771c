package dev.mosey.node.admission;

import static dev.mosey.node.admission.UserFiles.exists;
import static dev.mosey.node.admission.UserFiles.list;
import static dev.mosey.node.admission.UserFiles.read;
import static dev.mosey.node.admission.UserFiles.resolve;

import dev.mosey.node.admission.Activations.Target;
import dev.mosey.policy.files.ExportRules;
import dev.mosey.policy.script.JobScan;
import dev.mosey.policy.script.PathWords;
import dev.mosey.policy.script.ShellVariables;
import java.net.URI;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * Finds the environments, libraries and start-up files that a job's Python, R and shell would use.
 * The paths need not exist. Runs as the job's user; blocks.
 */
final class UserSoftware {
  private static final List<String> IN_HOME =
      List.of(
          ".Rprofile",
          ".Renviron",
          ".R",
          "R",
          ".config/R",
          ".config/matplotlib",
          ".bashrc",
          ".bash_profile",
          ".bash_login",
          ".profile",
          ".zshenv");

  private static final List<String> PATH_VARIABLES =
      List.of(
          "PYTHONPATH",
          "PYTHONSTARTUP",
          "R_LIBS",
          "R_LIBS_USER",
          "R_PROFILE_USER",
          "R_ENVIRON_USER",
          "BASH_ENV");

  private static final Pattern R_LIBRARY_SETTING =
      Pattern.compile("(?m)^\\s*R_LIBS(?:_USER)?\\s*=\\s*[\"']?([^\"'\\n]+)");
  private static final Pattern BASE_INTERPRETER = Pattern.compile("(?m)^home\\s*=\\s*(/.*)/bin/?$");
  private static final Pattern EDITABLE_URL = Pattern.compile("\"url\":\\s*\"(file:[^\"]+)\"");
  private static final Pattern ENTRY_POINT =
      Pattern.compile("/(bin|condabin|etc/profile[.]d)(/[^/]*)?$");

  private final Path home;
  private final Path cwd;
  private final Set<Path> environments = new LinkedHashSet<>();
  private final Set<Path> libraries = new LinkedHashSet<>();
  private final List<String> allWords;

  /**
   * Finds the active environments, and those that the job runs a program of or activates itself.
   *
   * @param namedPaths the job's programs, and the paths of {@code --files}
   */
  UserSoftware(
      Path home, Path cwd, Map<String, String> variables, List<String> namedPaths, JobScan scan) {
    this.home = home;
    this.cwd = cwd;
    Stream.of("CONDA_PREFIX", "VIRTUAL_ENV")
        .flatMap(name -> paths(variables.getOrDefault(name, "")))
        .forEach(this::addEnvironment);
    Map<String, String> shellVariables = new HashMap<>(variables);
    shellVariables.putIfAbsent("HOME", home.toString());
    Activations activations = new Activations(cwd, shellVariables, scan, this::isSetUpFile);
    allWords = activations.words();
    Stream.concat(namedPaths.stream(), PathWords.candidates(allWords, variables).stream())
        .flatMap(this::environmentOf)
        .forEach(this::addEnvironment);
    addTargets(activations.targets(), variables);
    // A hidden file may hold credentials, so it needs --files.
    activations.sourcedFiles().stream()
        .filter(file -> !home.relativize(file).toString().matches("(?s)(.*/)?[.].*"))
        .forEach(libraries::add);
    libraries.addAll(activations.libraries());
    IN_HOME.forEach(name -> libraries.add(home.resolve(name)));
    PATH_VARIABLES.stream()
        .flatMap(name -> paths(variables.getOrDefault(name, "")))
        .forEach(libraries::add);
    for (Path file : List.of(home.resolve(".Renviron"), cwd.resolve(".Renviron"))) {
      R_LIBRARY_SETTING
          .matcher(read(file))
          .results()
          .flatMap(setting -> paths(setting.group(1).strip()))
          .forEach(libraries::add);
    }
    Path userBase =
        paths(variables.getOrDefault("PYTHONUSERBASE", ""))
            .findFirst()
            .orElse(home.resolve(".local"));
    for (Path directory : pythonDirectories(userBase)) {
      libraries.add(directory);
      addEditablePackages(directory.resolve("site-packages"));
    }
  }

  /** Returns the conda and virtual environments, with the interpreters on which they build. */
  List<Path> environments() {
    return List.copyOf(environments);
  }

  List<Path> libraries() {
    return List.copyOf(libraries);
  }

  /** Returns the job's words, with those of the files that it sources. */
  List<String> words() {
    return allWords;
  }

  /** Splits a list of paths. A path with R's %p or %v is reduced to the directory above it. */
  private Stream<Path> paths(String list) {
    return Stream.of(list.split(":"))
        .map(ShellVariables.partial(Map.of("HOME", home.toString()))::expand)
        .map(path -> path.replaceFirst("/[^/]*%.*", ""))
        .filter(path -> !path.isEmpty())
        .flatMap(path -> resolve(cwd, path))
        .filter(path -> !path.equals(home));
  }

  /**
   * True for installed scripts and start-up files, which name many paths and environments that the
   * job does not use.
   */
  private boolean isSetUpFile(Path file) {
    return environmentOf(file.toString()).findAny().isPresent()
        || ExportRules.isWithinAny(file.toString(), List.of("/etc", "/usr"))
        || IN_HOME.contains(home.relativize(file).toString());
  }

  /** Returns the environment that a path names, or whose program or shell script it names. */
  private Stream<Path> environmentOf(String path) {
    return paths(ENTRY_POINT.matcher(path).replaceFirst("")).filter(UserSoftware::isEnvironment);
  }

  private static boolean isEnvironment(Path prefix) {
    return exists(prefix, "pyvenv.cfg") || exists(prefix, "conda-meta");
  }

  /** Adds the environments that the job activates. */
  private void addTargets(List<Target> targets, Map<String, String> variables) {
    targets.stream().flatMap(this::environmentsAt).forEach(this::addEnvironment);
    List<Path> conda = environmentOf(variables.getOrDefault("CONDA_EXE", "")).toList();
    List<Path> installations = new ArrayList<>(environments);
    installations.addAll(conda);
    installations.add(home.resolve(".conda"));
    paths(variables.getOrDefault("MAMBA_ROOT_PREFIX", "")).forEach(installations::add);
    List<Path> named =
        installations.stream()
            .flatMap(installation -> list(installation.resolve("envs")).stream())
            .filter(prefix -> exists(prefix, "conda-meta"))
            .toList();

    named.stream()
        .filter(prefix ->
            targets.stream()
                .anyMatch(target -> target.names().contains(String.valueOf(prefix.getFileName()))))
        .forEach(this::addEnvironment);
    // Only conda selects environments by name, and the job needs conda itself for that.
    if (targets.stream().anyMatch(target -> !target.names().isEmpty())) {
      conda.forEach(this::addEnvironment);
      paths(variables.getOrDefault("MAMBA_EXE", "")).forEach(libraries::add);
    }
  }

  private Stream<Path> environmentsAt(Target target) {
    return target.paths().stream().map(Path::toString).flatMap(this::environmentOf);
  }

  private void addEnvironment(Path prefix) {
    if (!environments.add(prefix)) {
      return;
    }
    Matcher base = BASE_INTERPRETER.matcher(read(prefix.resolve("pyvenv.cfg")));
    if (base.find()) {
      resolve(prefix, base.group(1))
          .filter(path -> !path.equals(home))
          .forEach(this::addEnvironment);
    }
    pythonDirectories(prefix)
        .forEach(directory -> addEditablePackages(directory.resolve("site-packages")));
  }

  private static List<Path> pythonDirectories(Path prefix) {
    return list(prefix.resolve("lib")).stream()
        .filter(path -> String.valueOf(path.getFileName()).matches("(python|pypy)[0-9.]+t?"))
        .toList();
  }

  private void addEditablePackages(Path sitePackages) {
    for (Path entry : list(sitePackages)) {
      String name = String.valueOf(entry.getFileName());
      if (name.endsWith(".pth") || name.endsWith(".egg-link")) {
        read(entry)
            .lines()
            .map(String::strip)
            .filter(line -> !line.matches("|\\.|#.*|import\\s.*"))
            .flatMap(line -> resolve(sitePackages, line))
            .forEach(libraries::add);
      } else if (name.endsWith(".dist-info")) {
        String origin = read(entry.resolve("direct_url.json"));
        Matcher url = EDITABLE_URL.matcher(origin);
        if (origin.matches("(?s).*\"editable\":\\s*true.*") && url.find()) {
          addUrl(url.group(1));
        }
      }
    }
  }

  private void addUrl(String url) {
    try {
      libraries.add(Path.of(URI.create(url)));
    } catch (IllegalArgumentException malformed) {
      // A task that needs the directory fetches it.
    }
  }
}
