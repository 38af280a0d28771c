package dev.mosey.tools.queue;

import dev.mosey.protocol.option.Common;
import dev.mosey.protocol.option.Failure;
import dev.mosey.protocol.option.Option;
import dev.mosey.protocol.option.Parsed;
import dev.mosey.protocol.option.Parser;
import dev.mosey.protocol.text.NotText;
import dev.mosey.protocol.text.SavedText;
import dev.mosey.protocol.text.Typeset;
import dev.mosey.tools.CommandContext;
import dev.mosey.tools.FileArgument;
import dev.mosey.tools.json.JsonValue;
import dev.mosey.tools.slurm.SbatchOptions;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Function;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * A batch script. {@code #MOSEY} and {@code #SBATCH} directives before the first command set submit
 * options, which the command line overrides. A script with {@code #SBATCH} directives runs with
 * Slurm semantics.
 */
final class Script {
  private static final String MARK = "#MOSEY";
  private static final String SLURM_MARK = "#SBATCH";
  private static final Pattern OPTIONS =
      Pattern.compile("(" + MARK + "|" + SLURM_MARK + ")([\\s\\p{Z}\\p{Cf}].*)?");

  /** Options that control the submitting command rather than the job. */
  private static final List<Option> TYPED_ONLY =
      List.of(
          SubmitOptions.SCRIPT,
          SubmitOptions.WAIT,
          SubmitOptions.FOLLOW,
          SubmitOptions.DRY_RUN,
          WaitCommand.TIMEOUT);

  private final String named;
  private final CommandContext typed;
  private final byte[] content;
  private final List<Line> lines = new ArrayList<>();
  private final List<SlurmLine> slurmLines = new ArrayList<>();

  /** The merged sbatch options, or null if this is not a Slurm job. */
  private SbatchOptions slurm;

  private record Line(int number, Parsed<CommandContext> options) {}

  private record SlurmLine(int number, SbatchOptions options) {}

  private Script(String named, CommandContext typed, byte[] content) {
    this.named = named;
    this.typed = typed;
    this.content = content;
  }

  /** Returns the normalized content that the interpreter runs. */
  byte[] content() {
    return content;
  }

  /**
   * Reads a script and parses its directives.
   *
   * @param named the file name as given
   * @param typed the context of the submit command
   */
  static Script read(String named, CommandContext typed) {
    FileArgument file = new FileArgument(typed.caller(), named);
    byte[] saved = file.bytes();
    try {
      Script script = new Script(named, typed, SavedText.plain(saved));
      String text = new String(script.content, StandardCharsets.UTF_8);
      if (text.isBlank()) {
        throw Failure.refused("'" + named + "' is empty: nothing to run", null);
      }
      script.sayMixedEnds(saved);
      script.readLines(text.split("\n"));
      return script;
    } catch (NotText unclear) {
      throw file.refusal(unclear, "submit a binary without --script: mosq submit -- ./program");
    }
  }

  /** Warns about mixed line endings, where the removed carriage returns may have been intended. */
  private void sayMixedEnds(byte[] saved) {
    String bytes = new String(saved, StandardCharsets.ISO_8859_1);
    int windows = bytes.indexOf("\r\n");
    if (windows >= 0 && Pattern.compile("(?<!\r)\n").matcher(bytes).find()) {
      long line = bytes.substring(0, windows).chars().filter(c -> c == '\n').count() + 1;
      typed.note(
          named + ":" + line + ": mixed line endings; converted Windows line endings to Unix");
    }
  }

  private void readLines(String[] text) {
    boolean begun = false;
    for (int i = 0; i < text.length; i++) {
      String line = text[i];
      Matcher mark = OPTIONS.matcher(line);
      boolean marked = mark.matches();
      if (marked && begun) {
        typed.note(named + ":" + (i + 1) + ": ignoring options after the first command");
        return;
      }
      if (marked) {
        String options = line.substring(mark.end(1));
        if (mark.group(1).equals(MARK)) {
          read(i + 1, options);
        } else {
          readSlurm(i + 1, options);
        }
      } else if (!begun && OPTIONS.matcher(line.strip()).matches()) {
        String which = line.strip().startsWith(MARK) ? MARK : SLURM_MARK;
        typed.note(
            named + ":" + (i + 1) + ": ignoring options because of whitespace before " + which);
      }
      begun |= !line.isBlank() && !line.strip().startsWith("#");
    }
  }

  private void read(int number, String line) {
    List<String> words = new ArrayList<>(List.of(typed.in().command().name()));
    Parsed<CommandContext> options;
    try {
      words.addAll(words(line));
      options = Parser.parse(typed.in().tool(), words);
    } catch (Failure wrong) {
      throw at(number, wrong);
    }
    if (!options.operands().isEmpty()) {
      throw at(number, Failure.usage("'" + options.operand() + "' is not an option", null));
    }
    for (Option option : options.values().keySet()) {
      if (TYPED_ONLY.contains(option) || Common.ALL.contains(option)) {
        throw at(
            number,
            Failure.usage(
                option.name() + " cannot be used in a script", "give it on the command line"));
      }
      boolean once = !option.repeats() && !option.isFlag();
      if (once && lines.stream().anyMatch(each -> each.options().has(option))) {
        throw at(number, Failure.usage(option.name() + " was given more than once", null));
      }
    }
    lines.add(new Line(number, options));
  }

  private void readSlurm(int number, String line) {
    SbatchOptions options = new SbatchOptions();
    try {
      List<String> rest = options.read(words(line));
      if (!rest.isEmpty()) {
        throw Failure.usage("'" + rest.getFirst() + "' is not an option", null);
      }
    } catch (Failure wrong) {
      throw at(number, wrong);
    }
    slurmLines.add(new SlurmLine(number, options));
  }

  /**
   * Merges sbatch's command-line options, which take precedence, with the directives. Pass null if
   * the command is not sbatch.
   */
  Script typedAtSbatch(SbatchOptions options) {
    slurm = options;
    if (slurm == null && !slurmLines.isEmpty()) {
      slurm = new SbatchOptions();
    }
    for (SlurmLine line : slurmLines.reversed()) {
      slurm.readBefore(line.options());
    }
    if (slurm != null) {
      slurm.complete(typed.client());
      List<String> over = slurm.passedOver();
      if (!over.isEmpty()) {
        typed.note("ignoring options that have no effect in Mosey: " + String.join(" ", over));
      }
    }
    return this;
  }

  /** Returns the Slurm settings for the submit request, or null if this is not a Slurm job. */
  JsonValue slurm() {
    if (slurm == null) {
      return null;
    }
    JsonValue.Members habits = new JsonValue.Members().put("append", slurm.appends());
    habits.put("partition", slurm.partition());
    SbatchOptions.Signal signal = slurm.signal();
    if (signal != null) {
      habits.put("signal", JobControlCommands.signalNumber(signal.name()));
      habits.put("signal_seconds", signal.seconds()).put("batch", signal.batch());
    }
    return habits;
  }

  /** Translates the sbatch options to {@code mosq submit} options. */
  private Map<Option, List<String>> translated() {
    try {
      return translated(slurm);
    } catch (Failure wrong) {
      for (SlurmLine line : slurmLines) {
        try {
          Map<Option, List<String>> unused = translated(line.options());
        } catch (Failure same) {
          if (wrong.getMessage().equals(same.getMessage())) {
            throw at(line.number(), wrong);
          }
        }
      }
      throw wrong;
    }
  }

  private Map<Option, List<String>> translated(SbatchOptions options) {
    List<String> words = new ArrayList<>(List.of(typed.in().command().name()));
    words.addAll(options.submitWords(typed.caller()));
    return Parser.parse(typed.in().tool(), words).values();
  }

  /** Splits a line into words as a shell does, honouring quotes, backslashes and # comments. */
  private static List<String> words(String line) {
    List<String> words = new ArrayList<>();
    StringBuilder word = null;
    char quote = 0;
    for (int i = 0; i < line.length(); i++) {
      char c = line.charAt(i);
      boolean ends = quote == 0 && Character.isWhitespace(c);
      if (ends && word != null) {
        words.add(word.toString());
        word = null;
      }
      if (ends) {
        continue;
      }
      if (word == null && c == '#') {
        return words;
      }
      String sign = quote == 0 ? Typeset.sign(c) : null;
      if (sign != null && (word == null || Character.isSpaceChar(c))) {
        throw Failure.usage(
            "found " + sign + " at '" + line.substring(i).strip() + "'",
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
      throw Failure.usage("missing closing " + quote, null);
    }
    if (word != null) {
      words.add(word.toString());
    }
    return words;
  }

  private Failure at(int number, Failure wrong) {
    return new Failure(
        wrong.exit(), wrong.code(), named + ":" + number + ": " + wrong.getMessage(), wrong.hint());
  }

  /**
   * Merges the directives with the command line. The job's command is the script name followed by
   * the operands.
   */
  Parsed<CommandContext> options() {
    Map<Option, List<String>> all = new HashMap<>();
    if (slurm != null) {
      translated().forEach((option, values) -> all.put(option, new ArrayList<>(values)));
    }
    for (Line line : lines) {
      line.options()
          .values()
          .forEach(
              (option, values) ->
                  all.computeIfAbsent(option, o -> new ArrayList<>()).addAll(values));
    }
    typed
        .in()
        .values()
        .forEach(
            (option, values) -> {
              boolean left = option.equals(SubmitOptions.MOVE) && values.contains("auto");
              if (option.equals(SubmitOptions.ENV)) {
                all.computeIfAbsent(option, o -> new ArrayList<>())
                    .addAll(values); // overridden per variable
              } else if (!left || !all.containsKey(option)) {
                all.put(option, values);
              }
            });
    List<String> command = new ArrayList<>(List.of(name()));
    command.addAll(typed.in().operands());
    return new Parsed<>(typed.in().tool(), typed.in().command(), all, command);
  }

  private String name() {
    return named.equals("-") ? "script" : typed.caller().file(named).getFileName().toString();
  }

  /**
   * Runs an action on the merged options. If it fails, adds the line number of the directive that
   * causes the same error on its own.
   */
  <T> T blaming(CommandContext all, Function<CommandContext, T> what) {
    try {
      return what.apply(all);
    } catch (Failure wrong) {
      for (Line line : lines) {
        Parsed<CommandContext> alone =
            new Parsed<>(
                all.in().tool(), all.in().command(), line.options().values(), all.in().operands());
        try (CommandContext one = new CommandContext(alone, all.caller())) {
          T unused = what.apply(one);
        } catch (Failure same) {
          if (wrong.getMessage().equals(same.getMessage())) {
            throw at(line.number(), wrong);
          }
        }
      }
      throw wrong;
    }
  }
}
