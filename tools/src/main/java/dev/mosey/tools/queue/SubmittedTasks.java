package dev.mosey.tools.queue;

import static dev.mosey.tools.queue.SubmitOptions.*;

import dev.mosey.protocol.job.ArraySpec;
import dev.mosey.protocol.option.Failure;
import dev.mosey.protocol.option.Parsed;
import dev.mosey.protocol.text.CommandTemplate;
import dev.mosey.protocol.text.Marks;
import dev.mosey.tools.CommandContext;
import dev.mosey.tools.client.Request;
import dev.mosey.tools.json.JsonValue;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.IntStream;

/**
 * The tasks of a submission. Either they share one command whose placeholders the node expands, or
 * each has its own command.
 *
 * @param command the shared command, or null with per-task commands
 * @param array the array indices, or null
 * @param entries the value of <code>{}</code> for each task, or null
 * @param list the entries stored in a file, or null
 * @param template the command to display with per-task commands; otherwise null
 * @param commands the per-task commands, or null
 */
record SubmittedTasks(
    List<String> command,
    String array,
    List<String> entries,
    ListFile list,
    List<String> template,
    List<List<String>> commands) {

  static SubmittedTasks of(CommandContext run) {
    Parsed<CommandContext> in = run.in();
    if (in.has(EACH) || in.has(CHUNK)) {
      return new Own(run).tasks();
    }
    if (in.has(EACH_LINE)) {
      ListFile list = ListFile.of(run, new EntryList(run, in.text(EACH_LINE)));
      return new SubmittedTasks(in.operands(), array(in, list.size()), null, list, null, null);
    }
    ArraySpec array = in.has(ARRAY) ? parse(in.text(ARRAY)) : null;
    String text = array == null ? null : array.toString();
    return new SubmittedTasks(
        in.operands(), text, array == null ? null : indices(run, array), null, null, null);
  }

  /** True if {@code --each} reads its values from standard input. */
  static boolean readsInput(Parsed<CommandContext> in) {
    int begin = ArgumentSources.begin(in.operands());
    boolean others = in.has(EACH_LINE) || hasIndices(in) || begin < in.operands().size();
    return in.has(EACH)
        && (!others
            || ArgumentSources.readInput(in.operands().subList(begin, in.operands().size())));
  }

  private static boolean hasIndices(Parsed<CommandContext> in) {
    return in.has(ARRAY) && !in.text(ARRAY).startsWith("%");
  }

  private static ArraySpec parse(String text) {
    try {
      return ArraySpec.parse(text);
    } catch (IllegalArgumentException malformed) {
      throw Failure.usage(malformed.getMessage(), null);
    }
  }

  /** Returns the array range for an input list, or null to number the tasks from 1. */
  private static String array(Parsed<CommandContext> in, int lines) {
    if (!in.has(ARRAY)) {
      return null;
    }
    ArraySpec array = parse(hasIndices(in) ? in.text(ARRAY) : "1-" + lines + in.text(ARRAY));
    if (array.size() != lines) {
      // The node would reject this too, but its message could not name the file.
      throw Failure.usage(
          "the array has "
              + array.size()
              + " tasks, but '"
              + in.text(EACH_LINE)
              + "' has "
              + (lines == 1 ? "1 line" : lines + " lines"),
          "omit --array to run one task per line");
    }
    return array.toString();
  }

  /**
   * Returns the array indices to substitute for {}, or null if the command has no {} or interprets
   * it itself, as find does.
   */
  private static List<String> indices(CommandContext run, ArraySpec array) {
    CommandTemplate command = new CommandTemplate(run.in().operands());
    if (!command.isUsed()) {
      return null;
    }
    if (command.hasOwnUse()) {
      run.note("{} is passed to the command unchanged; use $MOSEY_TASK for the index");
      return null;
    }
    return texts(array);
  }

  private static List<String> texts(ArraySpec array) {
    return IntStream.range(0, array.size())
        .mapToObj(position -> Integer.toString(array.indexAt(position)))
        .toList();
  }

  /** Builds per-task commands on the client by expanding GNU parallel placeholders. */
  private static final class Own {
    private final CommandContext run;
    private final Parsed<CommandContext> in;
    private final List<String> template;

    /** The array whose indices are the input values, or null. */
    private final ArraySpec array;

    Own(CommandContext run) {
      this.run = run;
      this.in = run.in();
      int begin = in.has(EACH) ? ArgumentSources.begin(in.operands()) : in.operands().size();
      this.template = new ArrayList<>(in.operands().subList(0, begin));
      boolean others = in.has(EACH_LINE) || begin < in.operands().size();
      this.array = hasIndices(in) && !others ? parse(in.text(ARRAY)) : null;
      if (template.isEmpty()) {
        throw Failure.usage(
            "no command before " + in.operand(),
            "for example: mosq submit --each -- gzip {} ::: *.txt");
      }
      if (hasIndices(in) && others) {
        throw Failure.usage(
            "--array indices cannot be combined with the input values of " + name(),
            "use --array %4 to run at most four tasks at once");
      }
    }

    private String name() {
      return (in.has(EACH) ? EACH : CHUNK).name();
    }

    SubmittedTasks tasks() {
      List<List<String>> values = values();
      if (!Marks.areIn(template)) {
        if (array != null && in.has(CHUNK)) {
          throw Failure.usage(
              "--chunk requires a placeholder in the command",
              "use {} for all indices of the chunk, {1} for the first or {-1} for the last");
        }
        template.addAll(array == null ? List.of("{}") : List.of());
      }
      if (in.has(CHUNK)) {
        values = chunks(values);
      }
      CommandTemplate command = new CommandTemplate(template);
      List<List<String>> commands = new ArrayList<>(values.size());
      for (List<String> each : values) {
        List<String> own = command.with(new Marks(commands.size() + 1, each));
        if (own == null) {
          throw Failure.refused(
              "a placeholder is inside inline code, where '"
                  + String.join(" ", each)
                  + "' would be parsed as code",
              "pass {} as a separate argument after the code");
        }
        commands.add(own);
      }
      return new SubmittedTasks(null, numbers(commands.size()), null, null, template, commands);
    }

    private String numbers(int tasks) {
      if (array != null && !in.has(CHUNK)) {
        return array.toString();
      }
      String bound = in.has(ARRAY) ? in.text(ARRAY).replaceFirst("^[^%]*", "") : "";
      return parse("1-" + tasks + bound).toString();
    }

    private List<List<String>> values() {
      int begin = template.size();
      if (begin < in.operands().size()) {
        List<String> behind = in.operands().subList(begin, in.operands().size());
        return ArgumentSources.combined(ArgumentSources.read(run, behind));
      }
      if (array != null) {
        return texts(array).stream().map(List::of).toList();
      }
      boolean typed = run.caller().terminal().in() && !in.has(EACH_LINE);
      if (typed || !in.has(EACH) && !in.has(EACH_LINE)) {
        throw Failure.usage(
            name() + " has no input values",
            in.has(EACH)
                ? "put the values after the command: mosq submit --each -- gzip {} ::: *.txt"
                : "provide values with --array, --each-line or --each");
      }
      String file = in.has(EACH_LINE) ? in.text(EACH_LINE) : "-";
      return new EntryList(run, file).read().stream().map(List::of).toList();
    }

    private List<List<String>> chunks(List<List<String>> values) {
      int most = Math.toIntExact(in.number(CHUNK, 1, 1_000_000));
      List<Integer> series =
          array == null
              ? List.of(values.size())
              : array.ranges().stream().map(ArraySpec.Range::size).toList();
      List<List<String>> chunks = new ArrayList<>();
      int at = 0;
      for (int size : Chunks.sizes(series, most, atOnce())) {
        chunks.add(values.subList(at, at + size).stream().flatMap(List::stream).toList());
        at += size;
      }
      return chunks;
    }

    /**
     * Estimates how many tasks can run concurrently, from the cores of open nodes and the array's
     * limit.
     */
    private int atOnce() {
      double cores = 0;
      for (JsonValue node : run.client().ask(Request.get("/nodes")).json().get("items").items()) {
        boolean takes = node.text("state").equals("up") && "open".equals(node.text("mode"));
        cores += takes ? node.number("cores") : 0;
      }
      String each = in.text(CORES);
      int room = (int) (cores / (each == null ? 1 : SubmitCommand.number(each)));
      int bound = in.has(ARRAY) ? parse(numbers(1)).atOnce() : 0;
      return bound == 0 ? room : Math.min(room, bound);
    }
  }
}
