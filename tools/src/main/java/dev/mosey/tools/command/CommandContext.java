package dev.mosey.tools.command;

import dev.mosey.protocol.option.Command;
import dev.mosey.protocol.option.Common;
import dev.mosey.protocol.option.Failure;
import dev.mosey.protocol.option.Option;
import dev.mosey.protocol.option.Parsed;
import dev.mosey.tools.caller.Caller;
import dev.mosey.tools.client.CallerKeys;
import dev.mosey.tools.client.Client;
import dev.mosey.tools.json.JsonValue;
import dev.mosey.tools.output.OutputFormat;
import dev.mosey.tools.output.Table;
import dev.mosey.tools.output.Timestamps;
import dev.mosey.tools.output.Units;
import java.io.PrintStream;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.UnaryOperator;

/**
 * The state of one command invocation: the parsed arguments, the caller and the client for the
 * target node.
 */
public final class CommandContext implements AutoCloseable {
  private static final int PAST_TOLERANCE_SECONDS = 60;

  private final Parsed<CommandContext> arguments;
  private final Caller caller;
  private final OutputFormat format;
  private CallerKeys keys;
  private Client client;
  private UnaryOperator<String> messageFilter = UnaryOperator.identity();
  private final Set<String> printedNotes = new HashSet<>();
  private final List<Path> temporaryFiles = new ArrayList<>();

  /** Creates a context without contacting a node. */
  public CommandContext(Parsed<CommandContext> arguments, Caller caller) {
    this.arguments = arguments;
    this.caller = caller;
    this.format = OutputFormat.of(arguments, caller);
  }

  /** Creates a tool or subcommand that accepts the common options. */
  public static Command<CommandContext> command(String name, String summary) {
    return Command.<CommandContext>named(name, summary).common(Common.ALL);
  }

  public Parsed<CommandContext> arguments() {
    return arguments;
  }

  public Caller caller() {
    return caller;
  }

  public OutputFormat format() {
    return format;
  }

  public PrintStream out() {
    return caller.out();
  }

  public CallerKeys keys() {
    if (keys == null) {
      keys = CallerKeys.of(caller, arguments.text(Common.KEY_DIR));
    }
    return keys;
  }

  /** Returns the client for the target node, creating it on first use. */
  public Client client() {
    if (client == null) {
      client = Client.of(caller, arguments.text(Common.NODE), keys());
    }
    return client;
  }

  /** Parses a duration option and warns if its unit is ambiguous. Returns null if it is absent. */
  public Double seconds(Option option) {
    String text = arguments.text(option);
    if (text == null) {
      return null;
    }
    double seconds = Units.parseSeconds(option.name(), text);
    printNoteIfAny(Units.ambiguousDurationWarning(option.name(), text));
    return seconds;
  }

  /** Converts a start time option to the API's format. Returns null if it is absent. */
  public String beginTime(Option option) {
    String text = arguments.text(option);
    if (text == null) {
      return null;
    }
    String time = TimeArgument.parse(text, caller.zone());
    if (TimeArgument.isRelative(text)) {
      printNoteIfAny(Units.ambiguousDurationWarning(option.name(), text));
    } else if (Units.secondsSince(time, Instant.now()) > PAST_TOLERANCE_SECONDS) {
      printNote(option.name() + " " + text + " is in the past, so it does not delay the job");
    }
    return time;
  }

  /** Converts the timestamps in a node's message to the caller's time zone. Accepts null. */
  public String localizeTimes(String message) {
    return Timestamps.localize(message, caller.zone());
  }

  /** Prints a value on one line. */
  public void printJson(JsonValue value) {
    out().println(value);
  }

  /**
   * Prints a table. Rows are truncated to the terminal width, but never in a pipe.
   *
   * @return true if any text was truncated
   */
  public boolean printTable(Table table) {
    return table.print(caller);
  }

  /** Sets a function that rewrites each note and hint before it is printed. */
  public void setMessageFilter(UnaryOperator<String> filter) {
    messageFilter = filter;
  }

  /** Returns a context for a command that runs as a part of this one. */
  public CommandContext nested(Parsed<CommandContext> nestedArguments, Caller nestedCaller) {
    CommandContext nested = new CommandContext(nestedArguments, nestedCaller);
    nested.messageFilter = messageFilter;
    return nested;
  }

  /** Prints a failure's hint to standard error, if it has one. */
  public void printHint(Failure failure) {
    if (failure.hint() != null) {
      caller.err().println("hint: " + messageFilter.apply(failure.hint()));
    }
  }

  /** Prints a diagnostic line, prefixed with the tool name, to standard error. */
  public void printNote(String line) {
    caller.err().println(arguments.tool().name() + ": " + messageFilter.apply(line));
    caller.err().flush();
  }

  /** Prints a diagnostic line unless it is null or this method has already printed it. */
  public void printNoteIfAny(String line) {
    if (line != null && printedNotes.add(line)) {
      printNote(line);
    }
  }

  /** Prints the warning of a node's response, unless the JSON output contains it. */
  public void printWarning(JsonValue response) {
    if (response.has("warning") && format() != OutputFormat.JSON) {
      printNote("warning: " + localizeTimes(response.text("warning")));
    }
  }

  /** Prints a notice for each of the options that was given, although it has no effect here. */
  public void reportIgnored(String reason, Option... options) {
    for (Option option : options) {
      if (arguments.has(option)) {
        printNoteIfAny("ignoring " + option.name() + ": " + reason);
      }
    }
  }

  /**
   * Prints a list response in the selected format, with a warning if it is incomplete.
   *
   * @param idField the name of the field that holds an item's id
   * @param tablePrinter prints the items as a table
   */
  public int printPage(JsonValue page, String idField, Consumer<List<JsonValue>> tablePrinter) {
    List<JsonValue> items = page.get("items").items();
    switch (format) {
      case JSON -> printJson(page);
      case QUIET -> items.forEach(item -> out().println(item.text(idField)));
      case TABLE, WIDE -> tablePrinter.accept(items);
    }
    if (format != OutputFormat.JSON) {
      printNotes(page);
    }
    return 0;
  }

  /**
   * Reports the outcome of a request with several targets. Unless the format is JSON, only the
   * failures are printed, because the caller has already printed {@code responses}.
   *
   * @return the tool's exit status
   */
  public int reportResults(List<JsonValue> responses, List<Failure> failures) {
    if (format == OutputFormat.JSON) {
      JsonValue.Members result = new JsonValue.Members().put("items", responses);
      List<JsonValue> errors = new ArrayList<>();
      for (Failure failure : failures) {
        errors.add(
            new JsonValue.Members()
                .put("code", failure.code())
                .put("message", failure.getMessage())
                .put("hint", failure.hint()));
      }
      if (!errors.isEmpty()) {
        result.put("error", errors.getFirst()).put("errors", errors);
      }
      printJson(result);
    } else {
      for (Failure failure : failures) {
        printNote(failure.getMessage());
        printHint(failure);
      }
    }
    return failures.isEmpty() ? 0 : Failure.REFUSED;
  }

  /** Warns that a list is incomplete because a home is unreachable. */
  public void printNotes(JsonValue page) {
    List<String> notes = page.texts("notes");
    notes.forEach(note -> printNoteIfAny(localizeTimes(note)));
    if (notes.isEmpty()) {
      page.texts("incomplete")
          .forEach(home -> printNoteIfAny(home + " is unreachable: its jobs are not shown"));
    }
  }

  /** Registers a temporary file for deletion when the command finishes. */
  public void deleteOnClose(Path file) {
    temporaryFiles.add(file);
  }

  @Override
  public void close() {
    temporaryFiles.forEach(file -> file.toFile().delete());
    if (client != null) {
      client.close();
    }
  }
}
