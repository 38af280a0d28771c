package dev.mosey.tools.output;

import java.time.DateTimeException;
import java.time.Instant;
import java.time.LocalDateTime;
import java.time.format.DateTimeFormatter;
import java.time.zone.ZoneRules;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;

/**
 * Formats timestamps in the caller's time zone, in a form that {@code --begin} and {@code --since}
 * accept. Machine-readable output stays in UTC.
 */
public final class Timestamps {
  private static final Pattern UTC =
      Pattern.compile("\\b\\d{4}-\\d\\d-\\d\\dT\\d\\d:\\d\\d:\\d\\d(\\.\\d+)?Z");
  private static final DateTimeFormatter TO_THE_SECOND =
      DateTimeFormatter.ofPattern("uuuu-MM-dd'T'HH:mm:ss");

  private Timestamps() {}

  /**
   * Replaces every UTC timestamp in the text with local time.
   *
   * @param said the text, or null
   */
  public static String local(String said, ZoneRules zone) {
    return said == null ? null : UTC.matcher(said).replaceAll(found -> local(found, zone));
  }

  private static String local(MatchResult found, ZoneRules zone) {
    try {
      Instant time = Instant.parse(found.group());
      return TO_THE_SECOND.format(
          LocalDateTime.ofEpochSecond(time.getEpochSecond(), 0, zone.getOffset(time)));
    } catch (DateTimeException noTime) {
      return found.group();
    }
  }
}
