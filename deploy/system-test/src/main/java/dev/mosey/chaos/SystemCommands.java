package dev.mosey.chaos;

import dev.mosey.demo.DemoFailure;
import java.io.IOException;
import java.nio.charset.StandardCharsets;

/** Runs short system commands. */
final class SystemCommands {
  private SystemCommands() {}

  /** A command's exit status and its combined stdout and stderr. */
  record Result(int status, String output) {}

  /** Runs a command and waits for it to exit. */
  static Result run(String... command) {
    try {
      Process process = new ProcessBuilder(command).redirectErrorStream(true).start();
      process.getOutputStream().close();
      String output = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
      return new Result(process.waitFor(), output.strip());
    } catch (IOException e) {
      return new Result(127, String.valueOf(e.getMessage()));
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new DemoFailure("interrupted");
    }
  }

  /** True if the command exists and exits with 0. */
  static boolean succeeds(String... command) {
    return run(command).status() == 0;
  }

  static boolean isRoot() {
    return run("id", "-u").output().equals("0");
  }
}
