package dev.mosey.tools;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.protocol.option.Command;
import dev.mosey.protocol.option.Operand;
import dev.mosey.tools.CliRunner.CliResult;
import dev.mosey.tools.command.CommandContext;
import dev.mosey.tools.run.Mosrun;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Tests that every tool and subcommand rejects an invalid command line with status 2 before
 * contacting a node. Commands that return a program's status, such as {@code mosq wait}, use 125
 * instead.
 */
class UsageErrorTest {
  @TempDir Path directory;
  private final FakeNode node = new FakeNode();

  @AfterEach
  void stop() {
    node.close();
  }

  static Stream<Arguments> commands() {
    return Tools.names().stream()
        .flatMap(name -> {
          Command<CommandContext> tool = Tools.find(name);
          return Stream.concat(
              Stream.of(Arguments.of(name, tool)),
              tool.verbs().stream()
                  .map(subcommand -> Arguments.of(name + " " + subcommand.name(), subcommand)));
        });
  }

  private CliResult runWithoutRequests(String line) {
    CliResult result = new CliRunner(directory).withNode(node).run(line);
    assertThat(node.requests()).as(line).isEmpty();
    return result;
  }

  private void assertUsageError(String line) {
    CliResult result = runWithoutRequests(line);
    assertThat(result.status())
        .as("%s: %s", line, result)
        .isEqualTo(forwardsExitStatus(line) ? 125 : 2);
    assertThat(result.out()).as(line).isEmpty();
    assertThat(result.err().lines().toList()).as(line).hasSizeBetween(1, 2);
  }

  /**
   * True if the command returns a program's exit status and therefore uses 125 for Mosey errors.
   */
  private static boolean forwardsExitStatus(String line) {
    return line.matches("mosq (wait|exec).*") || Mosrun.NAMES.contains(line.split(" ")[0]);
  }

  private static String operands(int count) {
    return String.join("", Collections.nCopies(count, " alpha.1"));
  }

  @ParameterizedTest(name = "{0}")
  @MethodSource("commands")
  void rejectsUnknownFlagAndWrongOperandCount(String line, Command<CommandContext> command) {
    assertUsageError(line + " --no-such-flag");
    int minOperands = command.operands().stream().mapToInt(Operand::least).sum();
    if (minOperands > 0) {
      assertUsageError(line + operands(minOperands - 1));
    }
    boolean bounded =
        command.operands().stream().allMatch(operand -> operand.most() < Integer.MAX_VALUE);
    if (bounded) {
      assertUsageError(
          line + operands(1 + command.operands().stream().mapToInt(Operand::most).sum()));
    }
  }

  @ParameterizedTest(name = "{0}")
  @MethodSource("commands")
  void rejectsOptionWithoutValue(String line, Command<CommandContext> command) {
    command.options().stream()
        .filter(option -> !option.isFlag() && !option.isValueOptional())
        .forEach(option -> assertUsageError(line + " " + option.names().getLast()));
  }

  @Test
  void coversEveryTool() {
    List<String> lines = new ArrayList<>();
    commands().forEach(arguments -> lines.add((String) arguments.get()[0]));
    assertThat(lines).containsAll(Tools.names()).contains("mosq submit").hasSizeGreaterThan(40);
  }
}
