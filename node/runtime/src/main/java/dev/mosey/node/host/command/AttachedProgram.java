package dev.mosey.node.host.command;

import dev.mosey.node.host.workload.TaskSignal;
import dev.mosey.node.keeper.JobProcesses;
import dev.mosey.node.keeper.KeeperWorkload;
import dev.mosey.node.keeper.KeeperWorkload.Scope;
import dev.mosey.node.keeper.WorkloadSpec;
import dev.mosey.node.keeper.WorkloadStream;
import dev.mosey.node.stream.Attachment;
import dev.mosey.protocol.attach.TcpSocket;
import dev.mosey.protocol.job.Attached;
import dev.mosey.protocol.job.Pipes;
import dev.mosey.protocol.job.SignalTarget;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.LongSupplier;

/** Adapts a running command to the {@link Attachment} that connects it to its client. */
final class AttachedProgram implements Attachment.Program {
  private static final int SIGHUP = 1;

  /** SIGHUP, SIGINT, SIGQUIT and SIGTERM. */
  private static final Set<Integer> EXIT_REQUESTS = Set.of(1, 2, 3, 15);

  private static final int SIGCONT = 18;
  private static final int SIGSTOP = 19;
  private static final int SIGTSTP = 20;

  /** The terminal's EOF character, Ctrl-D. */
  private static final byte[] END_OF_INPUT = {4};

  private final KeeperWorkload workload;
  private final CommandSignals signals;
  private final LongSupplier mainPid;
  private final boolean hasTerminal;
  private final boolean hasDirectStdin;
  private final SharedOutputCredit sharedCredit;

  /**
   * Wraps a started workload.
   *
   * @param sharedCredit the shared output credit if the home also stores the output, otherwise null
   */
  AttachedProgram(
      KeeperWorkload workload,
      CommandSignals signals,
      LongSupplier mainPid,
      boolean hasTerminal,
      boolean hasDirectStdin,
      SharedOutputCredit sharedCredit) {
    this.workload = workload;
    this.signals = signals;
    this.mainPid = mainPid;
    this.hasTerminal = hasTerminal;
    this.hasDirectStdin = hasDirectStdin;
    this.sharedCredit = sharedCredit;
  }

  /**
   * Connects the program directly to the pipes of a client on this machine. Output that the home
   * also stores must still pass through the daemon.
   *
   * @return true if stdin was connected directly
   */
  static boolean connectLocalPipes(
      Attached attached, WorkloadSpec.Builder builder, Map<String, String> variables) {
    Pipes pipes = attached.pipes();
    if (pipes == null) {
      return false;
    }
    Path in = pipes.pathIn();
    Path out = attached.goesHomeToo() ? null : pipes.pathOut();
    Path err = attached.goesHomeToo() ? null : pipes.pathErr();
    if (in != null) {
      builder.stdinFile(in);
    }
    if (out != null) {
      variables.put(WorkloadSpec.STDOUT, out.toString());
    }
    if (err != null) {
      variables.put(WorkloadSpec.STDERR, err.toString());
    }
    return in != null;
  }

  @Override
  public boolean hasDirectStdin() {
    return hasDirectStdin;
  }

  @Override
  public boolean hasTerminal() {
    return hasTerminal;
  }

  @Override
  public void resize(int rows, int columns) {
    workload.resize(rows, columns);
  }

  @Override
  public void signal(int number) {
    signals.unlessSuspended(number, () -> deliver(number));
    if (EXIT_REQUESTS.contains(number)) {
      signals.onExitRequested();
    }
  }

  /**
   * Sends SIGSTOP instead of SIGTSTP if there is no terminal, because the kernel discards SIGTSTP
   * for an orphaned process group. With a terminal, the warden is in the same session.
   */
  private void deliver(int number) {
    if (signals.isForProgramOnly(number)) {
      signals.send(new TaskSignal(number, SignalTarget.BATCH, /* step= */ null));
    } else if (hasTerminal) {
      workload.signal(number, Scope.GROUP);
    } else {
      signals.send(TaskSignal.toAll(number == SIGTSTP ? SIGSTOP : number));
    }
  }

  @Override
  public void grantOutput(int bytes) {
    workload.grantOutput(sharedCredit == null ? bytes : sharedCredit.onClientAck(bytes));
  }

  @Override
  public int inputCapacity() {
    return workload.inputCapacity(WorkloadStream.STDIN);
  }

  @Override
  public void write(byte[] bytes) {
    workload.write(WorkloadStream.STDIN, bytes);
  }

  @Override
  public void closeInput() {
    if (!hasTerminal) {
      workload.closeStream(WorkloadStream.STDIN);
    } else if (inputCapacity() > 0) {
      write(END_OF_INPUT);
    }
  }

  @Override
  public void closeOutput(int stream) {
    workload.closeStream(stream == 2 ? WorkloadStream.STDERR : WorkloadStream.STDOUT);
  }

  @Override
  public void hangUp() {
    workload.signal(SIGHUP, Scope.GROUP);
    signal(SIGCONT);
    signals.onExitRequested();
  }

  @Override
  public void kill() {
    workload.kill();
  }

  @Override
  public List<TcpSocket> listeningSockets() throws IOException {
    long pid = mainPid.getAsLong();
    return pid == 0 ? List.of() : new JobProcesses(pid).listeningSockets();
  }
}
