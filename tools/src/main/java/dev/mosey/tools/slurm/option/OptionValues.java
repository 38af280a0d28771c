package dev.mosey.tools.slurm.option;

import dev.mosey.protocol.option.Failure;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;

/** The immutable result of parsing with an {@link OptionTable}, indexed by option key. */
public final class OptionValues {
  private final OptionTable table;
  private final Map<String, Setting> settings;
  private final List<String> operands;

  /** An option's value, with the environment variable that supplied it or null. */
  record Setting(SlurmOption option, String value, String variable) {
    String source() {
      return variable == null ? option.name() : variable;
    }

    String describe() {
      return value.isEmpty() ? source() : source() + "=" + value;
    }

    void addTo(Map<String, Setting> settings) {
      settings.keySet().removeAll(option.overridden());
      settings.put(option.key(), this);
    }
  }

  OptionValues(OptionTable table, Map<String, Setting> settings, List<String> operands) {
    this.table = table;
    this.settings = settings;
    this.operands = List.copyOf(operands);
  }

  public List<String> operands() {
    return operands;
  }

  /** Returns the keys of the options that are set. */
  public List<String> keys() {
    return List.copyOf(settings.keySet());
  }

  public boolean has(String key) {
    return settings.containsKey(key);
  }

  /** Returns the value, which is empty for a flag, or null if the option is not set. */
  public String text(String key) {
    return text(key, /* defaultValue= */ null);
  }

  public String text(String key, String defaultValue) {
    return has(key) ? settings.get(key).value() : defaultValue;
  }

  /** Returns the non-empty items of a comma-separated value. */
  public List<String> list(String key) {
    return Stream.of(text(key, "").split(","))
        .map(String::strip)
        .filter(item -> !item.isEmpty())
        .toList();
  }

  /** Returns a value that must be a positive integer. */
  public int count(String key, int defaultValue) {
    if (!has(key)) {
      return defaultValue;
    }
    if (!text(key).matches("\\+?0*[1-9]\\d{0,8}")) {
      throw invalid(key, "expected a positive integer");
    }
    return Integer.parseInt(text(key));
  }

  public boolean isFromEnvironment(String key) {
    return has(key) && settings.get(key).variable() != null;
  }

  /** Returns the option name or environment variable that set a value, for messages. */
  public String source(String key) {
    return settings.get(key).source();
  }

  /** Returns an option that is set in the form {@code --name=value}, for messages. */
  public String describe(String key) {
    return settings.get(key).describe();
  }

  /** Returns the error for a malformed value. */
  public Failure invalid(String key, String expectation) {
    return SlurmValues.invalid(source(key), text(key), expectation);
  }

  /** Returns the error for a value that Slurm accepts, but that Mosey cannot obey. */
  public Failure unsupported(String key, String reason, String hint) {
    return Failure.usage(describe(key) + " is not supported: " + reason, hint);
  }

  public OptionValues with(String key, String value) {
    Map<String, Setting> copy = new LinkedHashMap<>(settings);
    copy.keySet().removeAll(table.option(key).rivals());
    new Setting(table.option(key), value, /* variable= */ null).addTo(copy);
    return new OptionValues(table, copy, operands);
  }

  public OptionValues without(String... keys) {
    Map<String, Setting> copy = new LinkedHashMap<>(settings);
    copy.keySet().removeAll(List.of(keys));
    return new OptionValues(table, copy, operands);
  }

  /** Returns a copy without those of the given options whose value is empty. */
  OptionValues withoutEmpty(List<String> keys) {
    return without(keys.stream().filter(key -> "".equals(text(key))).toArray(String[]::new));
  }

  /** Returns these values, plus the defaults that they do not override. */
  public OptionValues withDefaults(OptionValues defaults) {
    Map<String, Setting> merged = new LinkedHashMap<>(defaults.settings);
    settings.values().forEach(setting -> merged.keySet().removeAll(setting.option().rivals()));
    settings.values().forEach(setting -> setting.addTo(merged));
    return new OptionValues(table, merged, operands);
  }

  /** Returns one line that names the ignored options, or null if there are none. */
  public String notice() {
    List<String> ignored =
        settings.values().stream()
            .filter(setting -> setting.option().support() == SlurmOption.Support.IGNORED)
            .map(Setting::describe)
            .toList();
    return ignored.isEmpty()
        ? null
        : "ignoring options that have no effect in Mosey: " + String.join(" ", ignored);
  }
}
