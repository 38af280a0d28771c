package dev.mosey.docs;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.protocol.option.Command;
import dev.mosey.protocol.option.Help;
import dev.mosey.tools.Tools;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.stream.Stream;
import org.junit.jupiter.api.Named;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** Compares the help of the programs outside the tools module with {@code wording/NAME.txt}. */
class HelpWordingTest {
  private static final Path WORDING =
      Path.of(System.getProperty("mosey.root"), "deploy/src/test/resources/wording");
  private static final int COLUMNS = 80;

  static Stream<Named<Command<?>>> programs() {
    return Stream.concat(GenerateDocs.programs().stream(), GenerateDocs.slurmPrograms().stream())
        .filter(program -> Tools.find(program.name()) == null)
        .map(program -> Named.of(program.name(), program));
  }

  @ParameterizedTest(name = "{0}")
  @MethodSource("programs")
  void helpMatchesGoldenFile(Command<?> program) throws IOException {
    StringBuilder help = new StringBuilder(Help.of(program, program, COLUMNS));
    for (Command<?> subcommand : program.verbs()) {
      help.append('\n').append(Help.of(program, subcommand, COLUMNS));
    }
    Path file = WORDING.resolve(program.name() + ".txt");
    if (Boolean.getBoolean("mosey.wording.write")) {
      Files.writeString(file, help);
    }
    assertThat(file)
        .as("Regenerate with -Dmosey.wording.write=true and review the diff.")
        .hasContent(help.toString());
  }
}
