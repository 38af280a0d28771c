package dev.mosey.node.gateway.submit;

import dev.mosey.node.user.UserPath;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.NullMarked;

/**
 * Finds the environments, libraries and start-up files that a job's Python, R and shell would use.
 * The paths need not exist. Runs as the job's user; blocks.
 */
@NullMarked
final class UserSoftware {
  private static final int TEXT_BYTES_MAX = 1 << 20;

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

  private final Path home;
  private final Path cwd;
  private final Set<Path> environments = new LinkedHashSet<>();
  private final Set<Path> libraries = new LinkedHashSet<>();

  /** A program that lies in an environment brings it along, even if it is not active. */
  UserSoftware(Path home, Path cwd, Map<String, String> variables, List<String> programs) {
    this.home = home;
    this.cwd = cwd;
    Stream.of("CONDA_PREFIX", "VIRTUAL_ENV")
        .flatMap(name -> paths(variables.getOrDefault(name, "")))
        .forEach(this::addEnvironment);
    programs.stream()
        .flatMap(program -> paths(program.replaceFirst("/bin/[^/]+$", "")))
        .filter(prefix -> exists(prefix, "pyvenv.cfg") || exists(prefix, "conda-meta"))
        .forEach(this::addEnvironment);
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
