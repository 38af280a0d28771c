package dev.mosey.chaos;

import dev.mosey.demo.DemoFailure;
import java.io.IOException;
import java.nio.charset.StandardCharsets;

/** Runs short system commands. */
final class SystemCommands {
  private SystemCommands() {}

  /** A command's exit status and its combined stdout and stderr. */
  record Said(int status, String text) {}

  /** Runs a command and waits for it to exit. */
  static Said run(String... command) {
    try {
      Process process = new ProcessBuilder(command).redirectErrorStream(true).start();
      process.getOutputStream().close();
      String text = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
      return new Said(process.waitFor(), text.strip());
    } catch (IOException missing) {
      return new Said(127, String.valueOf(missing.getMessage()));
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new DemoFailure("interrupted");
    }
  }

  /** True if the command exists and exits with 0. */
  static boolean has(String... command) {
    return run(command).status() == 0;
  }

  static boolean isRoot() {
    return run("id", "-u").text().equals("0");
  }
}
