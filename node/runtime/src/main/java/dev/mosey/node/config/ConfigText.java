package dev.mosey.node.config;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigException;
import com.typesafe.config.ConfigFactory;
import com.typesafe.config.ConfigObject;
import com.typesafe.config.ConfigRenderOptions;
import com.typesafe.config.ConfigResolveOptions;
import com.typesafe.config.ConfigUtil;
import com.typesafe.config.ConfigValue;
import com.typesafe.config.parser.ConfigDocument;
import com.typesafe.config.parser.ConfigDocumentFactory;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;

/**
 * Sets keys in the text of a configuration file while preserving everything else, including
 * comments and order. A new key is appended together with its comment from {@code reference.conf}.
 */
public final class ConfigText {
  private static final String HEAD =
      """
      # Settings for this user's Mosey nodes, read whenever mosd starts (as with 'mosixd start').
      # setpe and mosconf edit this file and preserve manual changes; mos_checkconf validates it.
      # Flags and MOSD_... variables override these settings. To use a different file, pass
      # --config or set MOSD_CONFIG.
      """;

  /** Matches values that need no quotes. */
  private static final Pattern PLAIN =
      Pattern.compile("(?!(?:null|true|false)$)[A-Za-z][A-Za-z0-9_-]*|0|[1-9][0-9]{0,8}");

  private static final int LINE_MOST = 90;

  private ConfigText() {}

  /**
   * Returns the text with the given keys set.
   *
   * @param text the file's content, or empty if the file does not exist yet
   * @param values a string or a list of strings for each key, such as {@code mosd.seed}
   * @throws ConfigException if the text is malformed
   * @throws IllegalArgumentException with a user-facing message if another entry in the file
   *     overrides one of the keys
   */
  public static String with(String text, Map<String, Object> values) {
    String changed = text.isBlank() ? HEAD : text;
    Config reference = ConfigFactory.defaultReference();
    for (Map.Entry<String, Object> each : values.entrySet()) {
      String key = each.getKey();
      String value = written(each.getValue());
      String formerName = SettingsLoader.formerName(key);
      if (formerName != null) {
        changed = without(changed, formerName);
      }
      String inPlace = inPlace(changed, key, value);
      if (inPlace == null || !says(inPlace, key, each.getValue())) {
        inPlace = appended(without(changed, key), key, value, reference);
      }
      if (!says(inPlace, key, each.getValue())) {
        throw new IllegalArgumentException(
            "cannot set " + key + ": another entry in the file overrides it");
      }
      changed = inPlace;
    }
    return changed;
  }

  /** Returns the text with the key's value replaced, or null if the key is absent. */
  private static String inPlace(String text, String key, String value) {
    ConfigDocument document = ConfigDocumentFactory.parseString(text);
    return document.hasPath(key) ? document.withValueText(key, value).render() : null;
  }

  private static String without(String text, String key) {
    ConfigDocument document = ConfigDocumentFactory.parseString(text);
    return document.hasPath(key) ? document.withoutPath(key).render() : text;
  }

  private static String appended(String text, String key, String value, Config reference) {
    String end = text.isEmpty() || text.endsWith("\n") ? text : text + "\n";
    StringBuilder longer = new StringBuilder(end).append('\n');
    if (isSetting(reference, key)) {
      ConfigValue standard = reference.getValue(key);
      for (String comment : standard.origin().comments()) {
        longer.append('#').append(comment).append('\n');
      }
      longer.append("# Default: ").append(standard.render(ConfigRenderOptions.concise()));
      longer.append('\n');
    }
    longer.append(key).append(" = ").append(value).append('\n');
    try {
      ConfigDocumentFactory.parseString(longer.toString());
      return longer.toString();
    } catch (ConfigException closedByABrace) {
      // The whole file is enclosed in braces. Insert the key inside them, where no comment can be
      // added.
      return ConfigDocumentFactory.parseString(text).withValueText(key, value).render();
    }
  }

  private static boolean isSetting(Config reference, String key) {
    return reference.hasPath(key)
        && !(reference.getValue(key) instanceof ConfigObject section && !section.isEmpty());
  }

  private static boolean says(String text, String key, Object wanted) {
    ConfigResolveOptions partly = ConfigResolveOptions.defaults().setAllowUnresolved(true);
    Config config = ConfigFactory.parseString(text).resolve(partly);
    return config.hasPathOrNull(key)
        && !config.getIsNull(key)
        && String.valueOf(config.getValue(key).unwrapped()).equals(String.valueOf(wanted));
  }

  private static String written(Object value) {
    if (!(value instanceof List<?> list)) {
      return one(value);
    }
    List<String> texts = list.stream().map(ConfigText::one).toList();
    String line = "[" + String.join(", ", texts) + "]";
    return line.length() <= LINE_MOST ? line : "[\n  " + String.join(",\n  ", texts) + "\n]";
  }

  private static String one(Object value) {
    String text = String.valueOf(value);
    return PLAIN.matcher(text).matches() ? text : ConfigUtil.quoteString(text);
  }
}
