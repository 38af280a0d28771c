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
 * How a command is packed, and goes on from what was packed. This one does it itself: asked by
 * SIGTERM it saves into its directory and exits with {@value #SAVED}, the directory is packed, and
 * it is started again from it, here or elsewhere. While it runs, a directory that it renames to
 * {@value #COMMIT} inside its own is taken as a checkpoint. Its caller's lock guards it, but for
 * what says otherwise.
 */
class Checkpointer {
  /** The exit status that says: saved, go on from there. */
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

  /** That of this command, or null where it can't be packed. */
  static Checkpointer of(
      WorkloadRequest order, WorkloadServices place, Consumer<WorkloadEvent> tell) {
    return switch (order.spec().move()) {
      case CHECKPOINT -> new Checkpointer(order, place, tell);
      case LIVE -> new CriuCheckpointer(order, place, tell);
      case NEVER, RESTART, UNKNOWN -> null;
    };
  }

  /** Why it can't be packed on this node; or null. */
  String unable() {
    return null;
  }

  /** What is started in place of the program. */
  List<String> command(List<String> program) throws IOException {
    return program;
  }

  /** The directory that the program is told of, or null. */
  Path told() {
    return checkpoints.path();
  }

  /** Whether it is steered over its control channel. */
  boolean isSteered() {
    return false;
  }

  /** Whether its files come with its image, if there is one. */
  boolean bringsFiles() {
    return false;
  }

  /** Makes its directory as it was saved, or empty for null; needs the disk and no lock. */
  void lay(Blob image) throws IOException {
    checkpoints.unpack(image);
  }

  /**
   * Prepares the files outside the image for the program to resume; blocks. After {@link #lay}.
   *
   * @return why the program must not resume, or null
   */
  WorkloadEvent.Refused prepareFiles(Blob image) throws IOException {
    return null;
  }

  /** What has come with its image for its client; or null. After {@link #lay}. */
  final StreamHandoverState streams() throws IOException {
    byte[] came = checkpoints.take(STREAMS);
    StreamHandoverState streams = came == null ? null : Json.parse(came, StreamHandoverState.class);
    // The program could have written it, and be after another one's client.
    return streams == null || !streams.id().equals(order.id()) ? null : streams;
  }

  /**
   * Asks it to save itself and end: SIGTERM, once that would not simply end the program. One that
   * was started a moment ago may not have come to its handler, and one without any must not die
   * because it was to move.
   *
   * @param pid of its first process; 0 = not known yet
   * @param blocks whether it has held SIGTERM back for so long that it is no passing state
   * @return false when it is too early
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

  /** Whether one that was asked to has ended because it has saved itself. */
  boolean hasSaved(WorkloadExit exit) {
    return !exit.signalled() && exit.value() == SAVED;
  }

  /** Takes a checkpoint, if there is one to be had now, while it runs on. */
  void look(KeeperWorkload running) {
    if (!taking) {
      take(-1, -1);
    }
  }

  /**
   * Packs what it has committed; told as {@link WorkloadEvent.Checkpointed}.
   *
   * @param stdout how much it had written by then, -1 = all that was told
   * @param stderr the same for standard error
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
    // What is packed now must not be taken for the next one's place.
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

  /** Reports a committed checkpoint that could not be packed; called by any thread. */
  private void notTaken(String why) {
    tell.accept(new WorkloadEvent.CheckpointFailed(why));
  }

  /** Adds the variables that this kind of checkpoint needs to the program's environment. */
  void addDefaults(Map<String, String> environment) {}

  /** Announces that the next image is stored, so that it may be restored much later. */
  void willBeStored() {}

  /** A checkpoint was packed while it runs on; by any thread. */
  void taken(Blob image) {}

  /** What it has saved is about to be packed: the last moment to put something beside it. */
  void complete() throws IOException {}

  /** That of its images: it says who can go on from them. */
  String format() {
    return DirectoryImage.FORMAT;
  }

  /** For how long one that was asked to save itself has done nothing else. */
  long stoodMillis() {
    return 0;
  }

  /** A checkpoint was packed, or could not be; by any thread. */
  void taken() {
    taking = false;
  }

  /**
   * Packs it once it has saved itself and ended; by any thread.
   *
   * @param streams of its client, which go along; or null
   * @param again starts it again, where that can't be done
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
      // Who commits by renaming says with it what counts; else it is the whole directory.
      commits = checkpoints.takeAway();
      Blob blob = checkpoints.pack(commits, named -> tell.accept(packing(request, named))).blob();
      Packed packed = new Packed(blob, format(), -1, -1);
      tell.accept(new WorkloadEvent.Paused(request, packed, stoodMillis()));
    } catch (IOException | RuntimeException e) {
      // It has ended and what it saved can't be carried: here it goes on as it lies.
      if (commits) {
        giveBack();
      }
      tell.accept(
          new WorkloadEvent.NotPaused(
              request, "cannot store the checkpoint: " + ErrorMessages.of(e)));
      again.run();
    }
  }

  /** Who is to have it may bring it while it is made durable. */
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
