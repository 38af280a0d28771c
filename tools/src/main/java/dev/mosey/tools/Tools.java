package dev.mosey.tools;

import dev.mosey.protocol.option.Command;
import dev.mosey.tools.command.CommandContext;
import dev.mosey.tools.conf.Mosconf;
import dev.mosey.tools.conf.Setcl;
import dev.mosey.tools.conf.Setpe;
import dev.mosey.tools.mon.Mon;
import dev.mosey.tools.node.Bestnode;
import dev.mosey.tools.node.Features;
import dev.mosey.tools.node.Migrate;
import dev.mosey.tools.node.Mosctl;
import dev.mosey.tools.node.Moskey;
import dev.mosey.tools.node.Mosps;
import dev.mosey.tools.node.TuneTool;
import dev.mosey.tools.queue.Killall;
import dev.mosey.tools.queue.Mosq;
import dev.mosey.tools.run.Mosrun;
import dev.mosey.tools.run.Native;
import dev.mosey.tools.service.Mosixd;
import dev.mosey.tools.slurm.Sacct;
import dev.mosey.tools.slurm.Sacctmgr;
import dev.mosey.tools.slurm.Sbatch;
import dev.mosey.tools.slurm.Scancel;
import dev.mosey.tools.slurm.Scontrol;
import dev.mosey.tools.slurm.Seff;
import dev.mosey.tools.slurm.Sinfo;
import dev.mosey.tools.slurm.Squeue;
import dev.mosey.tools.slurm.Sshare;
import dev.mosey.tools.slurm.step.Salloc;
import dev.mosey.tools.slurm.step.Srun;
import java.util.List;

/** The registry of command-line tools. */
public final class Tools {
  private static final List<String> NAMES =
      List.of(
          "mosixd",
          "mosq",
          "mosps",
          "migrate",
          "mosctl",
          "bestnode",
          "tune",
          "prep_tune",
          "tune_mosix",
          "moskillall",
          "features",
          "mon",
          "qmd",
          "remoted",
          "setpe",
          "setcl",
          "mosconf",
          "moskey",
          "mosrun",
          "mosenv",
          "mosqueue",
          "native");

  private Tools() {}

  /** Returns the names of all tools, excluding aliases and the Slurm-compatible commands. */
  public static List<String> names() {
    return NAMES;
  }

  /** True if the tool relays the streams of a program and exits with its status. */
  public static boolean isAttached(String name) {
    return Mosrun.NAMES.contains(name) || name.equals("srun") || name.equals("salloc");
  }

  /**
   * Returns the tool with this name or alias, or null. Builds only that tool, to keep startup fast.
   */
  public static Command<CommandContext> find(String name) {
    return switch (name) {
      case "mosq" -> Mosq.command(Mosrun::exec);
      case "mosixd" -> Mosixd.command();
      case "mosps" -> Mosps.command();
      case "migrate", "mosmigrate" -> Migrate.command();
      case "mosctl" -> Mosctl.command();
      case "bestnode", "mosbestnode" -> Bestnode.command();
      case "tune", "mostune" -> TuneTool.command();
      case "prep_tune" -> TuneTool.prepTuneCommand();
      case "tune_mosix" -> TuneTool.tuneMosixCommand();
      case "features" -> Features.command();
      case "mon", "mosmon" -> Mon.command();
      case "qmd" -> Mosixd.qmdCommand();
      case "remoted" -> Mosixd.remotedCommand();
      case "setpe" -> Setpe.command();
      case "setcl" -> Setcl.command();
      case "mosconf" -> Mosconf.command();
      case "moskillall" -> Killall.command();
      case "moskey" -> Moskey.command();
      case "mosrun" -> Mosrun.command();
      case "mosenv" -> Mosrun.mosenvCommand();
      case "mosqueue" -> Mosrun.mosqueueCommand();
      case "native", "mosnative" -> Native.command();
      case "sbatch" -> Sbatch.command();
      case "srun" -> Srun.command();
      case "salloc" -> Salloc.command();
      case "squeue" -> Squeue.command();
      case "scancel" -> Scancel.command();
      case "sacct" -> Sacct.command();
      case "scontrol" -> Scontrol.command();
      case "sinfo" -> Sinfo.command();
      case "sshare" -> Sshare.command();
      case "sacctmgr" -> Sacctmgr.command();
      case "seff" -> Seff.command();
      default -> null;
    };
  }
}
