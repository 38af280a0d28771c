package dev.mosey.sim;

import com.fasterxml.jackson.core.JsonProcessingException;
import dev.mosey.protocol.api.ProgramFault;
import dev.mosey.protocol.json.Json;
import dev.mosey.protocol.option.Command;
import dev.mosey.protocol.option.Common;
import dev.mosey.protocol.option.Failure;
import dev.mosey.protocol.option.Help;
import dev.mosey.protocol.option.Option;
import dev.mosey.protocol.option.Parsed;
import dev.mosey.protocol.option.Parser;
import dev.mosey.protocol.option.Values;
import dev.mosey.protocol.text.StandardOutput;
import dev.mosey.sim.cluster.Simulation;
import dev.mosey.sim.cluster.Violation;
import dev.mosey.sim.cluster.Workloads;
import java.io.PrintStream;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** The entry point of {@code mosim}, the load balancer simulator. */
public final class Mosim {
  static final int EXIT_VIOLATION = 1;
  private static final int HELP_WIDTH = 100;
  private static final String[] EXIT_STATUSES = {
    "0:success", "1:an invariant was violated, or --check failed", "2:usage error"
  };

  private static final Option OUTPUT =
      Option.value(
              "-o, --output",
              "MODE",
              "Print as table or json (default: $MOSEY_FORMAT, else table).")
          .of(Values.words("table", "json"));

  private Mosim() {}

  /** Returns the command model, which also generates the help, manual page and completions. */
  public static Command<SimulatorInvocation> command() {
    return Command.<SimulatorInvocation>named(
            "mosim", "Simulate the load balancer of a Mosey cluster")
        .details(
            "Runs the same balancing and gossip code as a real node in virtual time, against a"
                + " model of programs, machines, the network and faults.",
            "Simulations are deterministic: the random seed is printed, and the same seed gives the"
                + " same result.",
            "Policies: "
                + String.join(", ", Simulation.POLICIES)
                + "; for job logs, fcfs and easy replace the oracle.",
            "Workloads: "
                + Stream.concat(Workloads.NAMES.stream(), Workloads.FURTHER_NAMES.stream())
                    .map(name -> name + " (" + Workloads.describe(name) + ")")
                    .collect(Collectors.joining(", "))
                + ".")
        .verbs(
            List.of(
                RunCommand.command().exits(EXIT_STATUSES),
                CompareCommand.command().exits(EXIT_STATUSES),
                CurveCommand.command().exits(EXIT_STATUSES),
                PaperCommand.command().exits(EXIT_STATUSES),
                ProtocolCommand.command().exits(EXIT_STATUSES),
                MembershipCommand.command().exits(EXIT_STATUSES)))
        .common(List.of(OUTPUT, Common.JSON, Common.HELP, Common.VERSION))
        .lenient()
        .exits(EXIT_STATUSES)
        .examples(
            "mosim run unequal --policy opportunity-cost --svg loads.svg",
            "mosim run --trace sacct.txt --machines 8x32 --load 1,1.5 --plot waits.svg",
            "mosim compare tides bag --tunes differential=1",
            "mosim curve tides --tune differential --values 0,1,2,4 --svg curve.svg",
            "mosim paper gossip",
            "mosim protocol --nodes 100 --seeds 50");
  }

  public static void main(String[] arguments) {
    String format = System.getenv("MOSEY_FORMAT");
    StandardOutput out = StandardOutput.flushingStdout();
    int status = run(Arrays.asList(arguments), format, out, System.err);
    out.flush();
    if (out.writeError() != null) {
      System.err.println("mosim: cannot write to stdout: " + out.writeError());
      status = Math.max(status, Failure.REFUSED);
    }
    if (status != 0) {
      Runtime.getRuntime().halt(status);
    }
  }

  /**
   * Runs one command line.
   *
   * @param format the default output format from MOSEY_FORMAT, or null
   * @return the exit status
   */
  public static int run(List<String> arguments, String format, PrintStream out, PrintStream err) {
    boolean json = Common.isJsonWanted(arguments, format);
    ProgramFault error;
    int status;
    try {
      Parsed<SimulatorInvocation> parsed = Parser.parse(command(), arguments);
      String helpText = Help.asked(parsed, HELP_WIDTH);
      if (helpText != null) {
        out.print(helpText);
        return 0;
      }
      return parsed.command().action().applyAsInt(new SimulatorInvocation(parsed, json, out, err));
    } catch (Violation violation) {
      String message = "invariant violated " + violation.getMessage();
      String hint = "report this as a bug; include the command and the seed, which reproduce it";
      error = new ProgramFault("broken", message, hint);
      status = EXIT_VIOLATION;
    } catch (Failure failure) {
      String hint = Objects.requireNonNullElse(failure.hint(), "run 'mosim --help' for usage");
      error = new ProgramFault(failure.code(), failure.getMessage(), hint);
      status = failure.exit();
    }
    if (json) {
      out.println(toJson(new ProgramFault.Whole(error)));
    } else {
      err.println("mosim: " + error.message());
      err.println("hint: " + error.hint());
    }
    return status;
  }

  static String toJson(Object value) {
    try {
      return Json.MAPPER.writeValueAsString(value);
    } catch (JsonProcessingException e) {
      throw new IllegalStateException(e);
    }
  }
}
