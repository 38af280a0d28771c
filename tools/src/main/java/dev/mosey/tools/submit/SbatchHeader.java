package dev.mosey.tools.submit;

import dev.mosey.protocol.option.Failure;
import dev.mosey.tools.caller.Caller;
import dev.mosey.tools.command.CommandContext;
import dev.mosey.tools.slurm.option.BatchRequest;
import dev.mosey.tools.slurm.option.OptionValues;
import dev.mosey.tools.slurm.option.SbatchOptions;
import java.io.OutputStream;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.BiFunction;
import java.util.regex.Pattern;

/** Collects the {@code #SBATCH} directives of a {@link Script}, and translates them. */
final class SbatchHeader {
  private static final Pattern FOREIGN_DIRECTIVE = Pattern.compile("#(PBS|BSUB)\\s+-.*");

  /** The PBS and LSF options for resources, arrays, dependencies and variables. */
  private static final Pattern FOREIGN_REQUEST =
      Pattern.compile("#PBS.*\\s-[JWltv].*|#BSUB.*(\\s-[MWnwx]|\\[).*");

  private final BiFunction<Integer, Failure, Failure> locator;
  private final Map<Integer, List<String>> wordsByLine = new LinkedHashMap<>();
  private final Map<Integer, String> foreignLines = new LinkedHashMap<>();

  /** The locator adds the file name and a line number to a failure. */
  SbatchHeader(BiFunction<Integer, Failure, Failure> locator) {
    this.locator = locator;
  }

  boolean isEmpty() {
    return wordsByLine.isEmpty();
  }

  void addDirective(int lineNumber, List<String> words) {
    OptionValues values = SbatchOptions.TABLE.parse(words);
    if (!values.operands().isEmpty()) {
      String word = values.operands().getFirst();
      throw word.matches("(?i)hetjob|packjob|:")
          ? SbatchOptions.heterogeneousJobFailure()
          : Failure.usage("'" + word + "' is not an option", /* hint= */ null);
    }
    for (String key : List.of("wrap", "help", "version")) {
      if (values.has(key)) {
        throw Failure.usage(
            "--" + key + " cannot be used in a script", "give it on the command line");
      }
    }
    // A trailing "--" would turn the following lines into operands.
    boolean endsOptions = !words.isEmpty() && words.getLast().equals("--");
    wordsByLine.put(lineNumber, endsOptions ? words.subList(0, words.size() - 1) : words);
  }

  /** Remembers the line if it is a directive for another scheduler, which Slurm would obey. */
  void addComment(int lineNumber, String line) {
    if (FOREIGN_DIRECTIVE.matcher(line).matches()) {
      foreignLines.put(lineNumber, line);
    }
  }

  /** Adds the directives to the options, and translates the result. */
  BatchRequest translate(SbatchOptions options, CommandContext context) {
    OptionValues directives =
        SbatchOptions.TABLE.parse(wordsByLine.values().stream().flatMap(List::stream).toList());
    context.printNoteIfAny(
        directives.without(options.values().keys().toArray(String[]::new)).notice());
    options.addDirectives(directives);
    if (!foreignLines.isEmpty() && !options.values().has("ignore-pbs")) {
      reportForeignLines(context);
    }
    try {
      return new BatchRequest(options.values(), context);
    } catch (Failure failure) {
      throw failure.exit() == Failure.USAGE ? locate(failure, context) : failure;
    }
  }

  /** A script that also has #SBATCH lines is assumed to repeat its requests there. */
  private void reportForeignLines(CommandContext context) {
    foreignLines.forEach((lineNumber, line) -> {
      if (isEmpty() && FOREIGN_REQUEST.matcher(line).matches()) {
        throw locator.apply(
            lineNumber,
            Failure.usage(
                "#PBS and #BSUB options are not supported",
                "rewrite them as #SBATCH lines, or add --ignore-pbs"));
      }
    });
    context.printNote("ignoring the script's #PBS and #BSUB lines");
  }

  /** Adds the line number of the directive that causes the same error on its own. */
  private Failure locate(Failure failure, CommandContext context) {
    Caller caller = context.caller();
    PrintStream discarded =
        new PrintStream(
            OutputStream.nullOutputStream(), /* autoFlush= */ false, StandardCharsets.UTF_8);
    Caller quietCaller =
        new Caller(
            caller.environment(),
            caller.directory(),
            caller.in(),
            discarded,
            discarded,
            caller.terminal(),
            caller.signals());
    try (CommandContext quietContext = new CommandContext(context.arguments(), quietCaller)) {
      if (failsAlike(List.of(), failure, quietContext)) {
        return failure;
      }
      for (Map.Entry<Integer, List<String>> line : wordsByLine.entrySet()) {
        if (failsAlike(line.getValue(), failure, quietContext)) {
          return locator.apply(line.getKey(), failure);
        }
      }
    }
    return failure;
  }

  private static boolean failsAlike(List<String> words, Failure failure, CommandContext context) {
    try {
      var _ = new BatchRequest(SbatchOptions.TABLE.parse(words), context);
      return false;
    } catch (Failure other) {
      return other.getMessage().equals(failure.getMessage());
    }
  }
}
