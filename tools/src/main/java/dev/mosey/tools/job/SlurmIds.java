package dev.mosey.tools.job;

import java.util.ArrayList;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** Parses job ids in Slurm's notation, which Mosey's own tools accept too. */
public final class SlurmIds {
  /**
   * Matches a job id with an optional array suffix such as {@code _3} or {@code _[1,4-9%2]}. A step
   * suffix is ignored.
   */
  private static final Pattern SLURM_ID =
      Pattern.compile("([^_\\[\\]]+?)(?:_\\[?([\\d,:-]+)(?:%\\d+)?]?)?(?:\\.(?:batch|extern))?");

  private SlurmIds() {}

  /** Converts Slurm-style ids to the API's form, such as {@code 17384729102.4-9}. */
  public static List<String> toApiIds(List<String> arguments) {
    List<String> ids = new ArrayList<>();
    for (String argument : arguments) {
      // Split at commas between ids, but not at those inside brackets.
      for (String slurmId : argument.split(",(?![^\\[]*])")) {
        Matcher matcher = SLURM_ID.matcher(slurmId.strip());
        if (!matcher.matches() || matcher.group(2) == null) {
          ids.add(matcher.matches() ? matcher.group(1) : slurmId);
        } else {
          Stream.of(matcher.group(2).split(","))
              .forEach(range -> ids.add(matcher.group(1) + "." + range));
        }
      }
    }
    ids.removeIf(String::isEmpty);
    return ids;
  }
}
