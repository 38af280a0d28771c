package dev.mosey.tools.submit;

import dev.mosey.protocol.option.Failure;
import dev.mosey.tools.command.CommandContext;
import java.nio.file.Files;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;
import java.util.regex.Pattern;

/**
 * Detects shell syntax in a command that will run without a shell. Rejects a command that cannot be
 * a program on any node, and only warns if it might exist on another node.
 */
public final class ShellSyntaxCheck {
  private static final Pattern SHELL_METACHARACTERS = Pattern.compile("[|&;<>`\\n]|\\$[({A-Za-z]");
  private static final Pattern ASSIGNMENT = Pattern.compile("[A-Za-z_]\\w*=.*");
  private static final Pattern EXTRA_DESCRIPTOR =
      Pattern.compile("([-\\w]+=|-\\w+)?/(dev|proc/self)/fd/([3-9]|\\d{2,})");
  private static final Pattern ENVIRONMENT_COMMAND =
      Pattern.compile("(module|ml|(conda|mamba|micromamba) activate)( |$)");
  private static final Pattern INTERPRETERS =
      Pattern.compile("(.*/)?((ba|da|k|z|t?c)?sh|python[\\d.]*|Rscript|perl|julia)");
  private static final Set<String> SHELL_BUILTINS =
      Set.of(
          "cd", "source", ".", "export", "alias", "eval", "ulimit", "umask", "for", "while", "if");

  private final CommandContext context;
  private final Path directory;

  private ShellSyntaxCheck(CommandContext context, Path directory) {
    this.context = context;
    this.directory = directory;
  }

  /**
   * Checks a command before it is submitted.
   *
   * @param directory the command's working directory
   * @throws Failure a usage error if the command cannot be a program
   */
  public static void check(CommandContext context, List<String> command, Path directory) {
    ShellSyntaxCheck check = new ShellSyntaxCheck(context, directory);
    check.check(command.getFirst(), String.join(" ", command));
    check.checkScript(command);
    check.checkDescriptors(command);
  }

  /** The files after {@code ::::} are read at submission. */
  private void checkDescriptors(List<String> command) {
    command.stream()
        .takeWhile(word -> !word.startsWith("::::"))
        .filter(EXTRA_DESCRIPTOR.asMatchPredicate())
        .findFirst()
        .ifPresent(word ->
            warn(
                "the program cannot open " + word + ": it gets only stdin, stdout and stderr",
                "use a file, or put <(...) inside the command: bash -c 'diff <(...) <(...)'"));
  }

  private void checkScript(List<String> command) {
    String program = command.getFirst();
    ScriptWarnings script =
        new ScriptWarnings(
            program,
            program.contains("/") ? resolveOrNull(program) : findOnPath(program),
            this::warn);
    script.checkInterpreter();
    script.checkDirectives();
    if (INTERPRETERS.matcher(program).matches()) {
      command.stream()
          .skip(1)
          .filter(word -> !word.startsWith("-"))
          .findFirst()
          .ifPresent(
              name -> new ScriptWarnings(name, resolveOrNull(name), this::warn).checkDirectives());
    }
  }

  /** True if a word is neither a path nor a program on the caller's PATH. */
  public static boolean isUnknownProgram(CommandContext context, String word, Path directory) {
    return !word.contains("/") && !new ShellSyntaxCheck(context, directory).isOnPath(word);
  }

  private void check(String program, String commandLine) {
    if (ENVIRONMENT_COMMAND.matcher(commandLine).lookingAt()
        && (!isOnPath(program) || commandLine.startsWith(program + " activate"))) {
      warn(
          "'" + commandLine + "' needs a shell, and changes only that shell's environment",
          "load the environment before you submit: the job inherits your variables");
    }
    boolean isPath = program.contains("/");
    Path file = resolveOrNull(program);
    if (isPath ? file != null && Files.exists(file) : isOnPath(program)) {
      if (isPath && Files.isRegularFile(file) && !Files.isExecutable(file)) {
        warn(
            "'" + program + "' is not executable",
            "run 'chmod +x " + program + (isMosq() ? "', or use --script" : "'"));
      }
      return;
    }
    String toolPrefix = context.arguments().tool().name() + (isMosq() ? " submit -- " : " ");
    if (SHELL_METACHARACTERS.matcher(program).find()) {
      throw Failure.usage(
          "command not found: '" + program + "' was passed as a single word",
          "run it with a shell: " + toolPrefix + "sh -c " + shellQuote(program));
    }
    if (isOnPath(program.strip().split("\\s+", 2)[0])) {
      throw Failure.usage(
          "command not found: '" + program + "' was passed as a single word",
          "remove the quotes: " + toolPrefix + program.strip());
    }
    if (ASSIGNMENT.matcher(program).matches()) {
      warn(
          "'" + program + "' is not a command",
          "to set a variable: " + toolPrefix + "env " + commandLine);
    } else if (SHELL_BUILTINS.contains(program)) {
      warn(
          "'" + program + "' is a shell builtin or keyword",
          "run it with a shell: " + toolPrefix + "sh -c " + shellQuote(commandLine));
    } else if (!isPath && file != null && Files.isRegularFile(file)) {
      warn(
          "'" + program + "' is not on your PATH; the file in this directory is ./" + program,
          "use 'mosq submit --script " + program + "' to send the file with the job");
    }
  }

  /** The other callers, such as mosrun, have no subcommands. */
  private boolean isMosq() {
    return !context.arguments().tool().verbs().isEmpty();
  }

  private void warn(String message, String hint) {
    if (context.format().isHumanReadable()) {
      context.printNote(message);
      context.caller().err().println("hint: " + hint);
    }
  }

  private boolean isOnPath(String program) {
    return findOnPath(program) != null;
  }

  private Path findOnPath(String program) {
    String path = context.caller().variable("PATH");
    if (path == null || program.isEmpty() || program.contains("/")) {
      return null;
    }
    for (String pathEntry : path.split(":")) {
      Path file = resolveOrNull(pathEntry + "/" + program);
      if (file != null && Files.isRegularFile(file) && Files.isExecutable(file)) {
        return file;
      }
    }
    return null;
  }

  private Path resolveOrNull(String name) {
    try {
      return directory.resolve(name);
    } catch (InvalidPathException e) {
      return null;
    }
  }

  private static String shellQuote(String text) {
    return "'" + text.replace("'", "'\\''") + "'";
  }
}
