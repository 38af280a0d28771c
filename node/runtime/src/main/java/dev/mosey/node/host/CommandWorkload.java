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
 * Any program of the operating system.
 *
 * <p>{@code restart}: a pause stops it where it is; elsewhere it begins again. {@code never}: the
 * same, and it goes on there. {@code checkpoint}, {@code live}: a pause ends it, packed, and it is
 * started again from that, here or elsewhere; see {@link Checkpointer}.
 */
final class CommandWorkload implements Workload {
  private static final Logger LOG = LoggerFactory.getLogger(CommandWorkload.class);
  private static final int SIGTERM = 15;
  private static final int SIGKILL = 9;
  private static final int SIGCONT = 18;
  private static final int KILLED = 128 + SIGKILL;

  /** Of less memory no machine runs short. */
  private static final long LARGE_BYTES = 256 << 20;

  private static final long HEED_PAUSE_NANOS = 5_000_000;

  /** In place of a wish to pause: a checkpoint could not be taken. */
  private static final int NO_WISH = 0;

  private final WorkloadRequest order;
  private final WorkloadServices place;
  private final Consumer<WorkloadEvent> tell;

  /** Null where it can't be packed. */
  private final Checkpointer saving;

  /** Where it runs, when its files are brought to it; else null. */
  private final WorkDirectory work;

  /** Null unless it runs in a mount of its home's files. */
  private final MountedFiles mounted;

  private final ControlLines control = new ControlLines();
  private long leaseBootMillis;
  private KeeperWorkload running;
  private long cpuMillisBefore;

  /** Of what runs; 0 = not told yet. */
  private long pid;

  /** The wish to pause that waits for its answer; {@link #NO_WISH} = none. */
  private int pausing;

  /** It stands still for a pause: it knows of no other way. */
  private boolean held;

  /** It stands still for the owner of this machine. */
  private boolean rests;

  /** How many freezes have not been answered yet. */
  private int freezes;

  /** It was asked to save itself: an end because of that is none. */
  private boolean asked;

  private boolean started;

  /** What was spawned last has come to its program. */
  private boolean runs;

  /** What it says of itself by what it prints; or null. */
  private final ProgressTracker progress;

  /** So many bytes to each stream since it was made. */
  private final long[] written = new long[3];

  private boolean lapsed;
  private boolean discarded;
  private boolean isKilled;

  /** Its standard input is its client's own. */
  private boolean readsItself;

  /** How it has ended, while its files are packed; null before. */
  private Exit over;

  private boolean overByItself;

  /** Through which its streams go, or null: to its home. */
  private Attachment attachment;

  /** Its client's streams, while nothing runs that has them. */
  private StreamHandoverState left;

  /** It waits, packed but for that, until all input that was sent to it is there. */
  private boolean awaitsInput;

  /** Of what goes to its client and to its home; or null. */
  private final SharedOutputCredit readers;

  private final MemoryLimit memory;

  /** The control group in which it runs, or null. */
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

  /** It begins with the files that it was given, and goes on here with what it has made of them. */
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
      // Its own may come with its image.
      boolean isThere = work != null && Files.isDirectory(work.path());
      Path own = isThere ? work.path() : order.directory();
      Path directory = work == null ? order.cwd() : order.visible(own);
      group = place.keeper().groups().make(groupName(), spec.resources());
      if (group != null) {
        environment.put(WorkloadSpec.CGROUP, group.toString());
      }
      // It came along, and says where its user was.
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

  /** No keeper has this, and it is rare. */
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
      discarded = true; // else what is being unpacked could still be started after its end was told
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
        running.thaw(); // it has a part in that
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

  /** It stands still while anything wants that, and else runs. */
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
   * Asks it to save itself, once that can be done.
   *
   * @param blocks whether it has held the wish back for so long that it is no passing state
   * @return false when it is too early
   */
  private synchronized boolean askToSave(int request, boolean blocks) {
    if (pausing != request || running == null) {
      return true;
    }
    asked = saving.ask(running, pid, blocks);
    return asked;
  }

  /** Until it is asked, has ended, or the wish is withdrawn after its grace. */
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

  /** The wish is withdrawn: should it save and exit all the same, it is started again here. */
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
    // After its grace the wish was withdrawn, and it has gone on for reasons of its own.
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
        // For those of its array that come after it.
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

  /** Its end is told when the files that it leaves behind are safe. */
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

  /** A task that its host has killed has ended, whatever became of its last writes. */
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

  /** Continues with a program that has saved itself, once its writes are at home. */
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

  /** Told by the keeper, on its threads. */
  private final class Listener implements WorkloadListener {
    @Override
    public void started(KeeperWorkload body, long startedPid) {
      synchronized (CommandWorkload.this) {
        running = body;
        pid = startedPid;
      }
      // What is steered says itself when its program runs.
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
      discarded = true; // The helper's exit is not that of a program.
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
      // What it writes may overtake the word that it runs.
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
        // The answer to an earlier freeze, which was thawed since, proves nothing.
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
