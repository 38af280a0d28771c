package dev.mosey.chaos;

import dev.mosey.machines.TestbedException;
import java.io.IOException;
import java.util.List;

/** Sends signals that the Java process API does not support. */
final class PosixSignals {
  private PosixSignals() {}

  /** Sends a signal such as STOP or CONT, skipping processes that have exited. */
  static void send(String signal, List<ProcessHandle> processes) {
    for (ProcessHandle process : processes) {
      if (process.isAlive()) {
        try {
          new ProcessBuilder("kill", "-" + signal, Long.toString(process.pid()))
              .redirectError(ProcessBuilder.Redirect.DISCARD)
              .start()
              .waitFor();
        } catch (IOException e) {
          throw new TestbedException("cannot send a signal: " + e.getMessage());
        } catch (InterruptedException e) {
          Thread.currentThread().interrupt();
          throw new TestbedException("interrupted");
        }
      }
    }
  }
}
