package dev.mosey.tools;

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
public final class Typist {
  private final Path directory;
  private final Map<String, String> environment = new HashMap<>();
  private byte[] input = new byte[0];
  private Caller.Terminal terminal = Caller.Terminal.NONE;

  /** The exit status, stdout and stderr of a command. */
  public record Seen(int status, String out, String err) {}

  public Typist(Path directory) {
    this.directory = directory;
    environment.put("HOME", directory.toString());
    environment.put("MOSEY_TOKEN", "secret");
    environment.put("TZ", "UTC");
  }

  public Typist at(FakeNode node) {
    return with("MOSEY_NODE", node.url());
  }

  public Typist with(String variable, String value) {
    environment.put(variable, value);
    return this;
  }

  public Typist without(String variable) {
    environment.remove(variable);
    return this;
  }

  public Typist input(String text) {
    input = text.getBytes(StandardCharsets.UTF_8);
    return this;
  }

  public Typist onTerminal() {
    terminal = new Caller.Terminal(true, true, true, 0);
    return this;
  }

  /** Splits the line at spaces and runs the command. Quoting is not supported. */
  public Seen types(String line) {
    return runs(Arrays.asList(line.split(" ")));
  }

  public Seen runs(List<String> words) {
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
    int status = Main.run(words.getFirst(), words.subList(1, words.size()), caller);
    return new Seen(
        status, out.toString(StandardCharsets.UTF_8), err.toString(StandardCharsets.UTF_8));
  }
}
