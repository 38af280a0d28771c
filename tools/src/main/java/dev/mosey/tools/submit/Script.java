package dev.mosey.tools.submit;

import dev.mosey.protocol.job.NodeRequest;
import dev.mosey.protocol.option.Common;
import dev.mosey.protocol.option.Failure;
import dev.mosey.protocol.option.Option;
import dev.mosey.protocol.option.Parsed;
import dev.mosey.protocol.option.Parser;
import dev.mosey.protocol.text.NotText;
import dev.mosey.protocol.text.SavedText;
import dev.mosey.protocol.text.Typeset;
import dev.mosey.tools.caller.FileArgument;
import dev.mosey.tools.command.CommandContext;
import dev.mosey.tools.follow.WaitCommand;
import dev.mosey.tools.json.JsonValue;
import dev.mosey.tools.slurm.option.BatchRequest;
import dev.mosey.tools.slurm.option.JobVariables;
import dev.mosey.tools.slurm.option.NodeSpread;
import dev.mosey.tools.slurm.option.SbatchOptions;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Function;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * A batch script. {@code #MOSEY} and {@code #SBATCH} directives before the first command set submit
 * options, which the command line overrides. A script with {@code #SBATCH} directives runs with
 * Slurm semantics.
 */
final class Script {
  private static final String MOSEY_PREFIX = "#MOSEY";
  private static final String SBATCH_PREFIX = "#SBATCH";
  private static final Pattern DIRECTIVE =
      Pattern.compile(
          "(#MOSEY(?!-)|#SBATCH|#SLURM(?=\\s+--?\\w))((?:[\\s\\p{Z}\\p{Cf}]|--?\\w).*)?");

  /** The list fields to which both kinds of directive add, with the options that replace them. */
  private static final Map<String, Option> LIST_FIELDS =
      Map.of(
          "on",
          SubmitOptions.ON,
          "not",
          SubmitOptions.NOT,
          "where",
          SubmitOptions.WHERE,
          "where_any",
          SubmitOptions.WHERE,
          "after",
          SubmitOptions.AFTER,
          "after_any",
          SubmitOptions.AFTER_ANY,
          "after_not_ok",
          SubmitOptions.AFTER_NOT_OK,
          "after_start",
          SubmitOptions.AFTER_START);

  /** Options that control the submitting command rather than the job. */
  private static final List<Option> COMMAND_LINE_ONLY =
      List.of(
          SubmitOptions.SCRIPT,
          SubmitOptions.WAIT,
          SubmitOptions.FOLLOW,
          SubmitOptions.DRY_RUN,
          WaitCommand.TIMEOUT);

  private final String fileName;
  private final CommandContext context;
  private final byte[] content;
  private final List<Directive> directives = new ArrayList<>();
  private final SbatchHeader sbatchHeader = new SbatchHeader(this::withLocation);

  /** The translated sbatch options, or null if this is not a Slurm job. */
  private BatchRequest slurmRequest;

  private record Directive(int lineNumber, Parsed<CommandContext> options) {}

  private Script(String fileName, CommandContext context, byte[] content) {
    this.fileName = fileName;
    this.context = context;
    this.content = content;
  }

  /** Returns the normalized content that the interpreter runs. */
  byte[] content() {
    return content;
  }

  /**
   * Reads a script and parses its directives.
   *
   * @param fileName the file name as given
   * @param context the context of the submit command
   */
  static Script read(String fileName, CommandContext context) {
    FileArgument file = new FileArgument(context.caller(), fileName);
    byte[] rawContent = file.readBytes(FileArgument.TEXT_BYTES_MAX);
    try {
      Script script = new Script(fileName, context, SavedText.plain(rawContent));
      String text = new String(script.content, StandardCharsets.UTF_8);
      if (text.isBlank()) {
        throw Failure.refused("'" + fileName + "' is empty: nothing to run", /* hint= */ null);
      }
      script.warnOfMixedLineEndings(rawContent);
      new ScriptWarnings(fileName, text, (message, _) -> context.printNote(message))
          .checkInterpreter();
      script.parseDirectives(text.split("\n"));
      return script;
    } catch (NotText e) {
      throw file.notTextFailure(e, "submit a binary without --script: mosq submit -- ./program");
    }
  }

  /** Warns about mixed line endings, where the removed carriage returns may have been intended. */
  private void warnOfMixedLineEndings(byte[] rawContent) {
    String bytes = new String(rawContent, StandardCharsets.ISO_8859_1);
    int firstCrlf = bytes.indexOf("\r\n");
    if (firstCrlf >= 0 && Pattern.compile("(?<!\r)\n").matcher(bytes).find()) {
      long line = bytes.substring(0, firstCrlf).chars().filter(c -> c == '\n').count() + 1;
      context.printNote(
          fileName + ":" + line + ": mixed line endings; converted Windows line endings to Unix");
    }
  }

  private void parseDirectives(String[] lines) {
    boolean sawCommand = false;
    for (int i = 0; i < lines.length; i++) {
      String line = lines[i];
      Matcher matcher = DIRECTIVE.matcher(line);
      boolean isDirective = matcher.matches();
      if (isDirective && sawCommand) {
        context.printNote(fileName + ":" + (i + 1) + ": ignoring options after the first command");
        return;
      }
      if (isDirective) {
        String options = line.substring(matcher.end(1));
        if (matcher.group(1).equals(MOSEY_PREFIX)) {
          parseMoseyDirective(i + 1, options);
        } else {
          parseSbatchDirective(i + 1, options);
        }
      } else if (!sawCommand && DIRECTIVE.matcher(line.strip()).matches()) {
        String prefix = line.strip().startsWith(MOSEY_PREFIX) ? MOSEY_PREFIX : SBATCH_PREFIX;
        context.printNote(
            fileName + ":" + (i + 1) + ": ignoring options because of whitespace before " + prefix);
      } else if (!sawCommand) {
        sbatchHeader.addComment(i + 1, line);
      }
      sawCommand |= !line.isBlank() && !line.strip().startsWith("#");
    }
  }

  private void parseMoseyDirective(int lineNumber, String line) {
    List<String> arguments = new ArrayList<>(List.of(context.arguments().command().name()));
    Parsed<CommandContext> options;
    try {
      arguments.addAll(splitWords(line, /* isSlurm= */ false));
      options = Parser.parse(context.arguments().tool(), arguments);
    } catch (Failure failure) {
      throw withLocation(lineNumber, failure);
    }
    if (!options.operands().isEmpty()) {
      throw withLocation(
          lineNumber,
          Failure.usage("'" + options.operand() + "' is not an option", /* hint= */ null));
    }
    for (Option option : options.values().keySet()) {
      if (COMMAND_LINE_ONLY.contains(option) || Common.ALL.contains(option)) {
        throw withLocation(
            lineNumber,
            Failure.usage(
                option.name() + " cannot be used in a script", "give it on the command line"));
      }
      boolean isSingleValued = !option.repeats() && !option.isFlag();
      if (isSingleValued
          && directives.stream().anyMatch(directive -> directive.options().has(option))) {
        throw withLocation(
            lineNumber,
            Failure.usage(option.name() + " was given more than once", /* hint= */ null));
      }
    }
    directives.add(new Directive(lineNumber, options));
  }

  private void parseSbatchDirective(int lineNumber, String line) {
    try {
      sbatchHeader.addDirective(lineNumber, splitWords(line, /* isSlurm= */ true));
    } catch (Failure failure) {
      throw withLocation(lineNumber, failure);
    }
  }

  /**
   * Merges sbatch's command-line options, which take precedence, with the directives. Pass null if
   * the command is not sbatch.
   */
  Script withSbatchOptions(SbatchOptions options) {
    if (options == null && sbatchHeader.isEmpty()) {
      return this;
    }
    slurmRequest =
        sbatchHeader.translate(
            options != null
                ? options
                : new SbatchOptions(SbatchOptions.TABLE.parse(List.of()), /* defaultName= */ null),
            context);
    if (!fileName.equals("-")) {
      slurmRequest.setScript(context.caller().resolveFile(fileName));
    }
    return this;
  }

  /**
   * Completes the request of a Slurm job. Mosey's own options, already in the body, take
   * precedence.
   */
  void addSlurmFields(JsonValue.Members body) {
    if (slurmRequest == null) {
      return;
    }
    if (context.arguments().has(SubmitOptions.MEMORY)
        || directives.stream().anyMatch(line -> line.options().has(SubmitOptions.MEMORY))) {
      slurmRequest
          .fields()
          .get("slurm")
          .members()
          .keySet()
          .removeIf(name -> name.startsWith("mem_per_"));
    }
    boolean replacesNeeds = context.arguments().has(SubmitOptions.NEED);
    slurmRequest
        .fields()
        .entries()
        .forEach((name, value) -> {
          if (LIST_FIELDS.containsKey(name)) {
            if (!context.arguments().has(LIST_FIELDS.get(name))) {
              body.put(
                  name,
                  Stream.concat(value.items().stream(), body.get(name).items().stream()).toList());
            }
          } else if (name.equals("resources")) {
            Map<String, JsonValue> amounts = new LinkedHashMap<>(value.members());
            amounts.keySet().removeIf(resource -> replacesNeeds && !resource.equals("cores"));
            amounts.putAll(body.get(name).members());
            body.put(name, amounts);
          } else if (name.equals("options")) {
            body.put(name, mergeNodeOptions(value, body.get(name)));
          } else if (!name.equals("gpu_type") || !replacesNeeds) {
            body.entries().putIfAbsent(name, value);
          }
        });
    removeEnclosingJob(body.get("env").members());
  }

  /** Keeps a job that is submitted by another job from inheriting that job's description. */
  private void removeEnclosingJob(Map<String, JsonValue> environment) {
    Map<String, String> inherited = context.caller().environment();
    Set<String> stale = new TreeSet<>(inherited.keySet());
    stale.removeAll(JobVariables.withoutEnclosingJob(inherited).keySet());
    options()
        .all(SubmitOptions.ENV)
        .forEach(assignment -> stale.remove(assignment.split("=", 2)[0]));
    environment.keySet().removeAll(stale);
  }

  private Map<Option, List<String>> translateSbatchOptions() {
    List<String> arguments = new ArrayList<>(List.of(context.arguments().command().name()));
    arguments.addAll(slurmRequest.arguments());
    return Parser.parse(context.arguments().tool(), arguments).values();
  }

  /**
   * Splits a line into words as a shell does, honouring quotes, backslashes and # comments. For
   * Slurm, a comment can also start within a word.
   */
  private static List<String> splitWords(String line, boolean isSlurm) {
    List<String> words = new ArrayList<>();
    StringBuilder word = null;
    char quote = 0;
    for (int i = 0; i < line.length(); i++) {
      char c = line.charAt(i);
      boolean endsWord = quote == 0 && Character.isWhitespace(c);
      if (endsWord && word != null) {
        words.add(word.toString());
        word = null;
      }
      if (endsWord) {
        continue;
      }
      if (c == '#' && quote == 0 && (word == null || isSlurm)) {
        break;
      }
      String typographicName = quote == 0 ? Typeset.sign(c) : null;
      if (typographicName != null && (word == null || Character.isSpaceChar(c))) {
        throw Failure.usage(
            "found " + typographicName + " at '" + line.substring(i).strip() + "'",
            "retype it in ASCII, or put it in straight quotes if it is intended");
      }
      word = word == null ? new StringBuilder() : word;
      if (c == '\\' && quote != '\'' && i + 1 < line.length()) {
        word.append(line.charAt(++i));
      } else if (quote == 0 && (c == '\'' || c == '"')) {
        quote = c;
      } else if (c == quote) {
        quote = 0;
      } else {
        word.append(c);
      }
    }
    if (quote != 0) {
      throw Failure.usage("missing closing " + quote, /* hint= */ null);
    }
    if (word != null) {
      words.add(word.toString());
    }
    return words;
  }

  private Failure withLocation(int lineNumber, Failure failure) {
    return new Failure(
        failure.exit(),
        failure.code(),
        fileName + ":" + lineNumber + ": " + failure.getMessage(),
        failure.hint());
  }

  /**
   * Merges the directives with the command line. The job's command is the script name followed by
   * the operands.
   */
  Parsed<CommandContext> options() {
    Map<Option, List<String>> merged = new HashMap<>();
    if (slurmRequest != null) {
      translateSbatchOptions()
          .forEach((option, values) -> merged.put(option, new ArrayList<>(values)));
    }
    for (Directive directive : directives) {
      directive
          .options()
          .values()
          .forEach((option, values) ->
              merged.computeIfAbsent(option, key -> new ArrayList<>()).addAll(values));
    }
    context
        .arguments()
        .values()
        .forEach((option, values) -> {
          boolean defersToScript = option.equals(SubmitOptions.MOVE) && values.contains("auto");
          if (option.equals(SubmitOptions.ENV)) {
            merged
                .computeIfAbsent(option, key -> new ArrayList<>())
                .addAll(values); // overridden per variable
          } else if (!defersToScript || !merged.containsKey(option)) {
            merged.put(option, values);
          }
        });
    List<String> command = new ArrayList<>(List.of(name()));
    command.addAll(context.arguments().operands());
    return new Parsed<>(context.arguments().tool(), context.arguments().command(), merged, command);
  }

  private String name() {
    return fileName.equals("-")
        ? "script"
        : context.caller().resolveFile(fileName).getFileName().toString();
  }

  /**
   * Runs an action on the merged options. If it fails, adds the line number of the directive that
   * causes the same error on its own.
   */
  <T> T withErrorLocation(CommandContext mergedContext, Function<CommandContext, T> action) {
    try {
      return action.apply(mergedContext);
    } catch (Failure failure) {
      for (Directive directive : directives) {
        Parsed<CommandContext> directiveArguments =
            new Parsed<>(
                mergedContext.arguments().tool(),
                mergedContext.arguments().command(),
                directive.options().values(),
                mergedContext.arguments().operands());
        try (CommandContext directiveContext =
            new CommandContext(directiveArguments, mergedContext.caller())) {
          var _ = action.apply(directiveContext);
        } catch (Failure directiveFailure) {
          if (failure.getMessage().equals(directiveFailure.getMessage())) {
            throw withLocation(directive.lineNumber(), failure);
          }
        }
      }
      throw failure;
    }
  }

  /** The resource options of mosq would change the meaning of a multi-node header. */
  private Map<String, JsonValue> mergeNodeOptions(JsonValue header, JsonValue own) {
    if (header.text(NodeRequest.NODES).equals(NodeSpread.ONE_NODE)) {
      Map<String, JsonValue> options = new LinkedHashMap<>(header.members());
      options.putAll(own.members());
      return options;
    }
    boolean isResized =
        Stream.of(
                SubmitOptions.NODES, SubmitOptions.CORES, SubmitOptions.MEMORY, SubmitOptions.NEED)
            .anyMatch(option ->
                context.arguments().has(option)
                    || directives.stream().anyMatch(line -> line.options().has(option)));
    if (isResized
        && (own.has(NodeRequest.NODES) || !header.text(NodeRequest.NODES).startsWith("1-"))) {
      throw Failure.usage(
          "cannot combine --nodes, --cores, --memory or --need with the nodes and tasks of #SBATCH"
              + " lines",
          "override those lines with the options of sbatch");
    }
    Map<String, JsonValue> options = new LinkedHashMap<>(isResized ? Map.of() : header.members());
    options.putAll(own.members());
    return options;
  }
}
