package dev.mosey.node.host.command;

import dev.mosey.node.host.workload.WorkloadEvent;
import dev.mosey.node.host.workload.WorkloadRequest;
import dev.mosey.node.host.workload.WorkloadServices;
import dev.mosey.node.keeper.KeeperWorkload;
import dev.mosey.node.keeper.WorkloadSpec;
import dev.mosey.node.keeper.WorkloadStream;
import dev.mosey.node.stream.Attachment;
import dev.mosey.node.stream.Attachments;
import dev.mosey.node.stream.StreamHandoverState;
import dev.mosey.protocol.job.Attached;
import java.nio.charset.StandardCharsets;
import java.util.Map;
import java.util.function.Consumer;
import java.util.function.LongSupplier;

/**
 * Routes a command's output to its home, its attached client or both, and carries the client's
 * connection over checkpoints and handovers.
 *
 * <p>The keeper's thread delivers stream events without a lock. The connection changes only under
 * the lock of {@link CommandWorkload}.
 */
final class CommandStreams {
  private final WorkloadRequest request;
  private final LongSupplier mainPid;
  private final CommandSignals signals;
  private final Attachments attachments;
  private final Consumer<WorkloadEvent> events;

  /** Null unless output goes to both a client and the home. */
  private final SharedOutputCredit sharedCredit;

  /** Null unless the job has a progress pattern. */
  private final ProgressTracker progress;

  /** Bytes written during this attempt, indexed by file descriptor. */
  private final long[] bytesWritten = new long[3];

  /** True if the program reads its client's stdin directly. */
  private boolean hasDirectStdin;

  /** Connects the streams to a client; null if output goes only to the home. */
  private volatile Attachment attachment;

  /** The client's stream state between a checkpoint and the next spawn. */
  private StreamHandoverState streamState;

  CommandStreams(
      WorkloadRequest request,
      WorkloadServices services,
      Consumer<WorkloadEvent> events,
      LongSupplier mainPid,
      CommandSignals signals) {
    this.signals = signals;
    this.mainPid = mainPid;
    this.request = request;
    this.attachments = services.attachments();
    this.events = events;
    Attached attached = request.spec().attached();
    this.sharedCredit =
        attached != null && attached.goesHomeToo() ? new SharedOutputCredit() : null;
    this.progress = ProgressTracker.of(request, services);
  }

  /** Chooses the pipes or the terminal for the next spawn of an attached command. */
  void configureAttached(WorkloadSpec.Builder builder, Map<String, String> environment) {
    Attached attached = request.spec().attached();
    Attached.Terminal terminal = attached.terminal();
    if (request.spec().move().saves()) {
      builder.stdinPipe();
    } else if (terminal == null) {
      hasDirectStdin =
          AttachedProgram.connectLocalPipes(attached, builder.stdinPipe(), environment);
    } else {
      builder.terminal(terminal.rows(), terminal.columns(), terminal.stderrApart());
    }
    if (attached.pipes() != null && attached.pipes().sharesOutput() && !attached.goesHomeToo()) {
      // Only a single pipe keeps the order of the writes. The keeper sets up stdout first.
      environment.putIfAbsent(WorkloadSpec.STDERR, "/proc/self/fd/1");
    }
    builder.outputCreditBytes(attachments.windowBytes());
  }

  /** Connects a program that has just started to its client, if the job has one. */
  void connect(KeeperWorkload workload) {
    if (request.spec().attached() == null) {
      return;
    }
    AttachedProgram program = attachedProgram(workload, hasDirectStdin);
    attachment =
        streamState == null
            ? attachments.open(request.id(), program)
            : attachments.restore(streamState, program);
    streamState = null;
  }

  /** Takes over the client from the previous daemon, and returns false if its streams are lost. */
  boolean adoptClient(KeeperWorkload workload, long clientLead) {
    if (request.spec().attached() == null) {
      return true;
    }
    if (sharedCredit != null) {
      sharedCredit.restoreClientLead(clientLead);
    }
    attachment =
        attachments.adopt(request.id(), directStdin -> attachedProgram(workload, directStdin));
    return attachment != null;
  }

  private AttachedProgram attachedProgram(KeeperWorkload workload, boolean directStdin) {
    boolean hasTerminal = request.spec().attached().terminal() != null;
    return new AttachedProgram(workload, signals, mainPid, hasTerminal, directStdin, sharedCredit);
  }

  /** Disconnects the client of a checkpointed program, and keeps its state for the next spawn. */
  void detach() {
    if (attachment != null) {
      StreamHandoverState state = attachment.handOver(request.id());
      streamState = state == null ? null : state.withEofUndelivered();
      attachment = null;
    }
  }

  StreamHandoverState detachedState() {
    return streamState;
  }

  /** Sets the state from an image. Needs no lock, because no program is running. */
  void restoreDetachedState(StreamHandoverState state) {
    streamState = state;
  }

  /** Runs the action if the program has an attachment, even if no client is connected. */
  void ifAttached(Consumer<Attachment> action) {
    Attachment client = attachment;
    if (client != null) {
      action.accept(client);
    }
  }

  void onOutput(WorkloadStream stream, byte[] bytes) {
    Attachment client = attachment;
    int descriptor = stream == WorkloadStream.STDERR ? 2 : 1;
    bytesWritten[descriptor] += bytes.length;
    if (progress != null) {
      progress.onOutput(descriptor, bytes);
    }
    if (client != null) {
      client.onOutput(descriptor, bytes);
    }
    if (client == null || sharedCredit != null) {
      events.accept(new WorkloadEvent.Output(descriptor, bytes));
    }
  }

  /** Adds a line of Mosey's own to the stored stderr. Thread-safe. */
  void warn(String line) {
    events.accept(new WorkloadEvent.Output(2, line.getBytes(StandardCharsets.UTF_8)));
  }

  void reportProgress() {
    String line = progress == null ? null : progress.poll();
    if (line != null) {
      events.accept(new WorkloadEvent.Progress(line));
    }
  }

  /** Records bytes acknowledged by the home, and returns the credit to grant. */
  int onHomeAck(int bytes) {
    return sharedCredit == null ? bytes : sharedCredit.onHomeAck(bytes);
  }

  void stopWaitingForClient() {
    if (sharedCredit != null) {
      sharedCredit.ignoreClient();
    }
  }

  long clientLead() {
    return sharedCredit == null ? 0 : sharedCredit.clientLead();
  }

  long stdoutBytes() {
    return bytesWritten[1];
  }

  long stderrBytes() {
    return bytesWritten[2];
  }

  void restoreByteCounts(long stdout, long stderr) {
    bytesWritten[1] = stdout;
    bytesWritten[2] = stderr;
  }
}
