package dev.mosey.node.admission;

import dev.mosey.node.route.ApiException;
import dev.mosey.protocol.api.SubmitRequest;
import dev.mosey.protocol.text.CommandTemplate;
import java.nio.charset.StandardCharsets;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import org.jspecify.annotations.NullUnmarked;

/**
 * Checks a command against the Linux limits on arguments and environment, so that a command that
 * could never start is rejected at submit time. A long command is wrapped in a script, which is
 * transferred like a file, to keep job records, lists and messages small.
 */
@NullUnmarked
public final class CommandArguments {
  /** The limit for one argument or variable: MAX_ARG_STRLEN minus the terminating NUL. */
  private static final int ARGUMENT_BYTES_MAX = 128 * 1024 - 1;

  /**
   * The total limit: a quarter of the default 8 MiB stack limit, minus space for Mosey's own
   * variables.
   */
  private static final int TOTAL_BYTES_MAX = (2 << 20) - 8 * 1024;

  private static final int POINTER_BYTES = 8;
  private static final int SCRIPT_THRESHOLD_BYTES = 16 * 1024;
  private static final String ENTRY_PLACEHOLDER = "{}";
  private static final String QUOTING_PROBE = "a 'b";

  private CommandArguments() {}

  /**
   * Rejects arguments and environment variables that exceed the kernel's limits.
   *
   * @throws ApiException 422 with the exceeded limit
   */
  static void check(SubmitRequest request) {
    List<String> entries = request.entries() == null ? List.of() : request.entries();
    String longestEntry = entries.stream().max(Comparator.comparingInt(String::length)).orElse("");
    int entryBytes = checkLine(longestEntry, entries.indexOf(longestEntry) + 1);
    long totalBytes = 0;
    List<String> arguments =
        request.commands() == null ? request.shown() : longestCommand(request.commands());
    for (int i = 0; i < arguments.size(); i++) {
      String argument = arguments.get(i);
      int placeholderCount =
          entries.isEmpty()
              ? 0
              : (argument.length() - argument.replace(ENTRY_PLACEHOLDER, "").length()) / 2;
      long length =
          utf8Length(argument)
              + (long) placeholderCount * Math.max(0, entryBytes - ENTRY_PLACEHOLDER.length());
      if (length > ARGUMENT_BYTES_MAX) {
        throw tooLong(i == 0 ? "the command" : "argument " + i, length);
      }
      totalBytes += length + 1 + POINTER_BYTES;
    }
    Map<String, String> env = request.env() == null ? Map.of() : request.env();
    for (Map.Entry<String, String> variable : env.entrySet()) {
      long length = (long) utf8Length(variable.getKey()) + 1 + utf8Length(variable.getValue());
      if (length > ARGUMENT_BYTES_MAX) {
        throw tooLong("environment variable " + variable.getKey(), length);
      }
      totalBytes += length + 1 + POINTER_BYTES;
    }
    if (totalBytes + entryBytes > TOTAL_BYTES_MAX) {
      throw ApiException.refused(
          "arguments and environment are too long: "
              + (totalBytes + entryBytes)
              + " bytes in total, and Linux allows "
              + TOTAL_BYTES_MAX,
          "put the data in a file and send it with --in or --stdin");
    }
  }

  private static List<String> longestCommand(List<List<String>> commands) {
    return commands.stream()
        .filter(Objects::nonNull)
        .max(
            Comparator.comparingInt(
                arguments -> arguments.stream().mapToInt(CommandArguments::utf8Length).sum()))
        .orElse(List.of());
  }

  /** Checks that a list entry fits into {@code MOSEY_ENTRY}, and returns its length in bytes. */
  public static int checkLine(String line, int number) {
    int bytes = utf8Length(line);
    if (bytes + "MOSEY_ENTRY=".length() > ARGUMENT_BYTES_MAX) {
      throw tooLong("line " + number + " of the list", bytes);
    }
    return bytes;
  }

  private static ApiException tooLong(String subject, long bytes) {
    return ApiException.refused(
        subject
            + " is too long: "
            + bytes
            + " bytes, and Linux allows "
            + ARGUMENT_BYTES_MAX
            + " per argument",
        "put the data in a file and send it with --in or --stdin");
  }

  private static int utf8Length(String text) {
    return text == null ? 0 : text.getBytes(StandardCharsets.UTF_8).length;
  }

  /**
   * Returns a wrapper script for a long command, or empty if the command is short, is already a
   * script or cannot be wrapped.
   */
  static Optional<String> wrapperScript(SubmitRequest request) {
    List<String> command = request.command() == null ? List.of() : request.command();
    boolean isPlainCommand =
        request.script() == null && request.jar() == null && !command.isEmpty();
    if (!isPlainCommand
        || command.stream().mapToInt(CommandArguments::utf8Length).sum()
            <= SCRIPT_THRESHOLD_BYTES) {
      return Optional.empty();
    }
    List<String> literalExpansion =
        command.stream()
            .map(argument -> argument.replace(ENTRY_PLACEHOLDER, QUOTING_PROBE))
            .toList();
    if (!new CommandTemplate(command).with(QUOTING_PROBE).equals(literalExpansion)) {
      return Optional.empty(); // The entry needs quoting for a shell in the command.
    }
    StringBuilder text = new StringBuilder("#!/bin/sh\nexec");
    for (String argument : command) {
      // The entry placeholder becomes $1, and the entry is passed as the script's argument.
      String quoted = argument.replace("'", "'\\''").replace(ENTRY_PLACEHOLDER, "'\"$1\"'");
      text.append(" '").append(quoted).append('\'');
    }
    return Optional.of(text.append('\n').toString());
  }

  /**
   * Returns the command to store with the wrapper script: the program name and, if it is used, the
   * entry placeholder.
   */
  static List<String> wrapperCommand(List<String> command) {
    String program = command.getFirst();
    String name = program.substring(program.lastIndexOf('/') + 1);
    String safeName = name.isEmpty() || name.equals(".") || name.equals("..") ? "command" : name;
    boolean hasPlaceholder =
        command.stream().anyMatch(argument -> argument.contains(ENTRY_PLACEHOLDER));
    return hasPlaceholder ? List.of(safeName, ENTRY_PLACEHOLDER) : List.of(safeName);
  }
}
