package dev.mosey.node.gateway;

import dev.mosey.protocol.api.SubmitRequest;
import dev.mosey.protocol.text.CommandTemplate;
import java.nio.charset.StandardCharsets;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;

/**
 * Checks a command against the Linux limits on arguments and environment, so that a command that
 * could never start is rejected at submit time. A long command is wrapped in a script, which is
 * transferred like a file, to keep job records, lists and messages small.
 */
final class CommandArguments {
  /** The limit for one argument or variable: MAX_ARG_STRLEN minus the terminating NUL. */
  private static final int ONE_BYTES_MOST = 128 * 1024 - 1;

  /**
   * The total limit: a quarter of the default 8 MiB stack limit, minus space for Mosey's own
   * variables.
   */
  private static final int ALL_BYTES_MOST = (2 << 20) - 8 * 1024;

  private static final int POINTER_BYTES = 8;
  private static final int LONG_BYTES = 16 * 1024;
  private static final String ENTRY = "{}";
  private static final String WILD = "a 'b";

  private CommandArguments() {}

  /**
   * Rejects arguments and environment variables that exceed the kernel's limits.
   *
   * @throws ApiException 422 with the exceeded limit
   */
  static void check(SubmitRequest request) {
    List<String> entries = request.entries() == null ? List.of() : request.entries();
    String longest = entries.stream().max(Comparator.comparingInt(String::length)).orElse("");
    int line = checkLine(longest, entries.indexOf(longest) + 1);
    long all = 0;
    List<String> words = request.commands() == null ? request.shown() : longest(request.commands());
    for (int i = 0; i < words.size(); i++) {
      String word = words.get(i);
      int marks = entries.isEmpty() ? 0 : (word.length() - word.replace(ENTRY, "").length()) / 2;
      long length = bytes(word) + (long) marks * Math.max(0, line - ENTRY.length());
      if (length > ONE_BYTES_MOST) {
        throw tooLong(i == 0 ? "the command" : "argument " + i, length);
      }
      all += length + 1 + POINTER_BYTES;
    }
    Map<String, String> env = request.env() == null ? Map.of() : request.env();
    for (Map.Entry<String, String> each : env.entrySet()) {
      long length = (long) bytes(each.getKey()) + 1 + bytes(each.getValue());
      if (length > ONE_BYTES_MOST) {
        throw tooLong("environment variable " + each.getKey(), length);
      }
      all += length + 1 + POINTER_BYTES;
    }
    if (all + line > ALL_BYTES_MOST) {
      throw ApiException.refused(
          "arguments and environment are too long: "
              + (all + line)
              + " bytes in total, and Linux allows "
              + ALL_BYTES_MOST,
          "put the data in a file and send it with --in or --stdin");
    }
  }

  private static List<String> longest(List<List<String>> commands) {
    return commands.stream()
        .filter(Objects::nonNull)
        .max(
            Comparator.comparingInt(
                words -> words.stream().mapToInt(CommandArguments::bytes).sum()))
        .orElse(List.of());
  }

  /** Checks that a list entry fits into {@code MOSEY_ENTRY}, and returns its length in bytes. */
  static int checkLine(String line, int number) {
    int bytes = bytes(line);
    if (bytes + "MOSEY_ENTRY=".length() > ONE_BYTES_MOST) {
      throw tooLong("line " + number + " of the list", bytes);
    }
    return bytes;
  }

  private static ApiException tooLong(String what, long bytes) {
    return ApiException.refused(
        what
            + " is too long: "
            + bytes
            + " bytes, and Linux allows "
            + ONE_BYTES_MOST
            + " per argument",
        "put the data in a file and send it with --in or --stdin");
  }

  private static int bytes(String text) {
    return text == null ? 0 : text.getBytes(StandardCharsets.UTF_8).length;
  }

  /**
   * Returns a wrapper script for a long command, or empty if the command is short, is already a
   * script or cannot be wrapped.
   */
  static Optional<String> script(SubmitRequest request) {
    List<String> command = request.command() == null ? List.of() : request.command();
    boolean itself = request.script() == null && request.jar() == null && !command.isEmpty();
    if (!itself || command.stream().mapToInt(CommandArguments::bytes).sum() <= LONG_BYTES) {
      return Optional.empty();
    }
    List<String> plain = command.stream().map(word -> word.replace(ENTRY, WILD)).toList();
    if (!new CommandTemplate(command).with(WILD).equals(plain)) {
      return Optional.empty(); // The entry needs quoting for a shell in the command.
    }
    StringBuilder text = new StringBuilder("#!/bin/sh\nexec");
    for (String word : command) {
      // The entry placeholder becomes $1, and the entry is passed as the script's argument.
      String quoted = word.replace("'", "'\\''").replace(ENTRY, "'\"$1\"'");
      text.append(" '").append(quoted).append('\'');
    }
    return Optional.of(text.append('\n').toString());
  }

  /**
   * Returns the command to store with the wrapper script: the program name and, if it is used, the
   * entry placeholder.
   */
  static List<String> besideScript(List<String> command) {
    String program = command.getFirst();
    String name = program.substring(program.lastIndexOf('/') + 1);
    String safe = name.isEmpty() || name.equals(".") || name.equals("..") ? "command" : name;
    boolean marked = command.stream().anyMatch(word -> word.contains(ENTRY));
    return marked ? List.of(safe, ENTRY) : List.of(safe);
  }
}
