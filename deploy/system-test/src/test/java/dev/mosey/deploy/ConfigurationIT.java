package dev.mosey.deploy;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import dev.mosey.deploy.Installation.CommandResult;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;

/** Checks that newly started nodes use the settings written by setpe and mosconf. */
class ConfigurationIT {
  @Test
  void nodeJoinsSeedConfiguredWithSetpe() throws Exception {
    try (Installation first = new Installation();
        Installation second = new Installation()) {
      first.run("mosixd", "start", "--name", "alpha").ok();
      JsonNode alpha = first.json("mosctl", "status").path("items").path(0);
      String address = alpha.path("address").asText().replaceFirst(".*[@/]", "");
      String invitation =
          first.run("moskey", "invite", "--seed", address, "-o", "quiet").ok().line();
      second.run("moskey", "join", "--no-start", invitation).ok();

      CommandResult invalidResult = second.run("setpe", "-w", "nowhere");
      assertThat(invalidResult.status()).isEqualTo(2);
      assertThat(second.run("setpe", "-o", "quiet").ok().line()).isEmpty();
      second.run("setpe", "-w", address).ok();
      assertThat(second.run("setpe", "-o", "quiet").ok().line()).isEqualTo(address);
      Path file = Path.of(second.environment().get("MOSEY_KEY_DIR"), "mosd.conf");
      assertThat(Files.readString(file)).startsWith("# Settings for").contains("mosd.seed = [");
      assertThat(second.run("mos_checkconf").ok().line())
          .isEqualTo("mos_checkconf: " + file + " is valid");

      second.run("mosixd", "start", "--name", "beta").ok();
      assertThat(second.json("mosctl", "status").path("items")).hasSize(2);
      assertThat(first.json("mosctl", "status").path("items")).hasSize(2);

      CommandResult offResult = second.run("setpe", "-off").ok();
      assertThat(offResult.err()).contains("run 'mosixd restart' to apply the new list to beta");
      assertThat(second.run("setpe", "-o", "quiet").ok().line()).isEmpty();
    }
  }

  @Test
  void nodeStartsWithSettingsWrittenByMosconf() throws Exception {
    try (Installation mosey = new Installation()) {
      Path file = Path.of(mosey.environment().get("MOSEY_KEY_DIR"), "mosd.conf");
      String[] commandWithTwoErrors = {
        "mosconf", "--slots", "many", "--role", "boss", "--label", "fast"
      };
      CommandResult invalidResult = mosey.run(commandWithTwoErrors);
      assertThat(invalidResult.status()).isEqualTo(1);
      assertThat(invalidResult.err().lines().filter(line -> line.startsWith("mosconf: ")))
          .hasSize(2);
      assertThat(file).doesNotExist();

      Files.writeString(mosey.folder().resolve("freeze.conf"), "/images\n0 1 6 4\n");
      mosey
          .run("mosconf", "--name", "omega", "--slots", "3", "--label", "fast", "--label", "ssd")
          .ok();
      mosey.run("mosconf", "--import-freeze", "freeze.conf").ok();
      assertThat(Files.readString(file))
          .contains("mosd.label = [fast, ssd]\n")
          .contains("mosd.schedule.freeze.above-load = 6\n");
      assertThat(mosey.json("mosconf").path("values").path("mosd.slots").asInt()).isEqualTo(3);

      mosey.run("mosixd", "start").ok();
      JsonNode node = mosey.json("mosctl", "status").path("items").path(0);
      assertThat(node.path("name").asText()).isEqualTo("omega");
      assertThat(node.path("slots").asInt()).isEqualTo(3);
    }
  }
}
