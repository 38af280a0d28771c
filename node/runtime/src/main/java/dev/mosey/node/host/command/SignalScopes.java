package dev.mosey.node.host.command;

import dev.mosey.node.keeper.KeeperWorkload.Scope;
import dev.mosey.protocol.job.JobSpec;

/** Chooses the processes that receive a signal for a whole task. */
final class SignalScopes {
  private static final int SIGUSR1 = 10;
  private static final int SIGUSR2 = 12;
  private static final int SIGCONT = 18;
  private static final int SIGSTOP = 19;

  private SignalScopes() {}

  /** Job steps have their own process groups, to which a stopped srun cannot forward signals. */
  static Scope of(JobSpec spec, int signal) {
    boolean isJobControl = signal == SIGSTOP || signal == SIGCONT;
    return isJobControl && spec.slurm() != null ? Scope.TREE : Scope.GROUP;
  }

  /**
   * A client cannot tell whether its whole process group was signalled. Terminals and {@code
   * timeout} do that, but these two signals notify one program, and would kill its children.
   * Slurm's commands keep Slurm's behavior.
   */
  static boolean isForProgramOnly(JobSpec spec, int signal) {
    return spec.slurm() == null && (signal == SIGUSR1 || signal == SIGUSR2);
  }
}
