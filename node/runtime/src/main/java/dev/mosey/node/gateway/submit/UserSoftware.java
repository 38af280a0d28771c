package dev.mosey.node.gateway.submit;

import dev.mosey.node.user.UserPath;
import dev.mosey.policy.files.OutsidePaths;
import dev.mosey.policy.script.ShellScript;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.NullMarked;

/**
 * Finds the environments, libraries and start-up files that a job's Python, R and shell would use.
 * The paths need not exist. Runs as the job's user; blocks.
 */
@NullMarked
final class UserSoftware {
  private static final int TEXT_BYTES_MAX = 1 << 20;
  private static final int SOURCED_FILES_MAX = 10;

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
      Pattern.compile("/(bin|condabin|etc/profile[.]d)/[^/]+$");
  private static final Pattern PRECEDES_ENVIRONMENT_NAME =
      Pattern.compile("(.*/)?activate|-n|--name");

  private final Path home;
  private final Path cwd;
  private final Set<Path> environments = new LinkedHashSet<>();
  private final Set<Path> libraries = new LinkedHashSet<>();

  /**
   * Finds the active environments, and those that the job runs a program of or activates itself.
   *
   * @param namedPaths the job's programs, and the paths of {@code --files}
   * @param words those of its command and scripts, in order
   */
  UserSoftware(
      Path home,
      Path cwd,
      Map<String, String> variables,
      List<String> namedPaths,
      List<String> words) {
    this.home = home;
    this.cwd = cwd;
    Stream.of("CONDA_PREFIX", "VIRTUAL_ENV")
        .flatMap(name -> paths(variables.getOrDefault(name, "")))
        .forEach(this::addEnvironment);
    List<String> allWords = withSourcedFiles(words);
    Stream.concat(namedPaths.stream(), OutsidePaths.candidates(allWords, variables).stream())
        .flatMap(this::environmentOf)
        .forEach(this::addEnvironment);
    addNamedEnvironments(allWords, variables);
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

  /** Splits a list of paths. A path with R's %p or %v is reduced to the directory above it. */
  private Stream<Path> paths(String list) {
    return Stream.of(list.split(":"))
        .map(
            path ->
                path.replaceFirst(
                    "^(~|\\$\\{?HOME}?)(?=/)", Matcher.quoteReplacement(home.toString())))
        .map(path -> path.replaceFirst("/[^/]*%.*", ""))
        .filter(path -> !path.isEmpty())
        .flatMap(path -> resolve(cwd, path))
        .filter(path -> !path.equals(home));
  }

  private static Stream<Path> resolve(Path directory, String path) {
    try {
      return Stream.of(directory.resolve(path).normalize());
    } catch (InvalidPathException unusable) {
      return Stream.empty();
    }
  }

  /**
   * Appends the words of sourced files. Start-up files are skipped, because their aliases name
   * environments that the job does not use.
   */
  private List<String> withSourcedFiles(List<String> words) {
    List<String> all = new ArrayList<>(words);
    Set<Path> files = new HashSet<>();
    for (int i = 1; i < all.size() && files.size() < SOURCED_FILES_MAX; i++) {
      if (List.of("source", ".").contains(all.get(i - 1))
          && !ENTRY_POINT.matcher(all.get(i)).find()) {
        paths(all.get(i))
            .filter(file -> !IN_HOME.contains(home.relativize(file).toString()) && files.add(file))
            .forEach(file -> all.addAll(ShellScript.parse(read(file)).words()));
      }
    }
    return all;
  }

  /** Returns the environment that a path names, or whose program or shell script it names. */
  private Stream<Path> environmentOf(String path) {
    return paths(ENTRY_POINT.matcher(path).replaceFirst(""))
        .filter(prefix -> exists(prefix, "pyvenv.cfg") || exists(prefix, "conda-meta"));
  }

  /** Adds the environments of commands such as {@code conda activate ml}, with conda itself. */
  private void addNamedEnvironments(List<String> words, Map<String, String> variables) {
    List<Path> conda = environmentOf(variables.getOrDefault("CONDA_EXE", "")).toList();
    List<Path> installations = new ArrayList<>(environments);
    installations.addAll(conda);
    installations.add(home.resolve(".conda"));
    paths(variables.getOrDefault("MAMBA_ROOT_PREFIX", "")).forEach(installations::add);
    Set<String> names =
        IntStream.range(1, words.size())
            .filter(i -> PRECEDES_ENVIRONMENT_NAME.matcher(words.get(i - 1)).matches())
            .mapToObj(words::get)
            .collect(Collectors.toSet());
    List<Path> named =
        installations.stream()
            .flatMap(installation -> list(installation.resolve("envs")).stream())
            .filter(prefix -> names.contains(String.valueOf(prefix.getFileName())))
            .filter(prefix -> exists(prefix, "conda-meta"))
            .toList();
    if (!named.isEmpty()) {
      Stream.concat(named.stream(), conda.stream()).forEach(this::addEnvironment);
      paths(variables.getOrDefault("MAMBA_EXE", "")).forEach(libraries::add);
    }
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
      // If a task needs the directory, its note names it.
    }
  }

  private static boolean exists(Path directory, String name) {
    return Files.exists(UserPath.of(directory.resolve(name)));
  }

  private static List<Path> list(Path directory) {
    List<Path> paths = new ArrayList<>();
    try (Stream<Path> entries = Files.list(UserPath.of(directory))) {
      entries.forEach(entry -> resolve(directory, entry.toString()).forEach(paths::add));
    } catch (IOException | UncheckedIOException missing) {
      // Python finds nothing there either.
    }
    return paths;
  }

  private static String read(Path file) {
    if (!Files.isRegularFile(UserPath.of(file))) {
      return "";
    }
    try (InputStream in = Files.newInputStream(UserPath.of(file))) {
      return new String(in.readNBytes(TEXT_BYTES_MAX), StandardCharsets.UTF_8);
    } catch (IOException unreadable) {
      return "";
    }
  }
}
