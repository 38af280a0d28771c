package dev.mosey.tools;

import dev.mosey.tools.caller.Caller;
import dev.mosey.tools.caller.Signals;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/** Runs commands in-process through {@link Main} and captures their output. */
public final class CliRunner {
  private final Path directory;
  private final Map<String, String> environment = new HashMap<>();
  private byte[] input = new byte[0];
  private Caller.Terminal terminal = Caller.Terminal.NONE;

  /** The exit status, stdout and stderr of a command. */
  public record CliResult(int status, String out, String err) {}

  public CliRunner(Path directory) {
    this.directory = directory;
    environment.put("HOME", directory.toString());
    environment.put("MOSEY_TOKEN", "secret");
    environment.put("TZ", "UTC");
  }

  public CliRunner withNode(FakeNode node) {
    return withEnv("MOSEY_NODE", node.url());
  }

  public CliRunner withEnv(String variable, String value) {
    environment.put(variable, value);
    return this;
  }

  public CliRunner withoutEnv(String variable) {
    environment.remove(variable);
    return this;
  }

  public CliRunner withStdin(String text) {
    input = text.getBytes(StandardCharsets.UTF_8);
    return this;
  }

  public CliRunner onTerminal() {
    terminal = new Caller.Terminal(true, true, true, 0);
    return this;
  }

  /** Splits the line at spaces and runs the command. Quoting is not supported. */
  public CliResult run(String line) {
    return runArgs(Arrays.asList(line.split(" ")));
  }

  public CliResult runArgs(List<String> arguments) {
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    ByteArrayOutputStream err = new ByteArrayOutputStream();
    Caller caller =
        new Caller(
            environment,
            directory,
            new ByteArrayInputStream(input),
            new PrintStream(out, false, StandardCharsets.UTF_8),
            new PrintStream(err, false, StandardCharsets.UTF_8),
            terminal,
            Signals.NONE);
    int status = Main.run(arguments.getFirst(), arguments.subList(1, arguments.size()), caller);
    return new CliResult(
        status, out.toString(StandardCharsets.UTF_8), err.toString(StandardCharsets.UTF_8));
  }
}
