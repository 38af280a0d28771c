package dev.mosey.tools;

import dev.mosey.protocol.option.Failure;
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
  private static final Pattern FOR_SHELL = Pattern.compile("[|&;<>`\\n]|\\$[({A-Za-z]");
  private static final Pattern VARIABLE = Pattern.compile("[A-Za-z_]\\w*=.*");
  private static final Set<String> WORDS_OF_SHELLS =
      Set.of(
          "cd", "source", ".", "export", "alias", "eval", "ulimit", "umask", "for", "while", "if");

  private final CommandContext run;
  private final Path directory;

  private ShellSyntaxCheck(CommandContext run, Path directory) {
    this.run = run;
    this.directory = directory;
  }

  /**
   * Checks a command before it is submitted.
   *
   * @param directory the command's working directory
   * @throws Failure a usage error if the command cannot be a program
   */
  public static void check(CommandContext run, List<String> command, Path directory) {
    new ShellSyntaxCheck(run, directory).check(command.getFirst(), String.join(" ", command));
  }

  private void check(String program, String line) {
    boolean path = program.contains("/");
    Path file = file(program);
    if (path ? file != null && Files.exists(file) : isOnPath(program)) {
      if (path && Files.isRegularFile(file) && !Files.isExecutable(file)) {
        say(
            "'" + program + "' is not executable",
            "run 'chmod +x " + program + "', or use --script");
      }
      return;
    }
    String tool =
        run.in().tool().name() + (run.in().tool().verbs().isEmpty() ? " " : " submit -- ");
    if (FOR_SHELL.matcher(program).find()) {
      throw Failure.usage(
          "command not found: '" + program + "' was passed as a single word",
          "run it with a shell: " + tool + "sh -c " + quoted(program));
    }
    if (isOnPath(program.strip().split("\\s+", 2)[0])) {
      throw Failure.usage(
          "command not found: '" + program + "' was passed as a single word",
          "remove the quotes: " + tool + program.strip());
    }
    if (VARIABLE.matcher(program).matches()) {
      say("'" + program + "' is not a command", "to set a variable: " + tool + "env " + line);
    } else if (WORDS_OF_SHELLS.contains(program)) {
      say(
          "'" + program + "' is a shell builtin or keyword",
          "run it with a shell: " + tool + "sh -c " + quoted(line));
    } else if (!path && file != null && Files.isRegularFile(file)) {
      say(
          "'" + program + "' is not on your PATH; the file in this directory is ./" + program,
          "use 'mosq submit --script " + program + "' to send the file with the job");
    }
  }

  private void say(String what, String hint) {
    if (run.mode().forPeople()) {
      run.note(what);
      run.caller().err().println("hint: " + hint);
    }
  }

  private boolean isOnPath(String program) {
    String path = run.caller().variable("PATH");
    for (String each : path == null || program.isEmpty() ? new String[0] : path.split(":")) {
      Path file = file(each + "/" + program);
      if (file != null && Files.isRegularFile(file) && Files.isExecutable(file)) {
        return true;
      }
    }
    return false;
  }

  private Path file(String name) {
    try {
      return directory.resolve(name);
    } catch (InvalidPathException inThisLocale) {
      return null;
    }
  }

  private static String quoted(String text) {
    return "'" + text.replace("'", "'\\''") + "'";
  }
}
