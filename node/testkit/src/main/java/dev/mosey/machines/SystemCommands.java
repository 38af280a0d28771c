package dev.mosey.machines;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;

/** Runs short system commands, and finds and kills processes. */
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

  /** Returns a process's variables, separated by NUL; empty if it has exited or is foreign. */
  public static String environmentOf(ProcessHandle process) {
    try {
      return Files.readString(
          Path.of("/proc/" + process.pid() + "/environ"), StandardCharsets.ISO_8859_1);
    } catch (IOException e) {
      return "";
    }
  }

  /** Kills the selected processes until none remains, because a supervisor may restart one. */
  public static void killAll(Predicate<ProcessHandle> filter) {
    long deadline = System.nanoTime() + TimeUnit.SECONDS.toNanos(90);
    List<ProcessHandle> remaining;
    do {
      remaining = ProcessHandle.allProcesses().filter(filter).toList();
      // Oldest first, because a daemon that outlives its task reports the task as failed.
      remaining.stream()
          .map(process -> Map.entry(process.info().startInstant().orElse(Instant.MAX), process))
          .sorted(Map.Entry.comparingByKey())
          .forEach(entry -> entry.getValue().destroyForcibly());
      if (System.nanoTime() > deadline) {
        throw new TestbedException("cannot kill the processes " + remaining);
      }
    } while (!remaining.isEmpty());
  }
}
