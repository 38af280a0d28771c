package dev.mosey.tools.run;

import dev.mosey.protocol.option.Command;
import dev.mosey.protocol.option.Failure;
import dev.mosey.protocol.option.Operand;
import dev.mosey.protocol.option.Values;
import dev.mosey.tools.CommandContext;
import java.io.IOException;
import java.util.regex.Pattern;

/**
 * {@code native}: a program where one is, outside of mosrun's discipline. The launcher itself
 * becomes the program; what comes here is help, and what it did not find.
 */
public final class Native {
  private static final int NOT_FOUND = 127;
  private static final int NOT_EXECUTABLE = 126;

  /** The JDK tells the error of the operating system only in its text. */
  private static final Pattern DENIED = Pattern.compile("error[=:] ?13\\b");

  private Native() {}

  public static Command<CommandContext> command() {
    return CommandContext.command("native", "Run a program locally, even inside mosrun")
        .alias("mosnative")
        .details(
            "The program runs on the current node and is not submitted as a job. The options of an"
                + " enclosing mosrun are cleared, so a mosrun that the program starts does not"
                + " inherit them.")
        .operands(
            Operand.some(
                "COMMAND", Values.COMMAND, "Program to run and its arguments, passed unchanged."))
        .takesCommandLine()
        .exits(
            "0-255:the program's exit status",
            "126:the program cannot be executed",
            "127:the program was not found")
        .examples("mosrun sh -c 'native hostname; ./work'")
        .does(Native::run);
  }

  private static int run(CommandContext run) {
    ProcessBuilder builder =
        new ProcessBuilder(run.in().operands())
            .directory(run.caller().directory().toFile())
            .inheritIO();
    builder.environment().clear();
    builder.environment().putAll(run.caller().environment());
    builder.environment().remove(RunRequest.OUTER);
    try {
      return builder.start().waitFor();
    } catch (IOException refused) {
      boolean denied = DENIED.matcher(String.valueOf(refused.getMessage())).find();
      throw new Failure(
          denied ? NOT_EXECUTABLE : NOT_FOUND,
          "not_run",
          run.in().operand()
              + (denied ? ": cannot execute: permission denied" : ": command not found"),
          null);
    } catch (InterruptedException interrupted) {
      Thread.currentThread().interrupt();
      throw Failure.refused("interrupted", null);
    }
  }
}
