package dev.mosey.tools;

import dev.mosey.protocol.option.Command;
import dev.mosey.protocol.option.Common;
import dev.mosey.protocol.option.Failure;
import dev.mosey.protocol.option.Help;
import dev.mosey.protocol.option.Parsed;
import dev.mosey.protocol.option.Parser;
import dev.mosey.protocol.text.Nearest;
import dev.mosey.tools.json.JsonValue;
import dev.mosey.tools.output.Table;
import dev.mosey.tools.run.Mosrun;
import java.io.BufferedOutputStream;
import java.io.FileDescriptor;
import java.io.FileOutputStream;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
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
  private static final int BUFFER = 1 << 16;

  /** Error messages are truncated to this length, because they may quote arbitrarily long input. */
  private static final int MESSAGE_MOST = 600;

  private static final List<String> COMMON_WITH_VALUE =
      List.of("--node", "--key-dir", "-o", "--output");

  private Main() {}

  /** Runs one tool and exits with its status. */
  public static void main(String[] arguments) {
    PrintStream out = stream(FileDescriptor.out, BUFFER);
    PrintStream err = stream(FileDescriptor.err, 1 << 10);
    if (arguments.length == 0) {
      err.println(
          "mosey: missing command name: expected one of " + String.join(", ", Tools.names()));
      err.flush();
      System.exit(Failure.USAGE);
    }
    Map<String, String> environment = CallerEnvironment.ofThisProcess();
    Path physical = Path.of("").toAbsolutePath();
    Caller caller =
        new Caller(
            environment,
            CallerEnvironment.directory(ProcessHandle.current().pid(), physical, environment),
            System.in,
            out,
            err,
            Caller.Terminal.ofThisProcess(),
            Signals.ofThisProcess());
    List<String> words = Arrays.asList(arguments).subList(1, arguments.length);
    int status;
    try {
      status = run(arguments[0], RawArguments.ofThisProcess(words), caller);
    } catch (Failure notText) {
      status = report(arguments[0], words, caller, notText);
      out.flush();
      err.flush();
    }
    // There is nothing to shut down, and halt is milliseconds faster than exit.
    Runtime.getRuntime().halt(status);
  }

  private static PrintStream stream(FileDescriptor descriptor, int buffer) {
    return new PrintStream(
        new BufferedOutputStream(new FileOutputStream(descriptor), buffer),
        descriptor == FileDescriptor.err, // auto-flush stderr
        StandardCharsets.UTF_8);
  }

  /** Runs one tool, flushes the caller's streams and returns the exit status. */
  public static int run(String name, List<String> words, Caller caller) {
    try {
      Command<CommandContext> tool = Tools.find(name);
      if (tool == null) {
        String near = Nearest.to(name, Tools.names());
        throw Failure.usage(
            "not a Mosey command", near == null ? null : "did you mean " + near + "?");
      }
      return run(Parser.parse(tool, words), caller);
    } catch (Failure failure) {
      return report(name, words, caller, failure);
    } catch (InvalidPathException noName) {
      Failure failure =
          Failure.usage(
              "invalid file name '" + noName.getInput() + "'",
              "use valid UTF-8 in file names, including those in environment variables");
      return report(name, words, caller, failure);
    } catch (OutOfMemoryError tooMuch) {
      Failure failure =
          Failure.refused(
              "out of memory", "request fewer rows with --limit N, or split a long input list");
      return report(name, words, caller, failure);
    } catch (RuntimeException fault) {
      if (caller.variable("MOSEY_DEBUG") != null) {
        fault.printStackTrace(caller.err());
      }
      Failure failure =
          Failure.refused(
              "internal error: " + fault,
              "please report this bug; set MOSEY_DEBUG=1 for a stack trace");
      return report(name, words, caller, failure);
    } finally {
      caller.out().flush();
      caller.err().flush();
    }
  }

  private static int run(Parsed<CommandContext> parsed, Caller caller) {
    String asked = Help.asked(parsed, caller.columns());
    if (asked != null) {
      caller.out().print(asked);
      return 0;
    }
    try (CommandContext run = new CommandContext(parsed, caller)) {
      return parsed.command().action().applyAsInt(run);
    }
  }

  private static int report(String name, List<String> words, Caller caller, Failure failure) {
    if (Common.isJsonWanted(words, caller.variable("MOSEY_FORMAT"))) {
      JsonValue.Members error =
          new JsonValue.Members()
              .put("code", failure.code())
              .put("message", failure.getMessage())
              .put("hint", failure.hint());
      caller.out().println(new JsonValue.Members().put("error", error));
    } else {
      caller.out().flush();
      caller.err().println(oneLine(name + ": " + failure.getMessage()));
      if (failure.hint() != null) {
        caller.err().println(oneLine("hint: " + failure.hint()));
      }
    }
    boolean programs =
        Mosrun.NAMES.contains(name) || name.equals("mosq") && keepsProgramsStatus(words);
    return programs && failure.exit() <= Failure.UNREACHED ? Failure.OWN : failure.exit();
  }

  /** Truncates a message and keeps control characters in user input from reaching the terminal. */
  private static String oneLine(String text) {
    String line = Table.printable(text);
    return line.length() <= MESSAGE_MOST ? line : line.substring(0, MESSAGE_MOST) + "...";
  }

  /**
   * True if the command exits with a program's status, so Mosey's own errors need a distinct one.
   */
  private static boolean keepsProgramsStatus(List<String> words) {
    int end = words.indexOf("--");
    List<String> typed = end < 0 ? words : words.subList(0, end);
    boolean waits = typed.contains("--wait") || typed.contains("--follow");
    for (int i = 0; i < typed.size(); i++) {
      String word = typed.get(i);
      if (!word.startsWith("-")) {
        return List.of("wait", "exec").contains(word) || (word.equals("submit") && waits);
      }
      if (COMMON_WITH_VALUE.contains(word)) {
        i++;
      }
    }
    return false;
  }
}
