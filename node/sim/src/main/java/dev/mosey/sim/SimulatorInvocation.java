package dev.mosey.sim;

import dev.mosey.protocol.option.Parsed;
import java.io.PrintStream;

/**
 * The arguments and output streams of one {@code mosim} invocation.
 *
 * @param arguments the parsed command line
 * @param json true to print JSON
 * @param out the stream for results
 * @param err the stream for diagnostics
 */
record SimulatorInvocation(
    Parsed<SimulatorInvocation> arguments, boolean json, PrintStream out, PrintStream err) {
  void warn(String message) {
    err.println("mosim: warning: " + message);
  }
}
