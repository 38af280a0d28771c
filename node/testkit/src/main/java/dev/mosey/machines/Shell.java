package dev.mosey.machines;

import com.fasterxml.jackson.databind.JsonNode;
import dev.mosey.protocol.json.Json;
import java.io.File;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;

/**
 * Runs the commands of the built distribution as a user would, with private key and data
 * directories.
 */
public final class Shell {
  private static final long TIMEOUT_SECONDS = 150;

  private final Path binDirectory;
  private final List<String> prefix;
  private final Map<String, String> environment;
  private final Path directory;

  /**
   * Creates a shell.
   *
   * @param binDirectory the directory of the executables
   * @param directory the working directory, which also receives the stderr file
   * @param environment variables that override those of this process
   */
  public Shell(Path binDirectory, Path directory, Map<String, String> environment) {
    this(binDirectory, List.of(), directory, environment);
  }

  /**
   * Creates a shell that runs every command through a wrapper, which resolves it in its own PATH.
   */
  Shell(Path binDirectory, List<String> prefix, Path directory, Map<String, String> environment) {
    this.binDirectory = binDirectory;
    this.prefix = List.copyOf(prefix);
    this.directory = directory;
    this.environment = environment;
  }

  /** Runs a command and returns its stdout. Throws with the command's output if it fails. */
  public String run(String... command) {
    Path stderr = directory.resolve("stderr-" + Thread.currentThread().threadId());
    try {
      ProcessBuilder builder =
          builder(command).redirectError(stderr.toFile()).redirectInput(new File("/dev/null"));
      Process process = builder.start();
      String output = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
      if (!process.waitFor(TIMEOUT_SECONDS, TimeUnit.SECONDS)) {
        process.destroyForcibly();
        throw new TestbedException(
            String.join(" ", command) + " did not exit within " + TIMEOUT_SECONDS + " s");
      }
      if (process.exitValue() != 0) {
        throw new TestbedException(
            String.join(" ", command)
                + " exited with "
                + process.exitValue()
                + ": "
                + (Files.readString(stderr) + output).strip());
      }
      return output;
    } catch (IOException e) {
      throw new TestbedException(command[0] + " cannot be run: " + e.getMessage());
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new TestbedException("interrupted");
    }
  }

  /** Returns a process builder for the command, with the distribution first in its {@code PATH}. */
  public ProcessBuilder builder(String... command) {
    List<String> commandLine = new ArrayList<>(Arrays.asList(command));
    Path executable = binDirectory.resolve(command[0]);
    if (prefix.isEmpty() && Files.isExecutable(executable)) {
      commandLine.set(0, executable.toString());
    }
    commandLine.addAll(0, prefix);
    ProcessBuilder builder = new ProcessBuilder(commandLine).directory(directory.toFile());
    builder.environment().putAll(environment);
    builder
        .environment()
        .merge("PATH", binDirectory.toString(), (path, binPath) -> binPath + ":" + path);
    return builder;
  }

  /** Runs a command with {@code -o json} and parses its output. */
  public JsonNode runJson(String... command) {
    String[] commandLine = Arrays.copyOf(command, command.length + 2);
    commandLine[command.length] = "-o";
    commandLine[command.length + 1] = "json";
    String output = run(commandLine);
    try {
      return Json.MAPPER.readTree(output);
    } catch (IOException e) {
      throw new TestbedException(String.join(" ", commandLine) + " printed no JSON: " + output);
    }
  }
}
