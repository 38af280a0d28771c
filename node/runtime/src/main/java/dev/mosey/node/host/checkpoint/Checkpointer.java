package dev.mosey.node.host.checkpoint;

import dev.mosey.node.host.workload.ErrorMessages;
import dev.mosey.node.host.workload.TaskSignal;
import dev.mosey.node.host.workload.WorkloadEvent;
import dev.mosey.node.host.workload.WorkloadEvent.StoredImage;
import dev.mosey.node.host.workload.WorkloadRequest;
import dev.mosey.node.host.workload.WorkloadServices;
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
 * SIGTERM the program saves its state to its checkpoint directory and exits with {@value
 * #SAVED_EXIT_CODE}. The directory is archived, and the program is restarted from it on this or
 * another node. A running program can also commit a checkpoint by renaming a subdirectory to
 * {@value #COMMIT_DIRECTORY}.
 *
 * <p>Guarded by the caller's lock unless noted otherwise.
 */
public class Checkpointer {
  /** The exit code with which a program reports that it has written a checkpoint. */
  static final int SAVED_EXIT_CODE = 85;

  /** The name under which a running program commits a checkpoint. */
  static final String COMMIT_DIRECTORY = "commit";

  private static final String STREAMS_FILE = "streams";
  private static final String SIGNALS_FILE = "mosey-signals";

  private static final Logger LOG = LoggerFactory.getLogger(Checkpointer.class);
  private static final int SIGTERM = 15;

  protected final WorkloadRequest request;
  protected final WorkloadServices services;
  protected final Consumer<WorkloadEvent> events;
  protected final CheckpointDirectory checkpoints;

  private boolean isArchiving;

  public Checkpointer(
      WorkloadRequest request, WorkloadServices services, Consumer<WorkloadEvent> events) {
    this.request = request;
    this.services = services;
    this.events = events;
    this.checkpoints = new CheckpointDirectory(request, services);
  }

  /** Returns why the command cannot be checkpointed on this node, or null if it can. */
  public String unsupportedReason() {
    return null;
  }

  /** Returns the command line that runs the program, including any helper. */
  public List<String> command(List<String> program) throws IOException {
    return program;
  }

  /** Returns the value of {@code MOSEY_CHECKPOINT_DIR}, or null to leave it unset. */
  public Path exposedDirectory() {
    return checkpoints.path();
  }

  public boolean usesControlChannel() {
    return false;
  }

  /** Returns true if images include the staged working directory. */
  public boolean includesWorkDirectory() {
    return false;
  }

  /**
   * Fills the checkpoint directory from the image, or clears it if the image is null. Blocks on
   * disk I/O and needs no lock.
   */
  public void prepareDirectory(Blob image) throws IOException {
    checkpoints.unpack(image);
  }

  /**
   * Prepares the files outside the image for the program to resume. Blocks; call after {@link
   * #prepareDirectory}.
   *
   * @return why the program must not resume, or null
   */
  public WorkloadEvent.Refused prepareFiles(Blob image) throws IOException {
    return null;
  }

  /**
   * Returns the attached client's stream state from the image, or null. Call after {@link
   * #prepareDirectory}.
   */
  public final StreamHandoverState takeStreamState() throws IOException {
    byte[] json = checkpoints.takeFile(STREAMS_FILE);
    StreamHandoverState streams = json == null ? null : Json.parse(json, StreamHandoverState.class);
    // The program could have forged the file to hijack another task's client.
    return streams == null || !streams.id().equals(request.id()) ? null : streams;
  }

  /** Returns the undelivered signals from the image. Call after {@link #prepareDirectory}. */
  public final List<TaskSignal> takeSignals() throws IOException {
    byte[] json = checkpoints.takeFile(SIGNALS_FILE);
    return json == null ? List.of() : List.of(Json.parse(json, TaskSignal[].class));
  }

  /**
   * Asks the program to checkpoint and exit. SIGTERM is sent only when it would not kill the
   * program: a new process may not have installed its handler yet, and a migration must not kill a
   * program that has none.
   *
   * @param pid the main process, or 0 if not yet known
   * @param blocksSigterm true if SIGTERM has been blocked long enough to be considered deliberate
   * @return false if the program is not ready and the caller should retry
   */
  public boolean requestSave(KeeperWorkload workload, long pid, boolean blocksSigterm) {
    if (pid == 0) {
      return false;
    }
    SignalHandling handling = SignalHandling.of(pid, SIGTERM);
    if (handling == SignalHandling.DEFAULT
        || handling == SignalHandling.BLOCKED && !blocksSigterm) {
      return false;
    }
    workload.signal(SIGTERM, Scope.GROUP);
    return true;
  }

  /** Returns true if the exit that follows a save request indicates a complete checkpoint. */
  public boolean hasSaved(WorkloadExit exit) {
    return !exit.signalled() && exit.value() == SAVED_EXIT_CODE;
  }

  /** Takes a checkpoint of the running program, if one is available or due. */
  public void poll(KeeperWorkload workload) {
    if (!isArchiving) {
      archiveCommitAsync(-1, -1, /* pausedMillis= */ 0);
    }
  }

  /**
   * Archives the committed checkpoint in the background and reports {@link
   * WorkloadEvent.Checkpointed}.
   *
   * @param stdout bytes written to stdout at the checkpoint, or -1 for all output reported so far
   * @param stderr the same for stderr
   * @param pausedMillis how long the checkpoint has paused the program
   */
  protected final void archiveCommitAsync(long stdout, long stderr, long pausedMillis) {
    isArchiving = true;
    services.blockingExecutor().execute(() -> tryArchiveCommit(stdout, stderr, pausedMillis));
  }

  private void tryArchiveCommit(long stdout, long stderr, long pausedMillis) {
    boolean hasSucceeded = false;
    try {
      archiveCommit(stdout, stderr, pausedMillis);
      hasSucceeded = true;
    } catch (IOException | RuntimeException e) {
      LOG.warn("event=checkpoint-not-taken id={} reason=\"{}\"", request.id(), ErrorMessages.of(e));
      events.accept(new WorkloadEvent.CheckpointFailed(ErrorMessages.of(e)));
    } finally {
      onArchivingFinished(hasSucceeded);
    }
  }

  private void archiveCommit(long stdout, long stderr, long pausedMillis) throws IOException {
    // The next commit must not replace the detached directory while it is being archived.
    synchronized (checkpoints) {
      if (!checkpoints.detachCommit()) {
        return;
      }
      try {
        beforeArchivingDetached();
        Blob blob = checkpoints.archive(/* isDetached= */ true, readableBlob -> {}).blob();
        events.accept(
            new WorkloadEvent.Checkpointed(
                new StoredImage(blob, format(), stdout, stderr), pausedMillis));
        onArchived(blob);
      } finally {
        checkpoints.deleteDetached();
      }
    }
  }

  /** Adds the variables that this kind of checkpoint needs to the program's environment. */
  public void addEnvironmentDefaults(Map<String, String> environment) {}

  /**
   * Notifies the checkpointer that the next image will be stored, and may be restored much later.
   */
  public void prepareForStorage(boolean isForHome) {}

  /** Called on any thread after a checkpoint of the running program has been archived. */
  protected void onArchived(Blob image) {}

  /**
   * Lets a subclass add files to the checkpoint of an exited program just before it is archived.
   */
  protected void beforeArchive() throws IOException {}

  /** Lets a subclass add files to the checkpoint of a running program. */
  protected void beforeArchivingDetached() throws IOException {}

  /** Called on any thread with the image of a save, or with null if it cannot be stored. */
  protected void onSaveArchived(Blob image) {}

  /** Returns the image format, which determines the nodes that can restore the image. */
  protected String format() {
    return DirectoryImage.FORMAT;
  }

  /** Returns how long the program has been paused by the current save request. */
  protected long pausedMillis() {
    return 0;
  }

  /** Called on any thread when background archiving finishes, successfully or not. */
  protected void onArchivingFinished(boolean hasSucceeded) {
    isArchiving = false;
  }

  /**
   * Archives the checkpoint of a program that has saved its state, and has exited or is held. May
   * be called on any thread.
   *
   * @param streams the attached client's stream state to include in the image, or null
   * @param signals the signals that the restored program must receive
   * @param restart restarts the program if archiving fails
   */
  public final void archiveSaved(
      int pauseId, StreamHandoverState streams, List<TaskSignal> signals, Runnable restart) {
    synchronized (checkpoints) {
      archiveOrRestart(pauseId, streams, signals, restart);
    }
  }

  private void archiveOrRestart(
      int pauseId, StreamHandoverState streams, List<TaskSignal> signals, Runnable restart) {
    boolean hasCommit = false;
    try {
      if (streams != null) {
        checkpoints.addToCommit(STREAMS_FILE, Json.bytes(streams));
      }
      if (!signals.isEmpty()) {
        checkpoints.addToCommit(SIGNALS_FILE, Json.bytes(signals));
      }
      beforeArchive();
      // If the program has committed by renaming, archive only the commit; otherwise the whole
      // directory.
      hasCommit = checkpoints.detachCommit();
      Blob blob =
          checkpoints
              .archive(
                  hasCommit,
                  readableBlob -> events.accept(imageReadableEvent(pauseId, readableBlob)))
              .blob();
      StoredImage checkpoint = new StoredImage(blob, format(), -1, -1);
      if (isPartial()) {
        checkpoints.reattachCommit();
      }
      onSaveArchived(blob);
      events.accept(new WorkloadEvent.Paused(pauseId, checkpoint, pausedMillis()));
    } catch (IOException | RuntimeException e) {
      onSaveArchived(/* image= */ null);
      // The program has exited, so restart it on this node from the files in its directory.
      if (hasCommit) {
        reattachCommit();
      }
      events.accept(
          new WorkloadEvent.PauseFailed(
              pauseId, "cannot store the checkpoint: " + ErrorMessages.of(e)));
      restart.run();
      return;
    }
    deleteArchivedCommit();
  }

  /** Archives a partial image again once it is complete. Blocks, and needs no lock. */
  protected final Blob archiveAgain() throws IOException {
    synchronized (checkpoints) {
      return checkpoints.archive(checkpoints.detachCommit(), _ -> {}).blob();
    }
  }

  /** True if the saved checkpoint must stay in its directory, because it may be completed. */
  protected boolean isPartial() {
    return false;
  }

  /** A program that stays on this node would otherwise keep the dump's space. */
  private void deleteArchivedCommit() {
    try {
      checkpoints.deleteDetached();
    } catch (IOException e) {
      LOG.debug("event=dump-not-deleted id={} reason=\"{}\"", request.id(), ErrorMessages.of(e));
    }
  }

  /** Creates the event that lets the target fetch the image while it is still being synced. */
  private WorkloadEvent imageReadableEvent(int pauseId, Blob readableBlob) {
    return new WorkloadEvent.ImageReadable(
        pauseId, new StoredImage(readableBlob, format(), -1, -1));
  }

  private void reattachCommit() {
    try {
      checkpoints.reattachCommit();
    } catch (IOException e) {
      LOG.warn(
          "event=checkpoint-not-given-back id={} reason=\"{}\"", request.id(), ErrorMessages.of(e));
    }
  }

  /** Does the disk access that {@link #requestSave} needs. Blocks, and needs no lock. */
  public void prepareSave(long pid) {}
}
