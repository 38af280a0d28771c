package dev.mosey.tools.slurm;

import dev.mosey.protocol.id.JobNumber;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.option.Command;
import dev.mosey.protocol.option.Failure;
import dev.mosey.protocol.option.Operand;
import dev.mosey.protocol.option.Parser;
import dev.mosey.protocol.option.Values;
import dev.mosey.tools.caller.Caller;
import dev.mosey.tools.command.CommandContext;
import dev.mosey.tools.json.JsonValue;
import dev.mosey.tools.queue.Mosq;
import dev.mosey.tools.slurm.option.OptionValues;
import dev.mosey.tools.slurm.option.SbatchOptions;
import dev.mosey.tools.slurm.option.SlurmCommand;
import dev.mosey.tools.submit.SubmitCommand;
import java.io.ByteArrayInputStream;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/**
 * Implements the Slurm-compatible {@code sbatch} command on top of {@code mosq submit --script}.
 */
public final class Sbatch {
  private static final String NAME = "sbatch";

  private Sbatch() {}

  public static Command<CommandContext> command() {
    Command<CommandContext> command =
        SlurmCommand.of(
                SbatchOptions.TABLE,
                "Submit a batch script (Slurm-compatible)",
                Sbatch::run,
                "sbatch submits SCRIPT as a Mosey job and prints its numeric job ID, which all"
                    + " Mosey commands accept. Options can also be given in #SBATCH lines before"
                    + " the script's first command. SBATCH_* variables override these lines, and"
                    + " the command line overrides both. The job is named after the script, and"
                    + " gets the usual SLURM_* variables.",
                "A job gets the fewest nodes that its options allow. Partitions correspond to node"
                    + " labels; the default partition 'mosey' contains all nodes.",
                "SLURM_UMASK sets the job's umask, and SLURM_EXIT_ERROR replaces the exit status of"
                    + " a failed submission. SLURM_CONF, SLURM_DEBUG_FLAGS and"
                    + " SLURM_STEP_KILLED_MSG_NODE_ID configure Slurm itself and are not read.")
            .operands(
                Operand.maybe("SCRIPT", Values.FILE, "The batch script (default: stdin)."),
                Operand.any("ARG", Values.ANY, "An argument for the script."))
            .examples(
                "sbatch job.sh",
                "sbatch -c 4 --mem 8G --array 1-100%8 job.sh",
                "sbatch --wrap 'make -j4' -c 4",
                "sbatch -d afterok:1738472 report.sh");
    return command.does(context -> runWithErrorStatus(command, context));
  }

  private static int runWithErrorStatus(Command<CommandContext> command, CommandContext context) {
    try {
      return command.action().applyAsInt(context);
    } catch (Failure failure) {
      String status = context.caller().variable("SLURM_EXIT_ERROR");
      if (status == null || !status.matches("[1-9]\\d{0,2}") || Integer.parseInt(status) > 255) {
        throw failure;
      }
      throw new Failure(
          Integer.parseInt(status), failure.code(), failure.getMessage(), failure.hint());
    }
  }

  private static int run(CommandContext context, OptionValues values) {
    List<String> operands = values.operands();
    boolean hasWrap = values.has("wrap");
    if (operands.indexOf(":") == 0) {
      throw SbatchOptions.heterogeneousJobFailure();
    }
    String script = hasWrap || operands.isEmpty() ? "-" : operands.getFirst();
    String fileName = script.substring(script.lastIndexOf('/') + 1);
    SbatchOptions options =
        new SbatchOptions(values, hasWrap ? "wrap" : script.equals("-") ? NAME : fileName);
    List<String> submitArguments = new ArrayList<>(List.of("submit", "--script", script, "--"));
    submitArguments.addAll(
        operands.isEmpty() || hasWrap ? operands : operands.subList(1, operands.size()));
    Command<CommandContext> tool =
        CommandContext.command(NAME, "")
            .verbs(List.of(Mosq.submit())); // so that messages start with "sbatch"
    try (CommandContext submitContext =
        context.nested(
            Parser.parse(tool, submitArguments), callerForSubmit(context.caller(), values))) {
      return SubmitCommand.submitScript(
          submitContext, options, reply -> printJobId(context, options.values(), reply));
    }
  }

  /** Returns the caller for the submission. With --wrap, its stdin is the generated script. */
  private static Caller callerForSubmit(Caller original, OptionValues options) {
    Map<String, String> environment = new TreeMap<>(original.environment());
    environment.remove("MOSEY_FORMAT");
    InputStream in =
        options.has("wrap")
            ? new ByteArrayInputStream(
                ("#!/bin/sh\n" + options.text("wrap") + "\n").getBytes(StandardCharsets.UTF_8))
            : original.in();
    return new Caller(
        environment,
        original.directory(),
        in,
        original.out(),
        original.err(),
        original.terminal(),
        original.signals());
  }

  private static void printJobId(CommandContext context, OptionValues options, JsonValue reply) {
    if (options.has("quiet")) {
      return;
    }
    // Older nodes do not assign numbers.
    long number =
        reply.has("number")
            ? (long) reply.number("number")
            : JobNumber.of(ProcessId.parse(reply.text("id")));
    context.out().println(options.has("parsable") ? "" + number : "Submitted batch job " + number);
    context.out().flush();
  }
}
