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
  private static final String HEADER =
      """
      # Settings for this user's Mosey nodes, read whenever mosd starts (as with 'mosixd start').
      # setpe and mosconf edit this file and preserve manual changes; mos_checkconf validates it.
      # Flags and MOSD_... variables override these settings. To use a different file, pass
      # --config or set MOSD_CONFIG.
      """;

  /** Matches values that need no quotes. */
  private static final Pattern UNQUOTED_VALUE =
      Pattern.compile("(?!(?:null|true|false)$)[A-Za-z][A-Za-z0-9_-]*|0|[1-9][0-9]{0,8}");

  private static final int LINE_LENGTH_MAX = 90;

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
  public static String withValues(String text, Map<String, Object> values) {
    String result = text.isBlank() ? HEADER : text;
    Config reference = ConfigFactory.defaultReference();
    for (Map.Entry<String, Object> entry : values.entrySet()) {
      String key = entry.getKey();
      String value = renderValue(entry.getValue());
      String formerName = SettingsLoader.formerName(key);
      if (formerName != null) {
        result = removeKey(result, formerName);
      }
      String editedText = replaceInPlace(result, key, value);
      if (editedText == null || !hasValue(editedText, key, entry.getValue())) {
        editedText = appendKey(removeKey(result, key), key, value, reference);
      }
      if (!hasValue(editedText, key, entry.getValue())) {
        throw new IllegalArgumentException(
            "cannot set " + key + ": another entry in the file overrides it");
      }
      result = editedText;
    }
    return result;
  }

  /** Returns the text with the key's value replaced, or null if the key is absent. */
  private static String replaceInPlace(String text, String key, String value) {
    ConfigDocument document = ConfigDocumentFactory.parseString(text);
    return document.hasPath(key) ? document.withValueText(key, value).render() : null;
  }

  private static String removeKey(String text, String key) {
    ConfigDocument document = ConfigDocumentFactory.parseString(text);
    return document.hasPath(key) ? document.withoutPath(key).render() : text;
  }

  private static String appendKey(String text, String key, String value, Config reference) {
    String textWithNewline = text.isEmpty() || text.endsWith("\n") ? text : text + "\n";
    StringBuilder builder = new StringBuilder(textWithNewline).append('\n');
    if (isSetting(reference, key)) {
      ConfigValue defaultValue = reference.getValue(key);
      for (String comment : defaultValue.origin().comments()) {
        builder.append('#').append(comment).append('\n');
      }
      builder.append("# Default: ").append(defaultValue.render(ConfigRenderOptions.concise()));
      builder.append('\n');
    }
    builder.append(key).append(" = ").append(value).append('\n');
    try {
      ConfigDocumentFactory.parseString(builder.toString());
      return builder.toString();
    } catch (ConfigException e) {
      // The whole file is enclosed in braces. Insert the key inside them, where no comment can be
      // added.
      return ConfigDocumentFactory.parseString(text).withValueText(key, value).render();
    }
  }

  private static boolean isSetting(Config reference, String key) {
    return reference.hasPath(key)
        && !(reference.getValue(key) instanceof ConfigObject section && !section.isEmpty());
  }

  private static boolean hasValue(String text, String key, Object expectedValue) {
    ConfigResolveOptions options = ConfigResolveOptions.defaults().setAllowUnresolved(true);
    Config config = ConfigFactory.parseString(text).resolve(options);
    return config.hasPathOrNull(key)
        && !config.getIsNull(key)
        && String.valueOf(config.getValue(key).unwrapped()).equals(String.valueOf(expectedValue));
  }

  private static String renderValue(Object value) {
    if (!(value instanceof List<?> list)) {
      return renderScalar(value);
    }
    List<String> items = list.stream().map(ConfigText::renderScalar).toList();
    String line = "[" + String.join(", ", items) + "]";
    return line.length() <= LINE_LENGTH_MAX ? line : "[\n  " + String.join(",\n  ", items) + "\n]";
  }

  private static String renderScalar(Object value) {
    String text = String.valueOf(value);
    return UNQUOTED_VALUE.matcher(text).matches() ? text : ConfigUtil.quoteString(text);
  }
}
