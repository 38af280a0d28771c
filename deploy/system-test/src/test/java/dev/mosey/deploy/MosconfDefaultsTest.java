package dev.mosey.deploy;

import static org.assertj.core.api.Assertions.assertThat;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigFactory;
import dev.mosey.protocol.option.Option;
import dev.mosey.tools.conf.Mosconf;
import java.util.Map;
import org.junit.jupiter.api.Test;

/** The tools cannot read the node's declarations, so their help repeats a few defaults. */
class MosconfDefaultsTest {
  private static final Map<String, String> KEYS_BY_OPTION =
      Map.of(
          "--name",
          "name",
          "--host",
          "host",
          "--port",
          "port",
          "--http-port",
          "http-port",
          "--slots",
          "slots",
          "--data",
          "data",
          "--freeze-for-memory",
          "schedule.freeze.for-memory",
          "--memory-patience",
          "schedule.freeze.memory-patience");

  @Test
  void helpShowsTheDeclaredDefaults() {
    Config defaults = ConfigFactory.defaultReference().getConfig("mosd");
    KEYS_BY_OPTION.forEach((name, key) ->
        assertThat(Mosconf.command().options())
            .filteredOn(option -> option.name().equals(name))
            .extracting(Option::help)
            .singleElement()
            .asString()
            .containsPattern("default: " + defaults.getString(key) + "[,)]"));
  }
}
