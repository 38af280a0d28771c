package dev.mosey.node.host;

import dev.mosey.node.files.daemon.TaskMount;
import dev.mosey.node.files.wire.Outcome;
import dev.mosey.node.host.WorkloadEvent.Packed;
import dev.mosey.node.keeper.KeeperException;
import dev.mosey.node.keeper.KeeperWorkload;
import dev.mosey.node.keeper.KeeperWorkload.Scope;
import dev.mosey.node.keeper.StartFailure;
import dev.mosey.node.keeper.WorkloadCgroups;
import dev.mosey.node.keeper.WorkloadExit;
import dev.mosey.node.keeper.WorkloadListener;
import dev.mosey.node.keeper.WorkloadSpec;
import dev.mosey.node.keeper.WorkloadStream;
import dev.mosey.node.keeper.WorkloadUsage;
import dev.mosey.node.stream.Attachment;
import dev.mosey.node.stream.StreamHandoverState;
import dev.mosey.node.user.Account;
import dev.mosey.policy.reason.ExitReasons;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.Attached;
import dev.mosey.protocol.job.Blob;
import dev.mosey.protocol.job.Exit;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.wire.Report.RefusalCode;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs a command as an OS process tree under the keeper.
 *
 * <p>In the migration modes {@code restart} and {@code never}, a pause stops the processes in
 * place; with {@code restart}, another node then runs the command from the beginning. In the modes
 * {@code checkpoint} and {@code live}, a pause checkpoints and terminates the processes, which are
 * later restored on this or another node; see {@link Checkpointer}.
 */
final class CommandWorkload implements Workload {
  private static final Logger LOG = LoggerFactory.getLogger(CommandWorkload.class);
  private static final int SIGTERM = 15;
  private static final int SIGKILL = 9;
  private static final int SIGCONT = 18;
  private static final int KILLED = 128 + SIGKILL;

  /** Peak memory below this is not reported as a default for later tasks of the array. */
  private static final long LARGE_BYTES = 256 << 20;

  private static final long HEED_PAUSE_NANOS = 5_000_000;

  /**
   * The pause ID that means no pause; also used to report a failed checkpoint of a running task.
   */
  private static final int NO_WISH = 0;

  private final WorkloadRequest order;
  private final WorkloadServices place;
  private final Consumer<WorkloadEvent> tell;

  /** Null if the job's migration mode has no checkpoints. */
  private final Checkpointer saving;

  /** The working directory of a job with staged files, otherwise null. */
  private final WorkDirectory work;

  /** Null unless the command runs in a mount of its home's files. */
  private final MountedFiles mounted;

  private final ControlLines control = new ControlLines();
  private long leaseBootMillis;
  private KeeperWorkload running;
  private long cpuMillisBefore;

  /** The PID of the main process, or 0 until the keeper reports it. */
  private long pid;

  /** The ID of the unanswered pause request, or {@link #NO_WISH}. */
  private int pausing;

  /**
   * True while the processes are stopped for a pause, which happens only without a checkpointer.
   */
  private boolean held;

  /** True while the task is suspended because the machine's owner is active. */
  private boolean rests;

  /** The number of freeze requests that the keeper has not confirmed yet. */
  private int freezes;

  /** True after a save request. An exit caused by that request does not finish the task. */
  private boolean asked;

  private boolean started;

  /** True once the most recent spawn has passed any helper and reached the program. */
  private boolean runs;

  /** Null unless the job has a progress pattern. */
  private final ProgressTracker progress;

  /** Bytes written during this attempt, indexed by file descriptor. */
  private final long[] written = new long[3];

  private boolean lapsed;
  private boolean discarded;
  private boolean isKilled;

  /** True if the program reads its client's stdin directly. */
  private boolean readsItself;

  /** The exit status, held while the task's files are stored; null before the exit. */
  private Exit over;

  private boolean overByItself;

  /** Connects the streams to a client; null if output goes only to the home. */
  private Attachment attachment;

  /** The client's stream state between a checkpoint and the next spawn. */
  private StreamHandoverState left;

  /** True while a dump waits for all pending input to reach the program's stdin pipe. */
  private boolean awaitsInput;

  /** Null unless output goes to both a client and the home. */
  private final SharedOutputCredit readers;

  private final MemoryLimit memory;

  /** The workload's cgroup directory, or null. */
  private Path group;

  CommandWorkload(WorkloadRequest order, WorkloadServices place, Consumer<WorkloadEvent> tell) {
    this.order = order;
    this.place = place;
    this.tell = tell;
    this.saving = Checkpointer.of(order, place, tell);
    boolean both = order.spec().attached() != null && order.spec().attached().goesHomeToo();
    this.readers = both ? new SharedOutputCredit() : null;
    this.memory = new MemoryLimit(order.spec().resources().memoryMb(), place.blocking(), tell);
    this.work = order.spec().staging() == null ? null : new WorkDirectory(order, place);
    this.progress = ProgressTracker.of(order, place);
    this.mounted = order.files() == null ? null : new MountedFiles(order, this::killProcesses);
  }

  @Override
  public synchronized void start(long leaseBootMillis) {
    this.leaseBootMillis = leaseBootMillis;
    Blob image = order.image() == null ? null : order.image().blob();
    boolean needsDisk = saving != null || work != null || order.spec().script() != null;
    if (needsDisk) {
      place.blocking().execute(() -> layAndSpawn(image, true));
    } else {
      spawn();
    }
  }

  @Override
  public synchronized HostHandoverState.Kept keep() {
    return new HostHandoverState.Kept(
        running == null ? 0 : running.id(),
        pid,
        cpuMillisBefore,
        over,
        overByItself,
        readers == null ? 0 : readers.ahead(),
        written[1],
        written[2],
        mounted == null ? null : mounted.mountId());
  }

  @Override
  public synchronized String adopt(HostHandoverState.Kept kept, long leaseBootMillis) {
    started = true;
    runs = true;
    cpuMillisBefore = kept.cpuMillis();
    written[1] = kept.stdout();
    written[2] = kept.stderr();
    if (saving instanceof CriuCheckpointer live) {
      live.adopted(kept.pid());
    }
    this.leaseBootMillis = leaseBootMillis;
    if (kept.ended() != null) {
      leave(kept.ended(), kept.itself());
      return null;
    }
    if (kept.body() == 0) {
      spawn();
      return null;
    }
    pid = kept.pid();
    running = place.keeper().adopt(kept.body(), new Listener());
    group = place.keeper().groups().find(groupName());
    lease(leaseBootMillis);
    if (order.spec().attached() == null) {
      return null;
    }
    if (readers != null) {
      readers.ahead(kept.clientAhead());
    }
    attachment = place.attachments().adopt(order.id(), left -> program(running, left));
    return attachment == null
        ? "the task's stdin and output streams were lost when the host's daemon was replaced by"
            + " another version"
        : null;
  }

  private AttachedProgram program(KeeperWorkload body, boolean ownInput) {
    boolean hasTerminal = order.spec().attached().terminal() != null;
    return new AttachedProgram(body, hasTerminal, ownInput, readers);
  }

  /**
   * Prepares the directories and spawns the command. Input files are staged only for the first
   * spawn, so that a program resumed on this node keeps its changes to them.
   */
  private void layAndSpawn(Blob image, boolean begins) {
    try {
      place.files().make(order);
      boolean comes = saving != null && saving.bringsFiles() && image != null;
      if (saving != null) {
        saving.lay(image);
        left = saving.streams();
        WorkloadEvent.Refused refused = saving.prepareFiles(image);
        if (refused != null) {
          tell.accept(refused);
          return;
        }
      }
      if (work != null && begins && !comes) {
        work.lay();
      }
    } catch (IOException | RuntimeException e) {
      tell.accept(WorkloadFactory.refusal(e));
      return;
    }
    spawn();
  }

  private synchronized void spawn() {
    if (discarded) {
      return;
    }
    JobSpec spec = order.spec();
    try {
      Path told = saving == null ? null : saving.told();
      Account account = place.files().users().account(spec.user());
      Map<String, String> environment =
          CommandLine.environment(order, place.node().toString(), told, account);
      if (saving != null) {
        saving.addDefaults(environment);
      }
      // The working directory may not exist until the image is restored.
      boolean isThere = work != null && Files.isDirectory(work.path());
      Path own = isThere ? work.path() : order.directory();
      Path directory = work == null ? order.cwd() : order.visible(own);
      group = place.keeper().groups().make(groupName(), spec.resources());
      if (group != null) {
        environment.put(WorkloadSpec.CGROUP, group.toString());
      }
      // The submitted PWD still names the submitter's directory.
      environment.replace("PWD", directory.toString());
      boolean hasInputFile = spec.attached() == null && spec.stdin() != null;
      Path input = hasInputFile ? place.files().lend(spec.user(), spec.stdin().sha256()) : null;
      WorkloadSpec.Builder builder =
          WorkloadSpec.of(command(directory, input))
              .environment(environment)
              .directory(mounted == null ? directory : Path.of("/"))
              .as(account)
              .nice(place.settings().nice())
              .leaseBootMillis(leaseBootMillis)
              .outputCreditBytes(place.settings().outputWindowBytes());
      if (reportsItsStart()) {
        builder.control();
      }
      if (spec.attached() != null) {
        attachStreams(builder, environment);
      } else if (input != null) {
        builder.stdinFile(input);
      }
      control.clear();
      pid = 0;
      runs = false;
      running = place.keeper().spawn(builder.build(), new Listener());
    } catch (KeeperException e) {
      RefusalCode code =
          e.reason() == KeeperException.Reason.TOO_LARGE ? RefusalCode.NOT_ABLE : RefusalCode.FULL;
      tell.accept(new WorkloadEvent.Refused(code, e.getMessage()));
    } catch (IllegalArgumentException e) {
      tell.accept(new WorkloadEvent.Refused(RefusalCode.NOT_ABLE, ErrorMessages.of(e)));
    } catch (IOException e) {
      String what = spec.script() == null ? "" : "cannot prepare the job's script: ";
      tell.accept(
          new WorkloadEvent.Refused(WorkloadFactory.refusal(e).code(), what + ErrorMessages.of(e)));
    }
  }

  private void attachStreams(WorkloadSpec.Builder builder, Map<String, String> environment) {
    Attached attached = order.spec().attached();
    Attached.Terminal terminal = attached.terminal();
    if (saving != null) {
      builder.stdinPipe();
    } else if (terminal == null) {
      readsItself = AttachedProgram.usePipes(attached, builder.stdinPipe(), environment);
    } else {
      builder.terminal(terminal.rows(), terminal.columns(), terminal.stderrApart());
    }
    builder.outputCreditBytes(place.attachments().windowBytes());
  }

  private List<String> command(Path directory, Path input) throws IOException {
    List<String> program = saving == null ? commandLine() : saving.command(commandLine());
    return mounted == null
        ? program
        : mounted.command(directory, input, saving instanceof CriuCheckpointer, program);
  }

  /** Whether the program is started by a helper, which reports on the control channel. */
  private boolean reportsItsStart() {
    return mounted != null || (saving != null && saving.isSteered());
  }

  /** The mount has lost the attempt's files. The exit is then reported as a loss. */
  private synchronized void killProcesses() {
    if (running != null) {
      running.kill();
    }
  }

  @Override
  public synchronized void willMoveTo(NodeName target) {
    if (saving instanceof CriuCheckpointer live) {
      live.willMoveTo(target);
    }
  }

  @Override
  public boolean isBlockedOnFiles() {
    return mounted != null && mounted.isBlocked();
  }

  private String groupName() {
    return order.id() + "-" + order.incarnation();
  }

  private List<String> commandLine() throws IOException {
    Blob script = order.spec().script();
    if (script == null) {
      return CommandLine.of(order);
    }
    String user = order.spec().user();
    Path kept = place.files().lend(user, script.sha256());
    return place.files().users().as(user, () -> CommandLine.ofScript(order, kept));
  }

  @Override
  public synchronized void lease(long leaseBootMillis) {
    this.leaseBootMillis = leaseBootMillis;
    if (running == null) {
      return;
    }
    if (leaseBootMillis == 0) {
      running.leaseFree();
    } else {
      running.leaseUntil(leaseBootMillis);
    }
  }

  @Override
  public synchronized void signal(int number) {
    if (running != null && !(rests && number == SIGCONT)) {
      running.signal(number, Scope.GROUP);
    }
  }

  /** Runs {@code kill} in a shell: the keeper has no frame for this rare operation. */
  @Override
  public synchronized void signalFirst(int number) {
    if (running != null && pid > 0) {
      place.blocking().execute(() -> kill(number, pid));
    }
  }

  private static void kill(int number, long pid) {
    try {
      new ProcessBuilder("/bin/sh", "-c", "kill -" + number + " " + pid)
          .redirectErrorStream(true)
          .redirectOutput(ProcessBuilder.Redirect.DISCARD)
          .start();
    } catch (IOException noShell) {
      LOG.warn("event=signal-not-sent pid={} why=\"{}\"", pid, noShell.getMessage());
    }
  }

  @Override
  public synchronized void terminate() {
    asked = false;
    if (running == null) {
      kill();
      return;
    }
    rests = false;
    running.thaw();
    running.signal(SIGTERM, Scope.GROUP);
  }

  @Override
  public synchronized void kill() {
    asked = false;
    isKilled = true;
    if (readers != null) {
      readers.waitForHomeAlone();
    }
    if (mounted != null) {
      mounted.releaseAfterGrace();
    }
    if (running != null) {
      running.kill();
    } else if (over == null) {
      discarded = true; // Prevents a spawn in progress after the exit is reported.
      tell.accept(new WorkloadEvent.Ended(Exit.signal(SIGKILL), cpuMillisBefore, false));
    }
  }

  @Override
  public synchronized void willBeStored() {
    if (saving != null) {
      saving.willBeStored();
    }
  }

  @Override
  public synchronized void pause(int request) {
    if (running == null) {
      tell.accept(new WorkloadEvent.NotPaused(request, "the task is not running"));
    } else if (saving != null && saving.unable() != null) {
      tell.accept(new WorkloadEvent.NotPaused(request, saving.unable()));
    } else if (saving != null) {
      pausing = request;
      if (rests) {
        running.thaw(); // It must run to checkpoint.
      }
      if (!askToSave(request, false)) {
        place.blocking().execute(() -> askWhenItHeeds(request));
      }
    } else {
      pausing = request;
      held = true;
      stand();
    }
  }

  @Override
  public synchronized void rest(boolean now) {
    boolean changes = rests != now;
    rests = now;
    if (changes && runs && (saving == null || pausing == 0)) {
      stand();
    }
  }

  /** Freezes the processes if the task is paused or suspended, and thaws them otherwise. */
  private void stand() {
    if (running == null) {
      return;
    }
    if (held || rests) {
      freezes++;
      running.freeze();
    } else {
      running.thaw();
    }
  }

  /**
   * Requests a save if the program is ready for it.
   *
   * @param blocks true if SIGTERM has been blocked long enough to be considered deliberate
   * @return false if the caller should retry
   */
  private synchronized boolean askToSave(int request, boolean blocks) {
    if (pausing != request || running == null) {
      return true;
    }
    asked = saving.ask(running, pid, blocks);
    return asked;
  }

  /** Retries until the request is sent, the program exits or the pause is cancelled. */
  private void askWhenItHeeds(int request) {
    SigtermMaskDetector block = SigtermMaskDetector.NONE;
    while (!askToSave(request, block.isForGood())) {
      LockSupport.parkNanos(HEED_PAUSE_NANOS);
      block = block.lookingAt(pid());
    }
  }

  private synchronized long pid() {
    return pid;
  }

  private synchronized Attachment attachment() {
    return attachment;
  }

  /** Cancels the pause. If the program still saves and exits, it is restarted on this node. */
  @Override
  public synchronized void unpause() {
    boolean stood = saving == null && pausing != 0;
    pausing = 0;
    if (stood || rests) {
      held = false;
      stand();
    }
  }

  @Override
  public synchronized void resume(Packed from) {
    if (from != null) {
      place.blocking().execute(() -> layAndSpawn(from.blob(), false));
    } else {
      held = false;
      stand();
    }
  }

  @Override
  public synchronized void checkpoint() {
    if (running == null || pausing != 0) {
      return;
    }
    if (rests) {
      tell.accept(new WorkloadEvent.NotPaused(NO_WISH, "the task is suspended"));
    } else if (saving != null && saving.unable() != null) {
      tell.accept(new WorkloadEvent.NotPaused(NO_WISH, saving.unable()));
    } else if (saving instanceof CriuCheckpointer live) {
      live.keep(running);
    } else {
      tick();
    }
  }

  @Override
  public synchronized void grant(int bytes) {
    if (running != null) {
      running.grantOutput(readers == null ? bytes : readers.home(bytes));
    }
  }

  @Override
  public boolean wantsLooks() {
    return saving != null;
  }

  @Override
  public synchronized void tick() {
    if (saving != null && running != null && pausing == 0 && !rests) {
      saving.look(running);
    }
  }

  @Override
  public synchronized void discard() {
    discarded = true;
    if (running != null) {
      running.kill();
    }
    if (mounted != null) {
      mounted.release();
    }
    if (saving != null || work != null || order.spec().script() != null) {
      place.blocking().execute(() -> place.files().delete(order.directory()));
    }
    if (group != null) {
      place.blocking().execute(() -> place.keeper().groups().remove(group));
    }
  }

  private synchronized void ended(WorkloadExit exit) {
    running = null;
    cpuMillisBefore += (exit.userMicros() + exit.systemMicros()) / 1000;
    if (attachment != null && (discarded || lapsed)) {
      attachment.close();
    }
    if (discarded) {
      return;
    }
    boolean saved = asked && saving.hasSaved(exit);
    // An exit after the pause was cancelled is the program's own, not a failed save.
    boolean unsaved = asked && pausing != 0 && !saved && exit.hasHeard(SIGTERM);
    asked = false;
    if (saved && attachment != null) {
      StreamHandoverState streams = attachment.leave(order.id());
      left = streams == null ? null : streams.elsewhere();
      attachment = null;
    }
    if (saved && pausing != 0) {
      int request = pausing;
      pausing = 0;
      afterFiles(() -> saving.packSaved(request, left, this::spawn));
    } else if (saved) {
      if (mounted == null) {
        spawn();
      } else {
        afterFiles(this::spawn);
      }
    } else if (lapsed) {
      tell.accept(WorkloadEvent.Lost.leaseLapsed(cpuMillisBefore));
    } else {
      boolean itself = WorkloadEvent.Ended.byItself(exit);
      Exit how = WorkloadEvent.Ended.exit(exit);
      if (unsaved && how.shellStatus() != KILLED) {
        how = how.withReason(ExitReasons.NOT_SAVED);
      }
      if (how.shellStatus() == KILLED && group != null && WorkloadCgroups.hasRunOut(group)) {
        how = how.withReason(ExitReasons.memoryLimit(order.spec().resources().memoryMb()));
      }
      if (exit.peakRssBytes() >= LARGE_BYTES) {
        // The peak becomes the default memory request for later tasks of the array.
        tell.accept(new WorkloadEvent.Usage(cpuMillisBefore, exit.peakRssBytes(), 0));
      }
      if (work == null && mounted == null) {
        tell.accept(new WorkloadEvent.Ended(how, cpuMillisBefore, itself));
      } else {
        leave(how, itself);
      }
    }
  }

  @Override
  public synchronized void told(Exit exit) {
    if (attachment != null) {
      attachment.ended(exit);
    }
  }

  /** Reports the exit once the task's writes and result files are stored. */
  private synchronized void leave(Exit how, boolean itself) {
    over = how;
    overByItself = itself;
    place
        .blocking()
        .execute(
            () -> {
              TaskMount.Result result = mounted == null ? null : mounted.finish().join();
              if (result != null && result.outcome() == Outcome.LOST) {
                reportLoss(how, result.reason());
                return;
              }
              Exit exit = result == null ? how : mounted.judge(how, result);
              WorkDirectory.Left left =
                  work == null ? new WorkDirectory.Left(exit, null) : work.leave(exit);
              tell.accept(
                  new WorkloadEvent.Ended(left.exit(), cpuMillisBefore, itself, left.files()));
            });
  }

  /** Reports that writes were lost. A task killed by its host is reported as exited instead. */
  private synchronized void reportLoss(Exit how, String reason) {
    if (isKilled) {
      tell.accept(
          new WorkloadEvent.Ended(
              Exit.signal(SIGKILL).withReason(how.reason()), cpuMillisBefore, false));
      return;
    }
    if (attachment != null) {
      attachment.close();
    }
    tell.accept(WorkloadEvent.Lost.of(reason, cpuMillisBefore));
  }

  /** Runs the next step for a checkpointed program once its writes have reached the home. */
  private void afterFiles(Runnable next) {
    place
        .blocking()
        .execute(
            () -> {
              if (mounted == null || mounted.finish().join().outcome() == Outcome.DELIVERED) {
                next.run();
              } else {
                leave(Exit.code(0), false);
              }
            });
  }

  /** Receives keeper events on the keeper's threads. */
  private final class Listener implements WorkloadListener {
    @Override
    public void started(KeeperWorkload body, long startedPid) {
      synchronized (CommandWorkload.this) {
        running = body;
        pid = startedPid;
      }
      // A helper reports the program's start on the control channel instead.
      if (!reportsItsStart()) {
        begun(body);
      }
    }

    private void begun(KeeperWorkload body) {
      synchronized (CommandWorkload.this) {
        if (runs) {
          return;
        }
        runs = true;
        if (order.spec().attached() != null) {
          AttachedProgram program = program(body, readsItself);
          attachment =
              left == null
                  ? place.attachments().open(order.id(), program)
                  : place.attachments().bring(left, program);
          left = null;
        }
        if (rests && pausing == 0) {
          stand();
        }
        if (started) {
          return;
        }
        started = true;
      }
      tell.accept(new WorkloadEvent.Started());
    }

    @Override
    public void control(KeeperWorkload body, byte[] bytes) {
      body.grantControl(bytes.length);
      synchronized (CommandWorkload.this) {
        for (String line : control.add(bytes)) {
          if (saving instanceof CriuCheckpointer live) {
            hear(body, live, line);
          } else if (HelperStatus.of(line) instanceof HelperStatus.NotStarted failed) {
            notStarted(failed);
          } else {
            begun(body);
          }
        }
      }
    }

    private void hear(KeeperWorkload body, CriuCheckpointer live, String line) {
      switch (HelperStatus.of(line)) {
        case HelperStatus.Up up -> {
          live.runs();
          begun(body);
        }
        case HelperStatus.Plain plain -> {
          live.cannot(plain.why());
          begun(body);
        }
        case HelperStatus.Saved done -> live.saved();
        case HelperStatus.Kept kept -> {
          live.kept(true, written[1], written[2]);
          if (attachment != null) {
            attachment.hold(false);
          }
        }
        case HelperStatus.Input input -> {
          awaitsInput = true;
          if (attachment != null) {
            attachment.hold(true);
          }
          giveAll(body, live);
        }
        case HelperStatus.Unable unable -> notSaved(live, unable.why());
        case HelperStatus.NotStarted failed -> notStarted(failed);
      }
    }

    private void notStarted(HelperStatus.NotStarted failed) {
      discarded = true; // The helper's exit is not the program's.
      boolean isFirstStart = order.image() == null && !started;
      RefusalCode code =
          failed.code() == RefusalCode.RESTORE_FAILED && isFirstStart
              ? RefusalCode.NOT_ABLE
              : failed.code();
      tell.accept(new WorkloadEvent.Refused(code, failed.why()));
    }

    private void giveAll(KeeperWorkload body, CriuCheckpointer live) {
      boolean isTaken = body.room(WorkloadStream.STDIN) == KeeperWorkload.INPUT_WINDOW_BYTES;
      if (!awaitsInput || !isTaken) {
        return;
      }
      awaitsInput = false;
      live.hasAllInput(body);
    }

    private void notSaved(CriuCheckpointer live, String why) {
      asked = false;
      awaitsInput = false;
      live.kept(false, 0, 0);
      if (attachment != null) {
        attachment.hold(false);
      }
      tell.accept(new WorkloadEvent.NotPaused(pausing, why));
      pausing = 0;
      if (rests) {
        stand();
      }
    }

    @Override
    public void output(KeeperWorkload body, WorkloadStream stream, byte[] bytes) {
      // Output can arrive before the helper's start notification.
      begun(body);
      Attachment attached = attachment();
      int number = stream == WorkloadStream.STDERR ? 2 : 1;
      written[number] += bytes.length;
      if (progress != null) {
        progress.wrote(number, bytes);
      }
      if (attached != null) {
        attached.output(number, bytes);
      }
      if (attached == null || readers != null) {
        tell.accept(new WorkloadEvent.Output(number, bytes));
      }
    }

    @Override
    public void room(KeeperWorkload body, WorkloadStream stream) {
      Attachment attached = attachment();
      if (attached != null) {
        attached.roomForInput();
      }
      synchronized (CommandWorkload.this) {
        if (saving instanceof CriuCheckpointer live) {
          giveAll(body, live);
        }
      }
    }

    @Override
    public void stopped(KeeperWorkload body) {
      Attachment attached = attachment();
      if (attached != null) {
        attached.stopped();
      }
    }

    @Override
    public void exited(KeeperWorkload body, WorkloadExit exit) {
      ended(exit);
    }

    @Override
    public void refused(KeeperWorkload body, StartFailure refusal) {
      tell.accept(WorkloadEvent.Refused.of(refusal));
    }

    @Override
    public void lost(KeeperWorkload body, String reason) {
      Attachment attached = attachment();
      if (attached != null) {
        attached.close();
      }
      synchronized (CommandWorkload.this) {
        tell.accept(
            lapsed
                ? WorkloadEvent.Lost.leaseLapsed(cpuMillisBefore)
                : WorkloadEvent.Lost.of(reason, cpuMillisBefore));
      }
    }

    @Override
    public void frozen(KeeperWorkload body) {
      int request;
      synchronized (CommandWorkload.this) {
        // Only the reply to the latest freeze counts, since earlier ones may have been thawed.
        if (--freezes > 0 || pausing == 0 || saving != null) {
          return;
        }
        request = pausing;
        pausing = 0;
      }
      tell.accept(new WorkloadEvent.Paused(request, null));
    }

    @Override
    public void leaseLapsed(KeeperWorkload body) {
      synchronized (CommandWorkload.this) {
        lapsed = true;
      }
    }

    @Override
    public void usage(KeeperWorkload body, WorkloadUsage usage) {
      String far = progress == null ? null : progress.news();
      if (far != null) {
        tell.accept(new WorkloadEvent.Progress(far));
      }
      tell.accept(
          new WorkloadEvent.Usage(
              cpuMillisBefore + usage.cpuMicros() / 1000, usage.rssBytes(), usage.processes()));
      memory.look(usage.rssBytes(), CommandWorkload.this::pid);
    }
  }
}
