package dev.mosey.sim;

import dev.mosey.protocol.option.Parsed;
import java.io.PrintStream;

/**
 * One call of {@code mosim}.
 *
 * @param in what was typed
 * @param json whether that is to be printed
 * @param out for the result
 * @param err for what else there is to say
 */
record SimulatorInvocation(
    Parsed<SimulatorInvocation> in, boolean json, PrintStream out, PrintStream err) {}
