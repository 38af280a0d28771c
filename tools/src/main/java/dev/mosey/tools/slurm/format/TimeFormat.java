package dev.mosey.tools.slurm.format;

import dev.mosey.protocol.option.Failure;
import dev.mosey.tools.caller.Caller;
import java.time.Instant;
import java.time.OffsetDateTime;
import java.time.format.DateTimeFormatter;
import java.time.temporal.ChronoUnit;
import java.time.zone.ZoneRules;
import java.util.Locale;
import java.util.Objects;
import java.util.regex.Pattern;

/** Formats timestamps in the caller's time zone, as {@code SLURM_TIME_FORMAT} specifies. */
public final class TimeFormat {
  /** The help text for the variables that shape every listing. */
  public static final String HELP =
      "SLURM_TIME_FORMAT may be 'standard', 'relative' or a strftime format. Job IDs are never"
          + " shortened, regardless of the column width and SLURM_BITSTR_LEN.";

  private static final Pattern CONVERSION = Pattern.compile("%(.?)");

  private final ZoneRules zone;
  private final String format;

  /** Reads the caller's settings, and fails with a usage error if the format is invalid. */
  public TimeFormat(Caller caller) {
    zone = caller.zone();
    String text = Objects.requireNonNullElse(caller.variable("SLURM_TIME_FORMAT"), "");
    format = text.isEmpty() ? "standard" : text;
    if (format.contains("%")) {
      strftime(format, local(Instant.EPOCH));
    } else if (!format.equals("standard") && !format.equals("relative")) {
      throw invalid(format);
    }
  }

  /** Formats a time, or returns the placeholder if the time is null. */
  public String format(Instant instant, String placeholder) {
    if (instant == null) {
      return placeholder;
    }
    OffsetDateTime time = local(instant);
    return switch (format) {
      case "standard" -> DateTimeFormatter.ISO_LOCAL_DATE_TIME.format(time);
      case "relative" -> strftime(relativeFormat(time), time).stripLeading();
      default -> strftime(format, time);
    };
  }

  /** Returns the date line above a long or repeated listing. */
  public String banner() {
    return strftime("%a %b %d %T %Y", local(Instant.now()));
  }

  private OffsetDateTime local(Instant instant) {
    return instant.truncatedTo(ChronoUnit.SECONDS).atOffset(zone.getOffset(instant));
  }

  private String relativeFormat(OffsetDateTime time) {
    long days = ChronoUnit.DAYS.between(local(Instant.now()).toLocalDate(), time.toLocalDate());
    return switch ((int) days) {
      case -1 -> "Ystday %R";
      case 0 -> "%T";
      case 1 -> "Tomorr %R";
      case 2, 3, 4, 5, 6 -> "%a %R";
      default -> Math.abs(days) > 365 ? "%e %b %Y" : "%e %b %R";
    };
  }

  private static String strftime(String pattern, OffsetDateTime time) {
    return CONVERSION.matcher(pattern).replaceAll(conversion -> convert(conversion.group(1), time));
  }

  private static String convert(String letter, OffsetDateTime time) {
    return switch (letter) {
      case "%" -> "%";
      case "c" -> strftime("%a %b %e %T %Y", time);
      case "x" -> strftime("%D", time);
      case "X" -> strftime("%T", time);
      case "p" -> time.getHour() < 12 ? "AM" : "PM";
      case "Z" -> time.getOffset().getTotalSeconds() == 0 ? "UTC" : convert("z", time);
      case "e", "k", "l" -> String.format(Locale.US, "%2t" + letter, time);
      default -> {
        if (!letter.matches("[aAbBCdDFhHIjmMrRsSTyYz]")) {
          throw invalid("%" + letter);
        }
        yield String.format(Locale.US, "%t" + letter, time);
      }
    };
  }

  private static Failure invalid(String text) {
    return Failure.usage(
        "'" + text + "' is not supported in SLURM_TIME_FORMAT",
        "use standard, relative or a format such as '%F %T'");
  }
}
