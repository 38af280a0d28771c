package dev.mosey.node.config;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalStateException;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigFactory;
import com.typesafe.config.ConfigObject;
import com.typesafe.config.ConfigValue;
import dev.mosey.node.config.ConfigProblems.Problem;
import dev.mosey.node.host.workload.HostSettings;
import dev.mosey.node.store.disk.StoreSettings;
import dev.mosey.node.stream.StreamSettings;
import dev.mosey.policy.home.books.BooksLimits;
import dev.mosey.policy.host.HostPolicySettings;
import dev.mosey.policy.lease.LeaseRules;
import dev.mosey.policy.schedule.PlacementSettings;
import dev.mosey.protocol.id.NodeAddress;
import java.io.IOException;
import java.io.InputStream;
import java.math.BigDecimal;
import java.nio.charset.StandardCharsets;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Checks the declaration of every setting against the values that a node accepts. */
final class SettingDeclarationsTest {
  private static final Map<String, ConfigValue> SETTINGS =
      settingsIn("mosd", ConfigFactory.parseResources("reference.conf").getValue("mosd"));

  private static final List<String> AUTO_TEXT_SETTINGS =
      List.of("mosd.name", "mosd.bind-host", "mosd.data", "mosd.key-dir", "mosd.keeper.path");

  private enum NumericType {
    INTEGER("a whole number", "1"),
    NUMBER("a number", "0.001"),
    DURATION("a duration", "1"),
    SIZE("a size", "1");

    private final String description;
    private final BigDecimal step;

    NumericType(String description, String step) {
      this.description = description;
      this.step = new BigDecimal(step);
    }

    /** Returns the value in the unit of a bare number: milliseconds or bytes. */
    BigDecimal get(Config config, String key) {
      return switch (this) {
        case INTEGER, NUMBER -> new BigDecimal(config.getString(key));
        case DURATION -> BigDecimal.valueOf(config.getDuration(key).toMillis());
        case SIZE -> BigDecimal.valueOf(config.getBytes(key));
      };
    }
  }

  @Test
  void everySettingHasText() {
    assertThat(SETTINGS).hasSizeGreaterThan(200);
    SETTINGS.forEach((key, value) ->
        assertThat(value.origin().comments())
            .as(key)
            .first()
            .asString()
            .isNotBlank()
            .doesNotContain("Range:"));
  }

  @Test
  void noSettingIsDeclaredInBothFiles() throws IOException {
    // The libraries have resources of the same name.
    try (InputStream in = SETTINGS.get("mosd.name").origin().url().openStream()) {
      String text = new String(in.readAllBytes(), StandardCharsets.UTF_8);
      Config administrative = ConfigFactory.parseString(text.replaceAll("(?m)^include .*", ""));
      Config internal = ConfigFactory.parseResources("internal-reference.conf");
      assertThat(SETTINGS.keySet())
          .allMatch(key -> administrative.hasPath(key) != internal.hasPath(key));
    }
  }

  @Test
  @Tag("extended")
  void everyNumericSettingAcceptsExactlyItsRange() {
    SETTINGS.forEach((key, value) -> {
      String defaultText = value.unwrapped().toString();
      if ((defaultText.equals(ConfigSection.AUTO) && !AUTO_TEXT_SETTINGS.contains(key))
          || defaultText.matches("-?\\d+(\\.\\d+)? ?[A-Za-z]*")
          || value.origin().comments().toString().contains("Range:")) {
        assertThat(errors(key, defaultText)).as("default of %s", key).isEmpty();
        NumericType type = typeOf(key);
        SettingRange range = SettingRange.of(key);
        assertBound(key, range.min(type::get), type.step.negate());
        if (range.maxText() != null) {
          assertBound(key, range.max(type::get, /* typeMax= */ null), type.step);
        }
      }
    });
  }

  @Test
  void parsesBoundsAndIgnoresTheTextAfterThem() {
    assertThat(SettingRange.of("mosd.speed")).isEqualTo(new SettingRange("0.01", "100"));
    assertThat(SettingRange.of("mosd.lease.drift")).isEqualTo(new SettingRange("0", "0.1"));
    assertThat(SettingRange.of("mosd.processes.output.spool-max").maxText()).isNull();
    assertThatIllegalStateException()
        .isThrownBy(() -> SettingRange.of("mosd.name"))
        .withMessageContaining("mosd.name");
  }

  /** The policy and protocol modules cannot read the declarations, so they keep copies. */
  @Test
  void defaultsInOtherModulesMatchDeclarations() {
    NodeSettings settings = load(Map.of(), new ConfigProblems());
    assertThat(settings.policy())
        .isEqualTo(
            new PolicySettings(
                LeaseRules.DEFAULTS, BooksLimits.DEFAULTS, HostPolicySettings.DEFAULTS));
    assertThat(settings.schedule().placement()).isEqualTo(PlacementSettings.DEFAULTS);
    assertThat(settings.network().port()).isEqualTo(NodeAddress.PORT_USUAL);
  }

  private static void assertBound(String key, BigDecimal bound, BigDecimal stepOutside) {
    String refusal = "' for " + key + ": ";
    // A bound may still violate a rule between two settings, which has a different message.
    assertThat(errors(key, bound.toPlainString())).noneMatch(error -> error.contains(refusal));
    String outside = bound.add(stepOutside).toPlainString();
    assertThat(errors(key, outside))
        .as("%s = %s", key, outside)
        .anyMatch(error -> error.contains(refusal));
  }

  /** Finds the type as which the node reads a setting, from the error for a malformed value. */
  private static NumericType typeOf(String key) {
    String errors = errors(key, "malformed").toString();
    for (NumericType type : NumericType.values()) {
      if (errors.contains("expected " + type.description)) {
        return type;
      }
    }
    throw new AssertionError(key + " is not read as a number, duration or size");
  }

  private static List<String> errors(String key, String value) {
    ConfigProblems problems = new ConfigProblems();
    load(Map.of(SettingsLoader.variableName(key), value), problems);
    return problems.errors().stream().map(Problem::message).toList();
  }

  private static NodeSettings load(Map<String, String> variables, ConfigProblems problems) {
    Map<String, String> environment = new HashMap<>(variables);
    // Otherwise memory-patience is not read.
    environment.put("MOSD_SCHEDULE_FREEZE_FOR_MEMORY", "on");
    NodeSettings settings =
        SettingsLoader.load(Map.of("name", "alpha"), /* file= */ null, environment, problems);
    ConfigSection mosd = ConfigSection.of(settings.overrides(), problems);
    HostSettings.from(mosd);
    StreamSettings.from(mosd);
    StoreSettings.from(mosd);
    LocalShare.from(mosd);
    return settings;
  }

  private static Map<String, ConfigValue> settingsIn(String path, ConfigValue value) {
    if (!(value instanceof ConfigObject section) || section.isEmpty()) {
      return Map.of(path, value);
    }
    Map<String, ConfigValue> settings = new TreeMap<>();
    section.forEach((name, child) -> settings.putAll(settingsIn(path + "." + name, child)));
    return settings;
  }
}
