package dev.mosey.tools.slurm;

import dev.mosey.tools.command.CommandContext;
import dev.mosey.tools.slurm.format.LineFormat;
import dev.mosey.tools.slurm.format.SlurmText;
import dev.mosey.tools.slurm.format.TimeFormat;
import dev.mosey.tools.slurm.option.OptionValues;
import dev.mosey.tools.slurm.option.SlurmOption;
import java.time.Duration;
import java.util.List;
import java.util.Set;

/** The options that select a cluster or repeat a listing, which several Slurm commands share. */
final class ClusterOptions {
  static final SlurmOption CLUSTERS =
      SlurmOption.value(
              "-M, --clusters, --cluster",
              "LIST",
              "Name the cluster. There is only 'mosey'; other names get a notice.")
          .env("SLURM_CLUSTERS");

  static final SlurmOption ITERATE =
      SlurmOption.value("-i, --iterate", "SECONDS", "Repeat the listing at this interval.");

  private ClusterOptions() {}

  /** Returns the rejected options for structured output, naming the command to use instead. */
  static List<SlurmOption> structuredOutput(String alternative) {
    String reason = "Mosey has its own schema, which '" + alternative + " -o json' prints";
    return List.of(SlurmOption.rejected("--json", reason), SlurmOption.rejected("--yaml", reason));
  }

  static boolean namesOtherCluster(OptionValues values) {
    return !Set.of(SlurmText.CLUSTER, "all", "-1").containsAll(values.list("clusters"));
  }

  static void noteOtherCluster(CommandContext context, OptionValues values) {
    if (namesOtherCluster(values)) {
      context.printNote("ignoring " + values.describe("clusters") + ": using this cluster");
    }
  }

  /**
   * Reports arguments that Slurm would reject, but that scripts for older Mosey versions may pass.
   */
  static void noteOperands(CommandContext context, OptionValues values, String advice) {
    if (!values.operands().isEmpty()) {
      context.printNote(
          "ignoring the arguments '" + String.join(" ", values.operands()) + "'; " + advice);
    }
  }

  /** Prints the lines above the rows of squeue or sinfo. */
  static void printHeader(CommandContext context, OptionValues values, LineFormat format) {
    if (values.has("noheader")) {
      return;
    }
    if (values.has("long") || values.has("iterate")) {
      context.out().println(new TimeFormat(context.caller()).banner());
    }
    if (values.has("clusters")) {
      context.out().println("CLUSTER: " + SlurmText.CLUSTER);
    }
    context.out().println(format.header());
  }

  /** Runs a listing once or, with {@code --iterate}, until the output is closed. */
  static int repeat(CommandContext context, OptionValues values, Runnable listing) {
    Duration interval = Duration.ofSeconds(values.count("iterate", 0));
    listing.run();
    while (interval.isPositive()) {
      context.out().println();
      if (context.out().checkError()) {
        break;
      }
      try {
        // sleeps because the user asked for a fixed interval
        Thread.sleep(interval);
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
        break;
      }
      listing.run();
    }
    return 0;
  }
}
