package dev.mosey.node.boot;

import dev.mosey.node.config.ConfigProblems;
import dev.mosey.node.config.SettingsLoader;
import dev.mosey.protocol.api.Page;
import dev.mosey.protocol.api.ProgramFault;
import dev.mosey.protocol.json.Json;
import dev.mosey.protocol.key.SystemService;
import dev.mosey.protocol.option.Command;
import dev.mosey.protocol.option.Common;
import dev.mosey.protocol.option.Failure;
import dev.mosey.protocol.option.Help;
import dev.mosey.protocol.option.Operand;
import dev.mosey.protocol.option.Parsed;
import dev.mosey.protocol.option.Parser;
import dev.mosey.protocol.option.Values;
import dev.mosey.protocol.text.EnvironmentFile;
import dev.mosey.protocol.text.FileTrouble;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.Stream;

/**
 * Entry point of {@code mos_checkconf}, which reports all errors in a configuration at once. It
 * uses the daemon's own settings loader and starts nothing.
 */
public final class CheckConfMain {
  private static final int EXIT_INVALID = 1;

  private final PrintStream out;
  private final PrintStream err;
  private final boolean json;

  private CheckConfMain(PrintStream out, PrintStream err, boolean json) {
    this.out = out;
    this.err = err;
    this.json = json;
  }

  /**
   * Returns the command definition, from which help, the manual page and completions are also
   * generated.
   */
  public static Command<?> command() {
    return Command.named("mos_checkconf", "Check a node's configuration")
        .details(
            "Reads a configuration file and the MOSD_* environment variables as mosd would, and"
                + " reports each error with its location and a hint. Nothing is started or"
                + " changed.",
            "As root and without FILE, checks the mosd service's settings, including"
                + " /etc/default/mosd.",
            "Checking stops at the first syntax error. Fix it and run the command again to see any"
                + " remaining errors.",
            "Unlike MOSIX's mos_checkconf, this command checks one file rather than a directory.")
        .operands(
            Operand.maybe(
                "FILE",
                Values.FILE,
                "The file to check (default: $MOSD_CONFIG, then mosd.conf in the key directory if"
                    + " it exists)."))
        .options(Common.OUTPUT, Common.JSON)
        .lenient()
        .exits("0:the configuration is valid", "1:the configuration has errors", "2:usage error")
        .examples(
            "mos_checkconf mosd.conf",
            "mos_checkconf --json mosd.conf",
            "MOSD_SLOTS=many mos_checkconf");
  }

  /** Runs the check and exits with its status. */
  public static void main(String[] arguments) {
    int status = run(arguments, System.getenv(), System.out, System.err);
    System.out.flush();
    Runtime.getRuntime().halt(status);
  }

  static int run(
      String[] arguments, Map<String, String> environment, PrintStream out, PrintStream err) {
    List<String> argumentList = List.of(arguments);
    String defaultFormat = environment.getOrDefault("MOSEY_FORMAT", "");
    CheckConfMain checker =
        new CheckConfMain(out, err, Common.isJsonWanted(argumentList, defaultFormat));
    try {
      Parsed<?> parsed = Parser.parse(command(), argumentList);
      String helpText = Help.asked(parsed, MosdMain.HELP_WIDTH);
      if (helpText != null) {
        out.print(helpText);
        return 0;
      }
      if (!defaultFormat.isEmpty() && !parsed.has(Common.OUTPUT)) {
        Common.OUTPUT.values().check("MOSEY_FORMAT", defaultFormat);
      }
      Path file = parsed.operands().isEmpty() ? null : Path.of(parsed.operand());
      boolean quiet =
          "quiet".equals(parsed.has(Common.OUTPUT) ? parsed.text(Common.OUTPUT) : defaultFormat);
      if (file == null && targetsService(environment)) {
        return checker.checkService(environment, quiet);
      }
      return checker.check(SettingsLoader.fileToRead(file, null, environment), environment, quiet);
    } catch (Failure e) {
      String hint = "see 'mos_checkconf --help'";
      return checker.reportUsageError(e.getMessage(), Objects.requireNonNullElse(e.hint(), hint));
    } catch (IllegalArgumentException e) {
      return checker.reportUsageError(e.getMessage(), /* hint= */ null);
    }
  }

  /** A caller that supplies variables itself, as systemd does, wants those checked. */
  private static boolean targetsService(Map<String, String> environment) {
    return environment.keySet().stream().noneMatch(name -> name.startsWith("MOSD_"))
        && (SystemService.isDefaultFor(environment)
            || SystemService.isRoot()
                && SystemService.KEY_DIRECTORY.toString().equals(environment.get("MOSEY_KEY_DIR")));
  }

  private int checkService(Map<String, String> callerEnvironment, boolean quiet) {
    ConfigProblems problems = new ConfigProblems();
    Path variablesFile = SystemService.VARIABLES_FILE;
    try {
      byte[] content =
          Files.exists(variablesFile) ? Files.readAllBytes(variablesFile) : new byte[0];
      String text = new String(content, StandardCharsets.UTF_8);
      for (String name : EnvironmentFile.namesWithInlineComment(text)) {
        problems.addWarning(
            variablesFile + ": the comment after " + name + " is part of its value",
            "move the comment to a line of its own");
      }
      for (String line : EnvironmentFile.ignoredLines(text)) {
        problems.addWarning(
            variablesFile + ": ignoring '" + line + "'",
            "write NAME=VALUE as plain text, without 'export'");
      }
      Map<String, String> environment = SystemService.environment(callerEnvironment);
      MosdMain.load(
          Map.of(), SettingsLoader.fileToRead(null, null, environment), environment, problems);
    } catch (IOException e) {
      problems.addError(
          "cannot read " + variablesFile + ": " + FileTrouble.why(e), /* hint= */ null);
    }
    return report("the configuration of the mosd service", problems, quiet);
  }

  private int check(Path file, Map<String, String> environment, boolean quiet) {
    ConfigProblems problems = new ConfigProblems();
    MosdMain.load(Map.of(), file, environment, problems);
    return report(file == null ? "the environment" : file.toString(), problems, quiet);
  }

  private int report(String subject, ConfigProblems problems, boolean quiet) {
    if (json) {
      printJson(Page.of(toFaults(problems)));
    } else {
      problems
          .warnings()
          .forEach(warning -> printError("warning: " + warning.message(), warning.hint()));
      problems.errors().forEach(error -> printError(error.message(), error.hint()));
    }
    if (!problems.errors().isEmpty()) {
      return EXIT_INVALID;
    }
    if (!json && !quiet) {
      out.println("mos_checkconf: " + subject + " is valid");
    }
    return 0;
  }

  private static List<ProgramFault> toFaults(ConfigProblems problems) {
    return Stream.concat(
            problems.warnings().stream()
                .map(problem -> new ProgramFault("warning", problem.message(), problem.hint())),
            problems.errors().stream()
                .map(problem -> new ProgramFault("refused", problem.message(), problem.hint())))
        .toList();
  }

  private int reportUsageError(String message, String hint) {
    if (json) {
      printJson(new ProgramFault.Whole(new ProgramFault("usage", message, hint)));
    } else {
      printError(message, hint);
    }
    return DaemonException.USAGE;
  }

  private void printJson(Object value) {
    out.writeBytes(Json.bytes(value));
    out.println();
  }

  private void printError(String message, String hint) {
    err.println("mos_checkconf: " + message);
    if (hint != null) {
      err.println("hint: " + hint);
    }
  }
}
