package dev.mosey.tools.slurm.option;

import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * A request for a generic resource, such as {@code gpu:a100:2}.
 *
 * @param type the GPU type, or null for any
 */
public record Gres(String name, String type, long count) {
  static final String GPU = "gpu";

  private static final Pattern SYNTAX =
      Pattern.compile(
          "(?:gres[:/])?([a-z][\\w.-]*)(?::([\\w.+-]+))??(?:[:=](\\d{1,9})(?:([kmg])b?)?)?");

  /** Parses the comma-separated value of {@code --gres}, omitting requests for zero. */
  public static List<Gres> parse(String option, String text) {
    return parse(option, text, "", "NAME[:TYPE][:N], e.g. gpu:2");
  }

  /** Parses a value of the form {@code [TYPE:]N}. */
  static List<Gres> parseGpus(String option, String text) {
    return parse(option, text, GPU + ":", "[TYPE:]N, e.g. a100:2");
  }

  private static List<Gres> parse(String option, String text, String prefix, String form) {
    List<Gres> requests = new ArrayList<>();
    for (String item : text.toLowerCase(Locale.ROOT).split(",")) {
      if (item.isEmpty() || item.equals("none")) {
        continue;
      }
      Matcher fields = SYNTAX.matcher(prefix + item);
      // A malformed count must not pass as a type.
      if (!fields.matches()
          || (fields.group(3) == null && (prefix + item).matches(".*:[\\d.+-]+"))) {
        throw SlurmValues.invalid(option, text, "expected " + form);
      }
      long count = fields.group(3) == null ? 1 : Long.parseLong(fields.group(3));
      int shift = fields.group(4) == null ? 0 : 10 * ("kmg".indexOf(fields.group(4)) + 1);
      if (count > 0) {
        requests.add(new Gres(fields.group(1), fields.group(2), count << shift));
      }
    }
    return requests;
  }
}
