package dev.mosey.node.software;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.mosey.node.user.UserPath;
import dev.mosey.policy.files.ExportRules;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Finds the installed programs and interpreters that a job runs. Runs as the job's user; blocks.
 */
public final class ProgramFinder {
  /** Only this much of a script is searched. */
  public static final int SCRIPT_BYTES_MAX = 64 << 10;

  private static final List<String> SOFTWARE_TREES =
      List.of("/bin", "/sbin", "/usr", "/opt", "/snap", "/var/lib/snapd", "/var/lib/flatpak");
  private static final Set<String> SHELL_BUILTINS =
      Set.of("echo", "printf", "test", "true", "false", "pwd", "kill", "time");

  /** Comments, and quoted strings without a command substitution. */
  private static final Pattern TEXT =
      Pattern.compile("(?<!\\S)#.*|'[^']*'|\"(?![^\"]*\\$\\()[^\"]*\"");

  private static final Set<String> SHELLS = Set.of("sh", "bash", "dash", "ksh", "zsh");
  private static final List<String> WRAPPERS =
      List.of(
          "env", "flock", "ionice", "mpiexec", "mpirun", "nice", "nohup", "numactl", "srun",
          "stdbuf", "taskset", "time", "timeout", "xargs");
  private static final String PREFIX =
      "if|then|else|do|exec|\\w+=[^\\s(`]*|[-\\d]\\S*|" + String.join("|", WRAPPERS);
  private static final Pattern COMMAND =
      Pattern.compile("(?m)(?:^|[;&|(`])\\h*+(?:(?:" + PREFIX + ") +){0,16}+([\\w./+-]++)(?!=)");
  private static final Pattern SHELL_SCRIPT =
      Pattern.compile("(?!#!)|#!\\s*(\\S*/env +)?\\S*sh\\s");
  private static final Pattern LAUNCHER =
      Pattern.compile(
          "\\b(mpirun|mpiexec|orterun|prterun|torchrun|horovodrun|deepspeed|accelerate launch"
              + "|torch[.]distributed[.](run|launch))\\b");
  private static final int WORDS_MAX = 40;
  private static final int SHEBANG_BYTES_MAX = 255;
  private static final int FILES_MAX = 60;
  private static final int PROGRAMS_MAX = 12;

  private final Path cwd;
  private final String searchPath;
  private int fileCount;
  private boolean namesLauncher;
  private final List<String> shellCode = new ArrayList<>();
  private final Set<String> programs = new LinkedHashSet<>();

  private ProgramFinder(Path cwd, String searchPath) {
    this.cwd = cwd;
    this.searchPath = searchPath;
  }

  /**
   * Returns the paths by which a host would reach the programs.
   *
   * @param script the start of the job's script, or null if the command is a program
   */
  public static List<String> find(
      List<String> command, @Nullable String script, Path cwd, String searchPath) {
    return search(command, script, cwd, searchPath).programs.stream().limit(PROGRAMS_MAX).toList();
  }

  /** True if the job names a launcher that starts several ranks itself, such as mpirun. */
  public static boolean startsRanks(
      List<String> command, @Nullable String script, Path cwd, String searchPath) {
    return hasLauncher(String.join(" ", command))
        || search(command, script, cwd, searchPath).namesLauncher;
  }

  /** Returns the job's shell code, including that of the user's scripts that it names. */
  public static List<String> shellCode(
      List<String> command, @Nullable String script, Path cwd, String searchPath) {
    return search(command, script, cwd, searchPath).shellCode;
  }

  private static ProgramFinder search(
      List<String> command, @Nullable String script, Path cwd, String searchPath) {
    ProgramFinder finder = new ProgramFinder(cwd, searchPath);
    if (script != null) {
      finder.addScript(script);
    } else {
      finder.addCommandLine(command);
    }
    return finder;
  }

  /** Follows wrappers such as {@code timeout 5} to the first argument that is a program. */
  private void addCommandLine(List<String> words) {
    for (int i = 0; i < Math.min(words.size(), WORDS_MAX); i++) {
      String name = words.get(i).substring(words.get(i).lastIndexOf('/') + 1);
      boolean isProgram = addCommand(words.get(i));
      if (isProgram && SHELLS.contains(name)) {
        addShellArguments(words.subList(i + 1, words.size()));
      }
      if ((isProgram || i == 0) && !WRAPPERS.contains(name)) {
        return;
      }
    }
  }

  private void addShellArguments(List<String> arguments) {
    List<String> options = arguments.stream().takeWhile(word -> word.startsWith("-")).toList();
    if (options.size() == arguments.size()) {
      return;
    }
    String operand = arguments.get(options.size());
    if (options.stream().anyMatch(option -> option.matches("-[a-z]*c[a-z]*"))) {
      addShellCode(operand);
      return;
    }
    try {
      Path file = UserPath.of(cwd.resolve(operand));
      if (Files.isRegularFile(file)) {
        addShellCode(readStart(file, SCRIPT_BYTES_MAX));
      }
    } catch (IOException | InvalidPathException unreadable) {
      // The shell reports the error.
    }
  }

  private void addScript(String text) {
    addInterpreter(text);
    if (SHELL_SCRIPT.matcher(text).lookingAt()) {
      addShellCode(text);
    }
  }

  private static String readStart(Path file, int bytes) throws IOException {
    try (InputStream in = Files.newInputStream(file)) {
      return new String(in.readNBytes(bytes), UTF_8);
    }
  }

  private void addShellCode(String code) {
    namesLauncher |= hasLauncher(code);
    shellCode.add(code);
    COMMAND
        .matcher(TEXT.matcher(code).replaceAll("''"))
        .results()
        .map(match -> match.group(1))
        .distinct()
        .filter(name -> !SHELL_BUILTINS.contains(name))
        .limit(WORDS_MAX)
        .forEach(name -> addCommand(name));
  }

  /** Returns false if there is no such program. */
  private boolean addCommand(String name) {
    for (String directory : name.contains("/") ? new String[] {""} : searchPath.split(":", -1)) {
      try {
        Path file = UserPath.of(cwd.resolve(directory).resolve(name));
        if (Files.isRegularFile(file) && Files.isExecutable(file)) {
          addFile(file);
          return true;
        }
      } catch (IOException | InvalidPathException unreadable) {
        return true; // The job reports the error when it starts.
      }
    }
    return false;
  }

  private void addFile(Path file) throws IOException {
    if (++fileCount > FILES_MAX) {
      return;
    }
    String path = file.normalize().toString();
    if (ExportRules.isWithinAny(path, SOFTWARE_TREES)) {
      programs.add(path);
    } else if (Files.isSymbolicLink(file)) {
      // The python of a venv is such a link.
      addFile(file.resolveSibling(Files.readSymbolicLink(file)));
      return;
    }
    String start = readStart(file, SHEBANG_BYTES_MAX);
    // Installed scripts name many programs that they rarely run.
    if (start.startsWith("#!") && !programs.contains(path)) {
      addScript(readStart(file, SCRIPT_BYTES_MAX));
    } else {
      addInterpreter(start);
    }
  }

  private void addInterpreter(String text) {
    if (text.startsWith("#!")) {
      Stream.of(text.lines().findFirst().orElseThrow().substring(2).strip().split("\\s+"))
          .filter(word -> !word.endsWith("/env") && !word.startsWith("-") && !word.contains("="))
          .findFirst()
          .ifPresent(name -> addCommand(name));
    }
  }

  private static boolean hasLauncher(String code) {
    return LAUNCHER.matcher(code.replaceAll("(?<!\\S)#.*", "")).find();
  }
}
