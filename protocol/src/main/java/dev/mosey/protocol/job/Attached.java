package dev.mosey.protocol.job;

import dev.mosey.protocol.id.ProcessId;

/**
 * The settings of an interactive job, whose stdin, stdout and stderr are forwarded to and from a
 * client. Output is stored only on request.
 *
 * @param now true to start immediately on the best node regardless of load, rather than wait in the
 *     queue
 * @param terminal the pseudo-terminal to allocate, or null to use pipes
 * @param pipes the client's pipes, which the program uses directly if it runs on the same machine;
 *     or null
 * @param kept true if the home also stores the output; null means false
 * @param beside the task whose host, directory and environment this program shares, or null
 */
public record Attached(
    boolean now, Terminal terminal, Pipes pipes, Boolean kept, ProcessId beside) {
  /** True if the home also stores the program's output. */
  public boolean goesHomeToo() {
    return Boolean.TRUE.equals(kept);
  }

  /**
   * The initial settings of a pseudo-terminal.
   *
   * @param rows the height, from 0 (unknown) to 65535
   * @param columns the width, from 0 (unknown) to 65535
   * @param stderrApart true if stderr is not connected to the terminal
   */
  public record Terminal(int rows, int columns, boolean stderrApart) {}
}
