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
  private static final Pattern UTC_TIMESTAMP =
      Pattern.compile("\\b\\d{4}-\\d\\d-\\d\\dT\\d\\d:\\d\\d:\\d\\d(\\.\\d+)?Z");
  private static final DateTimeFormatter LOCAL_FORMAT =
      DateTimeFormatter.ofPattern("uuuu-MM-dd'T'HH:mm:ss");

  private Timestamps() {}

  /**
   * Replaces every UTC timestamp in the text with local time.
   *
   * @param text the text, or null
   */
  public static String localize(String text, ZoneRules zone) {
    return text == null
        ? null
        : UTC_TIMESTAMP.matcher(text).replaceAll(match -> localize(match, zone));
  }

  private static String localize(MatchResult match, ZoneRules zone) {
    try {
      Instant time = Instant.parse(match.group());
      return LOCAL_FORMAT.format(
          LocalDateTime.ofEpochSecond(time.getEpochSecond(), 0, zone.getOffset(time)));
    } catch (DateTimeException e) {
      return match.group();
    }
  }
}
