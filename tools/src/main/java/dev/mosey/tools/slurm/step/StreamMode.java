package dev.mosey.tools.slurm.step;

import dev.mosey.protocol.job.NodeLayout;
import dev.mosey.tools.slurm.option.OptionValues;
import java.util.List;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** The value of srun's {@code --input}, {@code --output} or {@code --error}. */
record StreamMode(String text) {
  static final List<String> KEYS = List.of("input", "output", "error");

  private static final Pattern PLACEHOLDER = Pattern.compile("%(\\d{0,9})([%AaJjNnstux])|%");
  private static final int WIDTH_MAX = 10;

  /** Slurm's value of %a outside an array. */
  private static final String NO_ARRAY_INDEX = "4294967294";

  static StreamMode of(OptionValues values, String key) {
    String fallback = values.has("pty") ? "0" : "all";
    String text =
        values.text(key, key.equals("error") ? values.text("output", fallback) : fallback);
    return new StreamMode(text.equalsIgnoreCase("none") ? "/dev/null" : text);
  }

  /** Returns the only task that is connected, or null. Any other number is a file name. */
  Integer task(int tasks) {
    return text.matches("\\d{1,9}") && Integer.parseInt(text) < tasks
        ? Integer.valueOf(text)
        : null;
  }

  boolean isFile(int tasks) {
    return task(tasks) == null && !text.matches("(?i)all|-|");
  }

  /** True if the file's name depends on the task or node, so that only the host can open it. */
  boolean isOnHost() {
    return !isLiteral()
        && PLACEHOLDER.matcher(text).results().anyMatch(match -> match.group().matches(".*[Nnt]"));
  }

  /** A backslash anywhere turns off all placeholders. */
  private boolean isLiteral() {
    return text.contains("\\");
  }

  /** Replaces the placeholders that depend on the job's variables, and leaves %s, %t and %%. */
  String pattern(Map<String, String> variables) {
    if (isLiteral()) {
      return escape(text.replace("\\", ""));
    }
    return PLACEHOLDER
        .matcher(text)
        .replaceAll(match ->
            match.group(2) == null
                ? "%%"
                : Matcher.quoteReplacement(
                    replacement(match.group(2), width(match.group(1)), variables)));
  }

  /** Returns the file name for a job's first step and task. */
  String firstFile(Map<String, String> variables) {
    return PLACEHOLDER
        .matcher(pattern(variables))
        .replaceAll(match -> match.group(2).equals("%") ? "%" : pad("0", width(match.group(1))));
  }

  private static String replacement(String letter, int width, Map<String, String> variables) {
    String job = variables.getOrDefault("SLURM_JOB_ID", "");
    if (letter.matches("[Nn]") && variables.containsKey(NodeLayout.VARIABLE)) {
      return "%" + width + letter; // Each node fills in its own value.
    }
    return switch (letter) {
      case "A" -> pad(variables.getOrDefault("SLURM_ARRAY_JOB_ID", job), width);
      case "a" -> pad(variables.getOrDefault("SLURM_ARRAY_TASK_ID", NO_ARRAY_INDEX), width);
      case "J" -> pad(job, width) + ".%s";
      case "j" -> pad(job, width);
      case "N" -> escape(variables.getOrDefault("SLURMD_NODENAME", ""));
      case "n" -> pad("0", width);
      case "s", "t" -> "%" + width + letter;
      case "u" -> escape(variables.getOrDefault("USER", ""));
      case "x" -> escape(variables.getOrDefault("SLURM_JOB_NAME", ""));
      default -> "%%";
    };
  }

  private static int width(String digits) {
    return Math.min(WIDTH_MAX, Integer.parseInt("0" + digits));
  }

  private static String pad(String number, int width) {
    return "0".repeat(Math.max(0, width - number.length())) + escape(number);
  }

  private static String escape(String literal) {
    return literal.replace("%", "%%");
  }
}
