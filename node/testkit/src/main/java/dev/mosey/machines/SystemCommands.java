package dev.mosey.machines;

import java.io.IOException;
import java.nio.charset.StandardCharsets;

/** Runs short system commands. */
public final class SystemCommands {
  private SystemCommands() {}

  /** A command's exit status and its combined stdout and stderr. */
  public record Result(int status, String output) {}

  /** Runs a command and waits for it to exit. */
  public static Result run(String... command) {
    try {
      Process process = new ProcessBuilder(command).redirectErrorStream(true).start();
      process.getOutputStream().close();
      String output = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
      return new Result(process.waitFor(), output.strip());
    } catch (IOException e) {
      return new Result(127, String.valueOf(e.getMessage()));
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new TestbedException("interrupted");
    }
  }

  /** True if the command exists and exits with 0. */
  public static boolean succeeds(String... command) {
    return run(command).status() == 0;
  }

  public static boolean isRoot() {
    return run("id", "-u").output().equals("0");
  }
}
