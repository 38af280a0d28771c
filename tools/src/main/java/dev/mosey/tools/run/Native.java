package dev.mosey.tools.run;

import dev.mosey.protocol.option.Command;
import dev.mosey.protocol.option.Failure;
import dev.mosey.protocol.option.Operand;
import dev.mosey.protocol.option.Values;
import dev.mosey.tools.command.CommandContext;
import java.io.IOException;
import java.util.regex.Pattern;

/**
 * Implements {@code native}, which runs a program locally without the options of an enclosing
 * {@code mosrun}. The launcher normally executes the program itself, so this class only handles
 * help and programs that the launcher did not find.
 */
public final class Native {
  private static final int NOT_FOUND = 127;
  private static final int NOT_EXECUTABLE = 126;

  /** Matches EACCES. The JDK exposes errno only in the exception message. */
  private static final Pattern PERMISSION_DENIED = Pattern.compile("error[=:] ?13\\b");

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

  private static int run(CommandContext context) {
    ProcessBuilder builder =
        new ProcessBuilder(context.arguments().operands())
            .directory(context.caller().directory().toFile())
            .inheritIO();
    builder.environment().clear();
    builder.environment().putAll(context.caller().environment());
    builder.environment().remove(RunRequest.INHERITED_OPTIONS_VARIABLE);
    try {
      return builder.start().waitFor();
    } catch (IOException e) {
      boolean isDenied = PERMISSION_DENIED.matcher(String.valueOf(e.getMessage())).find();
      throw new Failure(
          isDenied ? NOT_EXECUTABLE : NOT_FOUND,
          "not_run",
          context.arguments().operand()
              + (isDenied ? ": cannot execute: permission denied" : ": command not found"),
          /* hint= */ null);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw Failure.refused("interrupted", /* hint= */ null);
    }
  }
}
