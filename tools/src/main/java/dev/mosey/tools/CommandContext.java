package dev.mosey.tools;

import dev.mosey.protocol.option.Command;
import dev.mosey.protocol.option.Common;
import dev.mosey.protocol.option.Failure;
import dev.mosey.protocol.option.Parsed;
import dev.mosey.tools.client.CallerKeys;
import dev.mosey.tools.client.Client;
import dev.mosey.tools.json.JsonValue;
import dev.mosey.tools.output.OutputFormat;
import dev.mosey.tools.output.Table;
import dev.mosey.tools.output.Timestamps;
import java.io.PrintStream;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;

/** One command being run: what was typed, who typed it, and the node that it is about. */
public final class CommandContext implements AutoCloseable {
  private final Parsed<CommandContext> in;
  private final Caller caller;
  private final OutputFormat mode;
  private CallerKeys keys;
  private Client client;
  private final List<Path> ownFiles = new ArrayList<>();

  /** A run; no node is asked yet. */
  public CommandContext(Parsed<CommandContext> in, Caller caller) {
    this.in = in;
    this.caller = caller;
    this.mode = OutputFormat.of(in, caller);
  }

  /** A tool, or a verb of one, with the options that all have. */
  public static Command<CommandContext> command(String name, String summary) {
    return Command.<CommandContext>named(name, summary).common(Common.ALL);
  }

  /** What was typed. */
  public Parsed<CommandContext> in() {
    return in;
  }

  /** Who typed it. */
  public Caller caller() {
    return caller;
  }

  /** How to print. */
  public OutputFormat mode() {
    return mode;
  }

  public PrintStream out() {
    return caller.out();
  }

  /** The caller's keys. */
  public CallerKeys keys() {
    if (keys == null) {
      keys = CallerKeys.of(caller, in.text(Common.KEY_DIR));
    }
    return keys;
  }

  /** The node to ask. */
  public Client client() {
    if (client == null) {
      client = Client.of(caller, in.text(Common.NODE), keys());
    }
    return client;
  }

  /** What a node said, with the times in it as the caller's clock shows them; may be null. */
  public String local(String said) {
    return Timestamps.local(said, caller.zone());
  }

  /** Prints a value on one line. */
  public void json(JsonValue value) {
    out().println(value);
  }

  /**
   * Prints a table, cut to the width of a terminal; in a pipe each row is one whole line.
   *
   * @return whether something was cut
   */
  public boolean table(Table table) {
    return table.print(caller);
  }

  /** Says something that is no result, on standard error. */
  public void note(String line) {
    caller.err().println(in.tool().name() + ": " + line);
    caller.err().flush();
  }

  /** The same, where there is something to say. */
  public void noteIfAny(String line) {
    if (line != null) {
      note(line);
      caller.err().flush();
    }
  }

  /**
   * Prints a list, and says what it lacks.
   *
   * @param id which field of an item is its id
   * @param table prints the items for people
   */
  public int page(JsonValue page, String id, Consumer<List<JsonValue>> table) {
    List<JsonValue> items = page.get("items").items();
    switch (mode) {
      case JSON -> json(page);
      case QUIET -> items.forEach(item -> out().println(item.text(id)));
      case TABLE, WIDE -> table.accept(items);
    }
    if (mode != OutputFormat.JSON) {
      notes(page);
    }
    return 0;
  }

  /**
   * Says what came of a request about each of several, where {@code answers} have been said to
   * people already.
   *
   * @return the tool's exit status
   */
  public int several(List<JsonValue> answers, List<Failure> failures) {
    if (mode == OutputFormat.JSON) {
      JsonValue.Members result = new JsonValue.Members().put("items", answers);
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
      json(result);
    } else {
      for (Failure failure : failures) {
        note(failure.getMessage());
        if (failure.hint() != null) {
          caller.err().println("hint: " + failure.hint());
        }
      }
    }
    return failures.isEmpty() ? 0 : Failure.REFUSED;
  }

  /** Says what a list lacks because a home is away. */
  public void notes(JsonValue page) {
    List<String> notes = page.texts("notes");
    notes.forEach(each -> note(local(each)));
    if (notes.isEmpty()) {
      page.texts("incomplete")
          .forEach(home -> note(home + " is unreachable: its jobs are not shown"));
    }
  }

  /** A file that is of no use any more when this run is over. */
  public void deleteInTheEnd(Path file) {
    ownFiles.add(file);
  }

  @Override
  public void close() {
    ownFiles.forEach(file -> file.toFile().delete());
    if (client != null) {
      client.close();
    }
  }
}
