package dev.mosey.node.host.code;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.mosey.node.user.UserPath;
import dev.mosey.node.user.Users;
import dev.mosey.policy.script.PathWords;
import dev.mosey.policy.script.ShellCommand;
import dev.mosey.policy.script.ShellScript;
import dev.mosey.policy.script.ShellVariables;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Queue;
import java.util.Set;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Finds the user's own programs that a job names by their path, in its arguments or scripts. One
 * that was built for this CPU may run too briefly for a sample to see it, or only later.
 */
final class NamedPrograms {
  private static final int SCRIPT_BYTES_MAX = 64 << 10;
  private static final int PATHS_MAX = 128;
  private static final int DIRECTORIES_MAX = 4;
  private static final int EXECUTABLE = 0111;

  /** An argument, or a script and its directory. */
  private record Text(String content, Path directory) {}

  private final Users users;
  private final @Nullable String user;
  private final String root;
  private final Set<String> seen = new HashSet<>();
  private final List<MappedCode.File> programs = new ArrayList<>();

  /** Takes the path through which the daemon reaches the job's root directory. */
  NamedPrograms(Users users, @Nullable String user, String root) {
    this.users = users;
    this.user = user;
    this.root = root;
  }

  List<MappedCode.File> programs() {
    return programs;
  }

  /** Searches one process's arguments, the scripts among them, and the scripts that those name. */
  void search(String directory, String home, List<String> arguments) {
    try {
      Path current = Path.of(directory);
      Path homeDirectory = current.resolve(home);
      Queue<Text> texts = new ArrayDeque<>();
      arguments.forEach(argument -> texts.add(new Text(argument, current)));
      // An interpreter's script needs neither a slash nor the permission to execute.
      arguments.stream()
          .skip(1)
          .filter(word -> !word.startsWith("-"))
          .limit(1)
          .forEach(word -> examine(current.resolve(word), /* isOperand= */ true, texts));
      while (!texts.isEmpty()) {
        for (Path path : pathsIn(texts.remove(), current, homeDirectory)) {
          // A path in another tree could trigger an automount.
          if (sharesTopDirectory(path, current) || sharesTopDirectory(path, homeDirectory)) {
            examine(path, /* isOperand= */ false, texts);
          }
        }
      }
    } catch (InvalidPathException e) {
      // The daemon's locale cannot encode the name.
    }
  }

  private static boolean sharesTopDirectory(Path path, Path other) {
    return path.getNameCount() > 0 && other.startsWith("/" + path.getName(0));
  }

  /** A relative path, or one after a variable, may start in any directory that a script uses. */
  private static List<Path> pathsIn(Text text, Path current, Path home) {
    ShellScript script = ShellScript.parse(text.content());
    ShellVariables variables = ShellVariables.partial(Map.of("HOME", home.toString()));
    List<Path> bases = new ArrayList<>(List.of(current, text.directory()));
    // A word may be quoted code, as after sh -c.
    Stream.concat(Stream.of(script), script.words().stream().map(ShellScript::parse))
        .flatMap(code -> code.commands().stream())
        .filter(command -> command.name().equals("cd"))
        .map(command -> variables.expand(command.words().getLast()))
        .map(ShellVariables::withoutComputedDirectory)
        .filter(ShellCommand::isLiteral)
        .distinct()
        .limit(DIRECTORIES_MAX)
        .forEach(directory -> bases.add(current.resolve(directory)));
    // The lines cover other languages, and here-documents.
    return Stream.concat(script.words().stream(), text.content().lines())
        .flatMap(PathWords::split)
        .map(variables::expand)
        .filter(word -> word.contains("/"))
        .flatMap(word -> locations(word, bases, home))
        .map(Path::normalize)
        .distinct()
        .limit(PATHS_MAX)
        .toList();
  }

  private static Stream<Path> locations(String word, List<Path> bases, Path home) {
    String path = ShellVariables.withoutComputedDirectory(word);
    if (!ShellCommand.isLiteral(path)) {
      return Stream.empty();
    }
    return Stream.concat(bases.stream(), path.equals(word) ? Stream.empty() : Stream.of(home))
        .map(base -> base.resolve(path));
  }

  private void examine(Path path, boolean isOperand, Queue<Text> scripts) {
    String name = path.normalize().toString();
    try {
      if (seen.size() < PATHS_MAX && seen.add(name)) {
        users
            .callAs(user, () -> read(name, isOperand))
            .ifPresent(script -> scripts.add(new Text(script, path.resolveSibling(""))));
      }
    } catch (IOException e) {
      // Most words are not the names of files.
    }
  }

  /** Records a program, or returns the start of a script. */
  private Optional<String> read(String path, boolean isOperand) throws IOException {
    Path file = UserPath.of(root + path);
    Map<String, Object> status = Files.readAttributes(file, "unix:ino,mode,size,isRegularFile");
    boolean isExecutable = ((int) status.getOrDefault("mode", 0) & EXECUTABLE) != 0;
    boolean isSmall = (long) status.getOrDefault("size", 0L) <= SCRIPT_BYTES_MAX;
    boolean mayBeScript = isSmall && (isOperand || path.endsWith(".sh"));
    if (!Boolean.TRUE.equals(status.get("isRegularFile")) || !(isExecutable || mayBeScript)) {
      return Optional.empty();
    }
    try (InputStream in = Files.newInputStream(file)) {
      String start = new String(in.readNBytes(SCRIPT_BYTES_MAX), UTF_8);
      if (!start.startsWith("\177ELF")) {
        return Optional.of(start.replace('\0', ' '));
      }
      programs.add(new MappedCode.File(path, (long) status.getOrDefault("ino", 0L)));
      return Optional.empty();
    }
  }
}
