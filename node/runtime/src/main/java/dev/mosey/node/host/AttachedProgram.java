package dev.mosey.node.host;

import dev.mosey.node.keeper.KeeperWorkload;
import dev.mosey.node.keeper.KeeperWorkload.Scope;
import dev.mosey.node.keeper.WorkloadSpec;
import dev.mosey.node.keeper.WorkloadStream;
import dev.mosey.node.stream.Attachment;
import dev.mosey.protocol.job.Attached;
import dev.mosey.protocol.job.Pipes;
import java.nio.file.Path;
import java.util.Map;

/** A command of the operating system, for the client that is attached to it. */
final class AttachedProgram implements Attachment.Program {
  private static final int SIGHUP = 1;
  private static final int SIGCONT = 18;
  private static final int SIGSTOP = 19;
  private static final int SIGTSTP = 20;

  /** What a terminal takes for the end of its input: Ctrl-D. */
  private static final byte[] END_OF_INPUT = {4};

  private final KeeperWorkload body;
  private final boolean hasTerminal;
  private final boolean readsItself;
  private final SharedOutputCredit readers;

  /**
   * A program that has begun.
   *
   * @param readers of what it writes, if its home keeps that too; or null
   */
  AttachedProgram(
      KeeperWorkload body, boolean hasTerminal, boolean readsItself, SharedOutputCredit readers) {
    this.body = body;
    this.hasTerminal = hasTerminal;
    this.readsItself = readsItself;
    this.readers = readers;
  }

  /**
   * Gives the program itself what its client has on this machine, but for what has to pass here to
   * be kept; returns whether its standard input is among it.
   */
  static boolean usePipes(
      Attached wish, WorkloadSpec.Builder builder, Map<String, String> variables) {
    Pipes pipes = wish.pipes();
    if (pipes == null) {
      return false;
    }
    Path in = pipes.pathIn();
    Path out = wish.goesHomeToo() ? null : pipes.pathOut();
    Path err = wish.goesHomeToo() ? null : pipes.pathErr();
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
  public boolean readsItself() {
    return readsItself;
  }

  @Override
  public boolean hasTerminal() {
    return hasTerminal;
  }

  @Override
  public void resize(int rows, int columns) {
    body.resize(rows, columns);
  }

  /**
   * The kernel drops SIGTSTP where nobody of the same session could wake the program again; with a
   * terminal its warden could.
   */
  @Override
  public void signal(int number) {
    body.signal(number == SIGTSTP && !hasTerminal ? SIGSTOP : number, Scope.GROUP);
  }

  @Override
  public void grant(int bytes) {
    body.grantOutput(readers == null ? bytes : readers.client(bytes));
  }

  @Override
  public int room() {
    return body.room(WorkloadStream.STDIN);
  }

  @Override
  public void write(byte[] bytes) {
    body.write(WorkloadStream.STDIN, bytes);
  }

  @Override
  public void end() {
    if (!hasTerminal) {
      body.end(WorkloadStream.STDIN);
    } else if (room() > 0) {
      write(END_OF_INPUT);
    }
  }

  @Override
  public void unread(int stream) {
    body.end(stream == 2 ? WorkloadStream.STDERR : WorkloadStream.STDOUT);
  }

  @Override
  public void hangUp() {
    body.signal(SIGHUP, Scope.GROUP);
    body.signal(SIGCONT, Scope.GROUP);
  }

  @Override
  public void kill() {
    body.kill();
  }
}
