package dev.mosey.tools;

import dev.mosey.protocol.option.Command;
import dev.mosey.protocol.option.Common;
import dev.mosey.protocol.option.Failure;
import dev.mosey.protocol.option.Help;
import dev.mosey.protocol.option.Parsed;
import dev.mosey.protocol.option.Parser;
import dev.mosey.protocol.text.Nearest;
import dev.mosey.protocol.text.StandardOutput;
import dev.mosey.tools.caller.Caller;
import dev.mosey.tools.caller.CallerEnvironment;
import dev.mosey.tools.caller.Signals;
import dev.mosey.tools.caller.StandardInput;
import dev.mosey.tools.command.CommandContext;
import dev.mosey.tools.json.JsonValue;
import dev.mosey.tools.output.Table;
import dev.mosey.tools.run.Mosrun;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.Map;

/**
 * The entry point of all tools. The first argument is the tool name, followed by the user's
 * arguments.
 */
public final class Main {
  private static final int SIGPIPE_STATUS = 128 + Signals.PIPE;

  /** Error messages are truncated to this length, because they may quote arbitrarily long input. */
  private static final int MESSAGE_LENGTH_MAX = 600;

  private static final List<String> COMMON_OPTIONS_WITH_VALUE =
      List.of("--node", "--key-dir", "-o", "--output");

  private Main() {}

  /** Runs one tool and exits with its status. */
  public static void main(String[] arguments) {
    StandardInput in = new StandardInput();
    StandardOutput out = StandardOutput.stdout();
    StandardOutput err = StandardOutput.stderr();
    if (arguments.length == 0) {
      err.println(
          "mosey: missing command name: expected one of " + String.join(", ", Tools.names()));
      err.flush();
      System.exit(Failure.USAGE);
    }
    Map<String, String> environment = CallerEnvironment.ofThisProcess();
    Path physicalDirectory = Path.of("").toAbsolutePath();
    Caller caller =
        new Caller(
            environment,
            CallerEnvironment.logicalDirectory(
                ProcessHandle.current().pid(), physicalDirectory, environment),
            in,
            out,
            err,
            Caller.Terminal.ofThisProcess(),
            Signals.ofThisProcess());
    List<String> toolArguments = Arrays.asList(arguments).subList(1, arguments.length);
    int status;
    try {
      status = run(arguments[0], RawArguments.ofThisProcess(toolArguments), caller);
    } catch (Failure failure) {
      status = reportFailure(arguments[0], toolArguments, caller, failure);
      out.flush();
      err.flush();
    }
    caller.signals().exit(reportLostData(arguments[0], status, in, out, err));
  }

  /** Reports stream errors and returns the final exit status, as the native front end does. */
  private static int reportLostData(
      String name, int status, StandardInput in, StandardOutput out, StandardOutput err) {
    boolean isInputLost = in.readError() != null && Tools.isAttached(name);
    if (isInputLost) {
      err.println(name + ": cannot read stdin: " + in.readError());
    }
    if (out.writeError() != null) {
      err.println(name + ": cannot write to stdout: " + out.writeError());
    }
    boolean isDataLost = isInputLost || out.writeError() != null || err.writeError() != null;
    if (isDataLost && (status == 0 || status == SIGPIPE_STATUS)) {
      return Tools.isAttached(name) ? Failure.OWN : Failure.REFUSED;
    }
    return status;
  }

  /** Runs one tool, flushes the caller's streams and returns the exit status. */
  public static int run(String name, List<String> arguments, Caller caller) {
    try {
      Command<CommandContext> tool = Tools.find(name);
      if (tool == null) {
        String suggestion = Nearest.to(name, Tools.names());
        throw Failure.usage(
            "not a Mosey command", suggestion == null ? null : "did you mean " + suggestion + "?");
      }
      return run(Parser.parse(tool, arguments), caller);
    } catch (Failure failure) {
      return reportFailure(name, arguments, caller, failure);
    } catch (InvalidPathException e) {
      Failure failure =
          Failure.usage(
              "invalid file name '" + e.getInput() + "'",
              "use valid UTF-8 in file names, including those in environment variables");
      return reportFailure(name, arguments, caller, failure);
    } catch (OutOfMemoryError e) {
      Failure failure =
          Failure.refused(
              "out of memory", "request fewer rows with --limit N, or split a long input list");
      return reportFailure(name, arguments, caller, failure);
    } catch (RuntimeException e) {
      if (caller.variable("MOSEY_DEBUG") != null) {
        e.printStackTrace(caller.err());
      }
      Failure failure =
          Failure.refused(
              "internal error: " + e,
              "please report this bug; set MOSEY_DEBUG=1 for a stack trace");
      return reportFailure(name, arguments, caller, failure);
    } finally {
      caller.out().flush();
      caller.err().flush();
    }
  }

  private static int run(Parsed<CommandContext> parsed, Caller caller) {
    String helpText = Help.asked(parsed, caller.columns());
    if (helpText != null) {
      caller.out().print(helpText);
      return 0;
    }
    try (CommandContext context = new CommandContext(parsed, caller)) {
      return parsed.command().action().applyAsInt(context);
    }
  }

  private static int reportFailure(
      String name, List<String> arguments, Caller caller, Failure failure) {
    if (Common.isJsonWanted(arguments, caller.variable("MOSEY_FORMAT"))) {
      JsonValue.Members error =
          new JsonValue.Members()
              .put("code", failure.code())
              .put("message", failure.getMessage())
              .put("hint", failure.hint());
      caller.out().println(new JsonValue.Members().put("error", error));
    } else {
      caller.out().flush();
      caller.err().println(sanitize(name + ": " + failure.getMessage()));
      if (failure.hint() != null) {
        caller.err().println(sanitize("hint: " + failure.hint()));
      }
    }
    boolean usesProgramStatus =
        Mosrun.NAMES.contains(name)
            || (Tools.isAttached(name) && failure.exit() != Failure.USAGE)
            || name.equals("mosq") && exitsWithProgramStatus(arguments);
    return usesProgramStatus && failure.exit() <= Failure.UNREACHED ? Failure.OWN : failure.exit();
  }

  /** Truncates a message and keeps control characters in user input from reaching the terminal. */
  private static String sanitize(String text) {
    String line = Table.printable(text);
    return line.length() <= MESSAGE_LENGTH_MAX
        ? line
        : line.substring(0, MESSAGE_LENGTH_MAX) + "...";
  }

  /**
   * True if the command exits with a program's status, so Mosey's own errors need a distinct one.
   */
  private static boolean exitsWithProgramStatus(List<String> arguments) {
    int separatorIndex = arguments.indexOf("--");
    List<String> toolArguments =
        separatorIndex < 0 ? arguments : arguments.subList(0, separatorIndex);
    boolean waits = toolArguments.contains("--wait") || toolArguments.contains("--follow");
    for (int i = 0; i < toolArguments.size(); i++) {
      String argument = toolArguments.get(i);
      if (!argument.startsWith("-")) {
        return List.of("wait", "exec").contains(argument) || (argument.equals("submit") && waits);
      }
      if (COMMON_OPTIONS_WITH_VALUE.contains(argument)) {
        i++;
      }
    }
    return false;
  }
}
