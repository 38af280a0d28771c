package dev.mosey.tools;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.protocol.option.Command;
import dev.mosey.protocol.option.Option;
import dev.mosey.protocol.option.Parsed;
import dev.mosey.protocol.option.Parser;
import dev.mosey.tools.command.CommandContext;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class OptionModelTest {
  @TempDir Path directory;

  private static List<Command<CommandContext>> commands() {
    List<Command<CommandContext>> commands = new ArrayList<>();
    for (String name : Tools.names()) {
      Command<CommandContext> tool = Tools.find(name);
      commands.add(tool);
      commands.addAll(tool.verbs());
    }
    return commands;
  }

  private static Command<CommandContext> subcommand(String tool, String subcommand) {
    return Tools.find(tool).verbs().stream()
        .filter(candidate -> candidate.isCalled(subcommand))
        .findFirst()
        .get();
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "-J",
        "--name",
        "-p",
        "--priority",
        "-c",
        "--cores",
        "-m",
        "--memory",
        "-a",
        "--array",
        "--each-line",
        "--after",
        "--after-any",
        "--after-each",
        "--begin",
        "-t",
        "--time-limit",
        "--retries",
        "--env",
        "--export",
        "--cwd",
        "--stdin",
        "--stdout",
        "--stderr",
        "--in",
        "--out",
        "--notify",
        "--on",
        "--not",
        "--move",
        "--node-loss",
        "--lease",
        "--grace",
        "--checkpoint-every",
        "--lock",
        "--key",
        "--hold",
        "--dry-run",
        "--wait",
        "--follow",
        "--jar",
        "--class"
      })
  void submitHasAllSpecifiedOptions(String name) {
    assertThat(subcommand("mosq", "submit").options())
        .anySatisfy(option -> assertThat(option.names()).contains(name));
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "submit",
        "list",
        "listall",
        "locallist",
        "locallistall",
        "show",
        "history",
        "share",
        "logs",
        "wait",
        "cancel",
        "delete",
        "hold",
        "release",
        "run",
        "signal",
        "cngpri",
        "advance",
        "retard",
        "why",
        "retry"
      })
  void mosqHasAllSpecifiedSubcommands(String name) {
    assertThat(subcommand("mosq", name).action()).isNotNull();
  }

  @Test
  void allCommandsOptionsAndOperandsHaveHelp() {
    for (Command<CommandContext> command : commands()) {
      assertThat(command.summary()).as(command.name()).isNotBlank().doesNotEndWith(".");
      assertThat(command.examples()).as("examples of %s", command.name()).isNotEmpty();
      Set<String> names = new HashSet<>();
      List<Option> options = new ArrayList<>(command.options());
      options.addAll(command.common(command));
      for (Option option : options) {
        assertThat(option.help()).as("%s %s", command.name(), option.name()).endsWith(".");
        assertThat(option.names()).allMatch(name -> name.matches("-[A-Za-z0]|--[a-z][a-z-]+"));
        option
            .names()
            .forEach(name -> assertThat(names.add(name)).as("%s is unique", name).isTrue());
      }
      command
          .operands()
          .forEach(operand -> assertThat(operand.help()).as(operand.label()).endsWith("."));
    }
  }

  @Test
  void helpShowsUsageOptionsExitsAndExamples() {
    CliRunner cli = new CliRunner(directory);
    for (Command<CommandContext> command : commands()) {
      boolean isTool = Tools.names().contains(command.name());
      List<String> arguments = new ArrayList<>();
      for (String name : Tools.names()) {
        if (!isTool
            && Tools.find(name).verbs().stream()
                .anyMatch(subcommand -> subcommand.summary().equals(command.summary()))) {
          arguments.add(name);
        }
      }
      arguments.add(command.name());
      arguments.add("--help");
      CliRunner.CliResult help = cli.runArgs(arguments);
      assertThat(help.status()).as("%s", arguments).isZero();
      assertThat(help.err()).isEmpty();
      assertThat(help.out()).contains("usage: ", "Exit status:", "Examples:", "--json");
      command.options().forEach(option -> assertThat(help.out()).contains(option.name()));
    }
  }

  @Test
  void printsVersion() {
    assertThat(new CliRunner(directory).run("mosps --version").out()).startsWith("mosps of Mosey ");
  }

  @Test
  void parsesAllOptionFormsBeforeAndAfterSubcommand() {
    Command<CommandContext> mosq = Tools.find("mosq");
    for (String line :
        List.of(
            "submit -p7 x",
            "submit -p 7 x",
            "submit --priority=7 x",
            "submit --priority 7 x",
            "--json submit -p7 -- x")) {
      Parsed<CommandContext> parsed = Parser.parse(mosq, List.of(line.split(" ")));
      Option priority =
          parsed.command().options().stream()
              .filter(option -> option.name().equals("--priority"))
              .findFirst()
              .get();
      assertThat(parsed.text(priority)).as(line).isEqualTo("7");
      assertThat(parsed.operands()).containsExactly("x");
    }
  }

  @Test
  void stopsParsingOptionsAtProgramName() {
    Parsed<CommandContext> parsed =
        Parser.parse(Tools.find("mosq"), List.of("submit", "tar", "-J", "--help", "--", "-p", "x"));
    assertThat(parsed.operands()).containsExactly("tar", "-J", "--help", "--", "-p", "x");
    assertThat(parsed.values()).isEmpty();
  }

  @Test
  void parsesCombinedShortOptions() {
    Parsed<CommandContext> parsed = Parser.parse(Tools.find("bestnode"), List.of("-wvm2G"));
    assertThat(parsed.values()).hasSize(3);
  }
}
