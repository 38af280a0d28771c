package dev.mosey.node.config;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigFactory;
import com.typesafe.config.ConfigValueFactory;
import java.util.function.BiFunction;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * The inclusive bounds of a numeric setting, which {@link ConfigSection} enforces. They are
 * declared in the comment above the setting's default, by a line that starts with {@code Range: MIN
 * to MAX} or {@code Range: MIN or more}. A bound is written like a value, without spaces. Free text
 * may follow after a period, comma or semicolon.
 *
 * @param maxText null if the range has no upper bound
 */
record SettingRange(String minText, String maxText) {
  private static final String PREFIX = " Range: ";
  private static final Pattern LINE =
      Pattern.compile(PREFIX + "(\\S+) (?:to (\\S+)|or more)[.,;](?: |$)");
  private static final String BOUND_KEY = "bound";

  /**
   * Returns the declared range of a setting such as {@code mosd.port}.
   *
   * @throws IllegalStateException if the setting declares no range, which is a bug
   */
  static SettingRange of(String key) {
    // In defaultReference(), a system property replaces a value together with its comment. Both
    // methods share one cached parse.
    Config declarations = ConfigFactory.defaultReferenceUnresolved();
    for (String line : declarations.getValue(key).origin().comments()) {
      if (line.startsWith(PREFIX)) {
        Matcher matcher = LINE.matcher(line);
        if (matcher.lookingAt()) {
          return new SettingRange(matcher.group(1), matcher.group(2));
        }
      }
    }
    throw new IllegalStateException(
        "the declaration of " + key + " lacks a line '# Range: MIN to MAX.'");
  }

  /** Returns the lower bound, parsed by a getter such as {@code Config::getDuration}. */
  <T> T min(BiFunction<Config, String, T> getter) {
    return parse(minText, getter);
  }

  /** Returns the upper bound, or {@code typeMax} if the range has none. */
  <T> T max(BiFunction<Config, String, T> getter, T typeMax) {
    return maxText == null ? typeMax : parse(maxText, getter);
  }

  private static <T> T parse(String text, BiFunction<Config, String, T> getter) {
    return getter.apply(ConfigValueFactory.fromAnyRef(text).atKey(BOUND_KEY), BOUND_KEY);
  }
}
