package dev.mosey.node.host;

import dev.mosey.node.host.WorkloadEvent.Packed;
import dev.mosey.node.keeper.KeeperWorkload;
import dev.mosey.node.keeper.KeeperWorkload.Scope;
import dev.mosey.node.keeper.WorkloadExit;
import dev.mosey.node.stream.StreamHandoverState;
import dev.mosey.protocol.image.DirectoryImage;
import dev.mosey.protocol.job.Blob;
import dev.mosey.protocol.json.Json;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Checkpoints and restores a command. This base class implements application-level checkpoints: on
 * SIGTERM the program saves its state to its checkpoint directory and exits with {@value #SAVED}.
 * The directory is archived, and the program is restarted from it on this or another node. A
 * running program can also commit a checkpoint by renaming a subdirectory to {@value #COMMIT}.
 *
 * <p>Guarded by the caller's lock unless noted otherwise.
 */
class Checkpointer {
  /** The exit code with which a program reports that it has written a checkpoint. */
  static final int SAVED = 85;

  /** The name under which a running program commits a checkpoint. */
  static final String COMMIT = "commit";

  private static final String STREAMS = "streams";

  private static final Logger LOG = LoggerFactory.getLogger(Checkpointer.class);
  private static final int SIGTERM = 15;

  final WorkloadRequest order;
  final WorkloadServices place;
  final Consumer<WorkloadEvent> tell;
  final CheckpointDirectory checkpoints;

  private boolean taking;

  Checkpointer(WorkloadRequest order, WorkloadServices place, Consumer<WorkloadEvent> tell) {
    this.order = order;
    this.place = place;
    this.tell = tell;
    this.checkpoints = new CheckpointDirectory(order, place);
  }

  /**
   * Returns the checkpointer for the job's migration mode, or null if that mode has no checkpoints.
   */
  static Checkpointer of(
      WorkloadRequest order, WorkloadServices place, Consumer<WorkloadEvent> tell) {
    return switch (order.spec().move()) {
      case CHECKPOINT -> new Checkpointer(order, place, tell);
      case LIVE -> new CriuCheckpointer(order, place, tell);
      case NEVER, RESTART, UNKNOWN -> null;
    };
  }

  /** Returns why the command cannot be checkpointed on this node, or null if it can. */
  String unable() {
    return null;
  }

  /** Returns the command line that runs the program, including any helper. */
  List<String> command(List<String> program) throws IOException {
    return program;
  }

  /** Returns the value of {@code MOSEY_CHECKPOINT_DIR}, or null to leave it unset. */
  Path told() {
    return checkpoints.path();
  }

  boolean isSteered() {
    return false;
  }

  /** Returns true if images include the staged working directory. */
  boolean bringsFiles() {
    return false;
  }

  /**
   * Fills the checkpoint directory from the image, or clears it if the image is null. Blocks on
   * disk I/O and needs no lock.
   */
  void lay(Blob image) throws IOException {
    checkpoints.unpack(image);
  }

  /**
   * Prepares the files outside the image for the program to resume. Blocks; call after {@link
   * #lay}.
   *
   * @return why the program must not resume, or null
   */
  WorkloadEvent.Refused prepareFiles(Blob image) throws IOException {
    return null;
  }

  /**
   * Returns the attached client's stream state from the image, or null. Call after {@link #lay}.
   */
  final StreamHandoverState streams() throws IOException {
    byte[] came = checkpoints.take(STREAMS);
    StreamHandoverState streams = came == null ? null : Json.parse(came, StreamHandoverState.class);
    // The program could have forged the file to hijack another task's client.
    return streams == null || !streams.id().equals(order.id()) ? null : streams;
  }

  /**
   * Asks the program to checkpoint and exit. SIGTERM is sent only when it would not kill the
   * program: a new process may not have installed its handler yet, and a migration must not kill a
   * program that has none.
   *
   * @param pid the main process, or 0 if not yet known
   * @param blocks true if SIGTERM has been blocked long enough to be considered deliberate
   * @return false if the program is not ready and the caller should retry
   */
  boolean ask(KeeperWorkload running, long pid, boolean blocks) {
    if (pid == 0) {
      return false;
    }
    SigtermHandling heeds = SigtermHandling.sigterm(pid);
    if (heeds == SigtermHandling.NOT || heeds == SigtermHandling.BLOCKS && !blocks) {
      return false;
    }
    running.signal(SIGTERM, Scope.GROUP);
    return true;
  }

  /** Returns true if the exit that follows a save request indicates a complete checkpoint. */
  boolean hasSaved(WorkloadExit exit) {
    return !exit.signalled() && exit.value() == SAVED;
  }

  /** Takes a checkpoint of the running program, if one is available or due. */
  void look(KeeperWorkload running) {
    if (!taking) {
      take(-1, -1);
    }
  }

  /**
   * Archives the committed checkpoint in the background and reports {@link
   * WorkloadEvent.Checkpointed}.
   *
   * @param stdout bytes written to stdout at the checkpoint, or -1 for all output reported so far
   * @param stderr the same for stderr
   */
  final void take(long stdout, long stderr) {
    taking = true;
    place.blocking().execute(() -> takeCommitted(stdout, stderr));
  }

  private void takeCommitted(long stdout, long stderr) {
    try {
      takeAndPack(stdout, stderr);
    } catch (IOException | RuntimeException e) {
      LOG.warn("event=checkpoint-not-taken id={} reason=\"{}\"", order.id(), ErrorMessages.of(e));
      notTaken(ErrorMessages.of(e));
    } finally {
      taken();
    }
  }

  private void takeAndPack(long stdout, long stderr) throws IOException {
    // The next commit must not replace the detached directory while it is being archived.
    synchronized (checkpoints) {
      if (!checkpoints.takeAway()) {
        return;
      }
      Packed packed = checkpoints.pack(true, named -> {});
      tell.accept(
          new WorkloadEvent.Checkpointed(new Packed(packed.blob(), format(), stdout, stderr)));
      checkpoints.forget();
      taken(packed.blob());
    }
  }

  /** Reports a committed checkpoint that could not be archived. Called on any thread. */
  private void notTaken(String why) {
    tell.accept(new WorkloadEvent.CheckpointFailed(why));
  }

  /** Adds the variables that this kind of checkpoint needs to the program's environment. */
  void addDefaults(Map<String, String> environment) {}

  /** Announces that the next image is stored, so that it may be restored much later. */
  void willBeStored() {}

  /** Called on any thread after a checkpoint of the running program has been archived. */
  void taken(Blob image) {}

  /**
   * Lets a subclass add files to the checkpoint of an exited program just before it is archived.
   */
  void complete() throws IOException {}

  /** Returns the image format, which determines the nodes that can restore the image. */
  String format() {
    return DirectoryImage.FORMAT;
  }

  /** Returns how long the program has been paused by the current save request. */
  long stoodMillis() {
    return 0;
  }

  /** Called on any thread when background archiving finishes, successfully or not. */
  void taken() {
    taking = false;
  }

  /**
   * Archives the checkpoint of a program that has saved its state and exited. May be called on any
   * thread.
   *
   * @param streams the attached client's stream state to include in the image, or null
   * @param again restarts the program if archiving fails
   */
  final void packSaved(int request, StreamHandoverState streams, Runnable again) {
    synchronized (checkpoints) {
      pack(request, streams, again);
    }
  }

  private void pack(int request, StreamHandoverState streams, Runnable again) {
    boolean commits = false;
    try {
      if (streams != null) {
        checkpoints.add(STREAMS, Json.bytes(streams));
      }
      complete();
      // If the program has committed by renaming, archive only the commit; otherwise the whole
      // directory.
      commits = checkpoints.takeAway();
      Blob blob = checkpoints.pack(commits, named -> tell.accept(packing(request, named))).blob();
      Packed packed = new Packed(blob, format(), -1, -1);
      tell.accept(new WorkloadEvent.Paused(request, packed, stoodMillis()));
    } catch (IOException | RuntimeException e) {
      // The program has exited, so restart it on this node from the files in its directory.
      if (commits) {
        giveBack();
      }
      tell.accept(
          new WorkloadEvent.NotPaused(
              request, "cannot store the checkpoint: " + ErrorMessages.of(e)));
      again.run();
    }
  }

  /** Creates the event that lets the target fetch the image while it is still being synced. */
  private WorkloadEvent packing(int request, Blob named) {
    return new WorkloadEvent.Packing(request, new Packed(named, format(), -1, -1));
  }

  private void giveBack() {
    try {
      checkpoints.giveBack();
    } catch (IOException e) {
      LOG.warn(
          "event=checkpoint-not-given-back id={} reason=\"{}\"", order.id(), ErrorMessages.of(e));
    }
  }
}
