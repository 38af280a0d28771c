package dev.mosey.node.software;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.mosey.node.user.UserPath;
import dev.mosey.policy.files.ExportRules;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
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
  private static final List<String> SOFTWARE_TREES =
      List.of("/bin", "/sbin", "/usr", "/opt", "/snap", "/var/lib/snapd", "/var/lib/flatpak");
  private static final Set<String> SHELL_BUILTINS =
      Set.of("echo", "printf", "test", "true", "false", "pwd", "kill", "time");

  /** Comments, and quoted strings without a command substitution. */
  private static final Pattern TEXT =
      Pattern.compile("(?<!\\S)#.*|'[^']*'|\"(?![^\"]*\\$\\()[^\"]*\"");

  private static final String PREFIX =
      "if|then|else|do|env|exec|time|nice|nohup|srun|mpirun|timeout|\\w+=[^\\s(`]*|[-\\d]\\S*";
  private static final Pattern COMMAND =
      Pattern.compile("(?m)(?:^|[;&|(`])\\h*+(?:(?:" + PREFIX + ") +){0,16}+([\\w./+-]++)(?!=)");
  private static final Pattern SHELL_SCRIPT =
      Pattern.compile("(?!#!)|#!\\s*(\\S*/env +)?\\S*sh\\s");
  private static final int WORDS_MAX = 40;
  private static final int SHEBANG_BYTES_MAX = 255;
  private static final int DEPTH_MAX = 8;
  private static final int PROGRAMS_MAX = 12;

  private final Path cwd;
  private final String searchPath;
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
    ProgramFinder finder = new ProgramFinder(cwd, searchPath);
    if (script != null) {
      finder.addInterpreter(script, 0);
      if (SHELL_SCRIPT.matcher(script).lookingAt()) {
        finder.addShellCode(script);
      }
    } else {
      finder.addCommand(command.getFirst(), 0);
      int codeIndex = command.indexOf("-c") + 1;
      if (command.getFirst().endsWith("sh") && codeIndex > 0 && codeIndex < command.size()) {
        finder.addShellCode(command.get(codeIndex));
      }
    }
    return finder.programs.stream().limit(PROGRAMS_MAX).toList();
  }

  private void addShellCode(String code) {
    COMMAND
        .matcher(TEXT.matcher(code).replaceAll("''"))
        .results()
        .map(match -> match.group(1))
        .distinct()
        .filter(name -> !SHELL_BUILTINS.contains(name))
        .limit(WORDS_MAX)
        .forEach(name -> addCommand(name, 0));
  }

  private void addCommand(String name, int depth) {
    for (String directory : name.contains("/") ? new String[] {""} : searchPath.split(":", -1)) {
      try {
        Path file = UserPath.of(cwd.resolve(directory).resolve(name));
        if (Files.isRegularFile(file) && Files.isExecutable(file)) {
          addFile(file, depth);
          return;
        }
      } catch (IOException | InvalidPathException unreadable) {
        return; // The job reports the error when it starts.
      }
    }
  }

  private void addFile(Path file, int depth) throws IOException {
    if (depth > DEPTH_MAX) {
      return;
    }
    String path = file.normalize().toString();
    if (ExportRules.isWithinAny(path, SOFTWARE_TREES)) {
      programs.add(path);
    } else if (Files.isSymbolicLink(file)) {
      // The python of a venv is such a link.
      addFile(file.resolveSibling(Files.readSymbolicLink(file)), depth + 1);
      return;
    }
    try (InputStream in = Files.newInputStream(file)) {
      addInterpreter(new String(in.readNBytes(SHEBANG_BYTES_MAX), UTF_8), depth + 1);
    }
  }

  private void addInterpreter(String text, int depth) {
    if (text.startsWith("#!")) {
      Stream.of(text.lines().findFirst().orElseThrow().substring(2).strip().split("\\s+"))
          .filter(word -> !word.endsWith("/env") && !word.startsWith("-") && !word.contains("="))
          .findFirst()
          .ifPresent(name -> addCommand(name, depth));
    }
  }
}
