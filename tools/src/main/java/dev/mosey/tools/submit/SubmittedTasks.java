package dev.mosey.tools.submit;

import static dev.mosey.tools.submit.SubmitOptions.*;

import dev.mosey.protocol.job.ArraySpec;
import dev.mosey.protocol.option.Failure;
import dev.mosey.protocol.option.Parsed;
import dev.mosey.protocol.text.CommandTemplate;
import dev.mosey.protocol.text.Marks;
import dev.mosey.tools.client.Request;
import dev.mosey.tools.command.CommandContext;
import dev.mosey.tools.json.JsonValue;
import dev.mosey.tools.json.NodeKey;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.IntStream;

/**
 * The tasks of a submission. Either they share one command whose placeholders the node expands, or
 * each has its own command.
 *
 * @param command the shared command, or null with per-task commands
 * @param array the array indices, or null
 * @param values each task's values for the node to substitute, or null
 * @param list the entries stored in a file, or null
 * @param template the command to display with per-task commands; otherwise null
 * @param commands the per-task commands, or null
 */
record SubmittedTasks(
    List<String> command,
    String array,
    List<List<String>> values,
    ListFile list,
    List<String> template,
    List<List<String>> commands) {

  static SubmittedTasks of(CommandContext context) {
    Parsed<CommandContext> arguments = context.arguments();
    if (arguments.has(EACH) || arguments.has(CHUNK)) {
      return new CommandExpander(context).tasks();
    }
    if (arguments.has(EACH_LINE)) {
      ListFile list = ListFile.of(context, new EntryList(context, arguments.text(EACH_LINE)));
      return sharedCommand(arguments.operands(), arrayForLines(arguments, list.size()))
          .withList(list);
    }
    if (arguments.has(ARRAY)) {
      ArraySpec array = parseArray(arguments.text(ARRAY));
      return sharedCommand(
          arguments.operands(),
          ArraySpec.indexWidth(arguments.text(ARRAY)) > 0
              ? arguments.text(ARRAY)
              : array.toString());
    }
    return sharedCommand(arguments.operands(), /* array= */ null);
  }

  private static SubmittedTasks sharedCommand(List<String> command, String array) {
    return new SubmittedTasks(
        command,
        array,
        /* values= */ null,
        /* list= */ null,
        /* template= */ null,
        /* commands= */ null);
  }

  private static SubmittedTasks perTaskCommands(
      List<String> template, List<List<String>> commands, String array) {
    return new SubmittedTasks(
        /* command= */ null, array, /* values= */ null, /* list= */ null, template, commands);
  }

  /**
   * Puts the tasks into a request. It prefers values to commands, so that the node can show them.
   */
  void addTo(JsonValue.Members body) {
    body.put("array", array).put("values", values);
    if (values != null && commands != null) {
      body.put("command", template);
    } else {
      body.put("command", command).put("template", template).put("commands", commands);
    }
  }

  /**
   * Replaces the values with commands, which older nodes and the idempotency keys of older jobs
   * need. Returns false if that is impossible or already done.
   */
  boolean downgrade(JsonValue.Members body) {
    if (commands == null || body.entries().remove("values") == null) {
      return false;
    }
    body.entries().remove("command");
    body.put("template", template).put("commands", commands);
    return true;
  }

  private SubmittedTasks withValues(List<List<String>> newValues) {
    return new SubmittedTasks(command, array, newValues, list, template, commands);
  }

  private SubmittedTasks withList(ListFile newList) {
    return new SubmittedTasks(command, array, values, newList, template, commands);
  }

  /** True if {@code --each} reads its values from standard input. */
  static boolean readsStdin(Parsed<CommandContext> arguments) {
    int sourcesStart = ArgumentSources.firstSeparatorIndex(arguments.operands());
    boolean hasOtherSource =
        arguments.has(EACH_LINE)
            || hasIndices(arguments)
            || sourcesStart < arguments.operands().size();
    return arguments.has(EACH)
        && (!hasOtherSource
            || ArgumentSources.readsStdin(
                arguments.operands().subList(sourcesStart, arguments.operands().size())));
  }

  private static boolean hasIndices(Parsed<CommandContext> arguments) {
    return arguments.has(ARRAY) && !arguments.text(ARRAY).startsWith("%");
  }

  private static ArraySpec parseArray(String text) {
    try {
      return ArraySpec.parse(text);
    } catch (IllegalArgumentException e) {
      throw Failure.usage(e.getMessage(), /* hint= */ null);
    }
  }

  /** Returns the array range for an input list, or null to number the tasks from 1. */
  private static String arrayForLines(Parsed<CommandContext> arguments, int lineCount) {
    if (!arguments.has(ARRAY)) {
      return null;
    }
    ArraySpec array =
        parseArray(
            hasIndices(arguments)
                ? arguments.text(ARRAY)
                : "1-" + lineCount + arguments.text(ARRAY));
    if (array.size() != lineCount) {
      // The node would reject this too, but its message could not name the file.
      throw Failure.usage(
          "the array has "
              + array.size()
              + " tasks, but '"
              + arguments.text(EACH_LINE)
              + "' has "
              + (lineCount == 1 ? "1 line" : lineCount + " lines"),
          "omit --array to run one task per line");
    }
    return array.toString();
  }

  static List<String> indexStrings(String range) {
    ArraySpec array = parseArray(range);
    int width = ArraySpec.indexWidth(range);
    return IntStream.range(0, array.size())
        .mapToObj(position -> ArraySpec.pad(array.indexAt(position), width))
        .toList();
  }

  /** Builds per-task commands on the client by expanding GNU parallel placeholders. */
  private static final class CommandExpander {
    private final CommandContext context;
    private final Parsed<CommandContext> arguments;
    private final List<String> template;

    /** The array whose indices are the input values, or null. */
    private final ArraySpec array;

    CommandExpander(CommandContext context) {
      this.context = context;
      this.arguments = context.arguments();
      int sourcesStart =
          arguments.has(EACH)
              ? ArgumentSources.firstSeparatorIndex(arguments.operands())
              : arguments.operands().size();
      this.template = new ArrayList<>(arguments.operands().subList(0, sourcesStart));
      boolean hasOtherSource =
          arguments.has(EACH_LINE) || sourcesStart < arguments.operands().size();
      this.array =
          hasIndices(arguments) && !hasOtherSource ? parseArray(arguments.text(ARRAY)) : null;
      if (template.isEmpty()) {
        throw Failure.usage(
            "no command before " + arguments.operand(),
            "for example: mosq submit --each -- gzip {} ::: *.txt");
      }
      if (hasIndices(arguments) && hasOtherSource) {
        throw Failure.usage(
            "--array indices cannot be combined with the input values of " + optionName(),
            "use --array %4 to run at most four tasks at once");
      }
    }

    private String optionName() {
      return (arguments.has(EACH) ? EACH : CHUNK).name();
    }

    SubmittedTasks tasks() {
      List<List<String>> values = values();
      if (!Marks.areIn(template)) {
        if (array != null && arguments.has(CHUNK)) {
          throw Failure.usage(
              "--chunk requires a placeholder in the command",
              "use {} for all indices of the chunk, {1} for the first or {-1} for the last");
        }
        template.addAll(array == null ? List.of("{}") : List.of());
      }
      if (arguments.has(CHUNK)) {
        values = chunks(values);
      }
      if (new PlaceholderFields(arguments).areInOptions()) {
        return sharedCommand(template, arrayRange(values.size())).withValues(values);
      }
      // Nodes of every version accept expanded commands.
      CommandTemplate command = new CommandTemplate(template);
      List<List<String>> commands = new ArrayList<>(values.size());
      for (List<String> taskValues : values) {
        List<String> taskCommand = command.with(new Marks(commands.size() + 1, taskValues));
        if (taskCommand == null) {
          throw Failure.refused(
              "a placeholder is inside inline code, where '"
                  + String.join(" ", taskValues)
                  + "' would be parsed as code",
              "pass {} as a separate argument after the code");
        }
        commands.add(taskCommand);
      }
      SubmittedTasks tasks = perTaskCommands(template, commands, arrayRange(commands.size()));
      return Marks.areIn(template) ? tasks.withValues(values) : tasks;
    }

    private String arrayRange(int taskCount) {
      if (array != null && !arguments.has(CHUNK)) {
        return array.toString();
      }
      String limitSuffix =
          arguments.has(ARRAY) ? arguments.text(ARRAY).replaceFirst("^[^%]*", "") : "";
      return parseArray("1-" + taskCount + limitSuffix).toString();
    }

    private List<List<String>> values() {
      int sourcesStart = template.size();
      if (sourcesStart < arguments.operands().size()) {
        List<String> sourceArguments =
            arguments.operands().subList(sourcesStart, arguments.operands().size());
        return ArgumentSources.combine(ArgumentSources.read(context, sourceArguments));
      }
      if (array != null) {
        return indexStrings(arguments.text(ARRAY)).stream().map(List::of).toList();
      }
      boolean wouldReadTerminal = context.caller().terminal().in() && !arguments.has(EACH_LINE);
      if (wouldReadTerminal || !arguments.has(EACH) && !arguments.has(EACH_LINE)) {
        throw Failure.usage(
            optionName() + " has no input values",
            arguments.has(EACH)
                ? "put the values after the command: mosq submit --each -- gzip {} ::: *.txt"
                : "provide values with --array, --each-line or --each");
      }
      String file = arguments.has(EACH_LINE) ? arguments.text(EACH_LINE) : "-";
      return new EntryList(context, file).read().stream().map(List::of).toList();
    }

    private List<List<String>> chunks(List<List<String>> values) {
      int chunkSizeMax = Math.toIntExact(arguments.number(CHUNK, 1, 1_000_000));
      List<Integer> groupSizes =
          array == null
              ? List.of(values.size())
              : array.ranges().stream().map(ArraySpec.Range::size).toList();
      List<List<String>> chunks = new ArrayList<>();
      int offset = 0;
      for (int size : Chunks.sizes(groupSizes, chunkSizeMax, estimateParallelism())) {
        chunks.add(values.subList(offset, offset + size).stream().flatMap(List::stream).toList());
        offset += size;
      }
      return chunks;
    }

    /**
     * Estimates how many tasks can run concurrently, from the cores of open nodes and the array's
     * limit.
     */
    private int estimateParallelism() {
      double cores = 0;
      for (JsonValue node :
          context.client().execute(Request.get("/nodes")).json().get("items").items()) {
        boolean acceptsJobs =
            node.text(NodeKey.STATE).equals("up") && "open".equals(node.text(NodeKey.MODE));
        cores += acceptsJobs ? node.number(NodeKey.CORES) : 0;
      }
      String coresPerTask = arguments.text(CORES);
      int capacity =
          (int) (cores / (coresPerTask == null ? 1 : SubmitCommand.parseNumber(coresPerTask)));
      int arrayLimit = arguments.has(ARRAY) ? parseArray(arrayRange(1)).atOnce() : 0;
      return arrayLimit == 0 ? capacity : Math.min(capacity, arrayLimit);
    }
  }
}
