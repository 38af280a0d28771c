package dev.mosey.node.boot;

import dev.mosey.node.config.ConfigProblems;
import dev.mosey.node.config.SettingsLoader;
import dev.mosey.protocol.api.Page;
import dev.mosey.protocol.api.ProgramFault;
import dev.mosey.protocol.json.Json;
import dev.mosey.protocol.option.Command;
import dev.mosey.protocol.option.Common;
import dev.mosey.protocol.option.Failure;
import dev.mosey.protocol.option.Help;
import dev.mosey.protocol.option.Operand;
import dev.mosey.protocol.option.Parsed;
import dev.mosey.protocol.option.Parser;
import dev.mosey.protocol.option.Values;
import java.io.PrintStream;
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
  private static final int FAULTS = 1;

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
    List<String> words = List.of(arguments);
    String usual = environment.getOrDefault("MOSEY_FORMAT", "");
    CheckConfMain check = new CheckConfMain(out, err, Common.isJsonWanted(words, usual));
    try {
      Parsed<?> typed = Parser.parse(command(), words);
      String asked = Help.asked(typed, MosdMain.WIDTH);
      if (asked != null) {
        out.print(asked);
        return 0;
      }
      if (!usual.isEmpty() && !typed.has(Common.OUTPUT)) {
        Common.OUTPUT.values().check("MOSEY_FORMAT", usual);
      }
      Path file = typed.operands().isEmpty() ? null : Path.of(typed.operand());
      boolean quiet = "quiet".equals(typed.has(Common.OUTPUT) ? typed.text(Common.OUTPUT) : usual);
      return check.check(SettingsLoader.fileToRead(file, null, environment), environment, quiet);
    } catch (Failure wrong) {
      String hint = "see 'mos_checkconf --help'";
      return check.refuse(wrong.getMessage(), Objects.requireNonNullElse(wrong.hint(), hint));
    } catch (IllegalArgumentException wrong) {
      return check.refuse(wrong.getMessage(), null);
    }
  }

  private int check(Path file, Map<String, String> environment, boolean quiet) {
    ConfigProblems problems = new ConfigProblems();
    MosdMain.load(Map.of(), file, environment, problems);
    if (json) {
      print(Page.of(faults(problems)));
    } else {
      problems.warnings().forEach(warning -> say("warning: " + warning.what(), warning.hint()));
      problems.refusals().forEach(refused -> say(refused.what(), refused.hint()));
    }
    if (!problems.refusals().isEmpty()) {
      return FAULTS;
    }
    if (!json && !quiet) {
      out.println("mos_checkconf: " + (file == null ? "the environment" : file) + " is valid");
    }
    return 0;
  }

  private static List<ProgramFault> faults(ConfigProblems problems) {
    return Stream.concat(
            problems.warnings().stream()
                .map(each -> new ProgramFault("warning", each.what(), each.hint())),
            problems.refusals().stream()
                .map(each -> new ProgramFault("refused", each.what(), each.hint())))
        .toList();
  }

  private int refuse(String message, String hint) {
    if (json) {
      print(new ProgramFault.Whole(new ProgramFault("usage", message, hint)));
    } else {
      say(message, hint);
    }
    return DaemonException.USAGE;
  }

  private void print(Object value) {
    out.writeBytes(Json.bytes(value));
    out.println();
  }

  private void say(String what, String hint) {
    err.println("mos_checkconf: " + what);
    if (hint != null) {
      err.println("hint: " + hint);
    }
  }
}
