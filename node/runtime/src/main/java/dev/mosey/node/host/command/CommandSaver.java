package dev.mosey.node.host.command;

import dev.mosey.node.host.checkpoint.Checkpointer;
import dev.mosey.node.host.checkpoint.SigtermMaskDetector;
import java.util.concurrent.Executor;
import java.util.concurrent.locks.LockSupport;
import org.jspecify.annotations.NullMarked;

/** Asks a pausing command to save its state, as soon as the program is ready for that. */
@NullMarked
final class CommandSaver {
  private static final long SAVE_RETRY_NANOS = 5_000_000;

  private final CommandWorkload workload;
  private final Checkpointer checkpointer;
  private final Executor blockingExecutor;

  CommandSaver(CommandWorkload workload, Checkpointer checkpointer, Executor blockingExecutor) {
    this.workload = workload;
    this.checkpointer = checkpointer;
    this.blockingExecutor = blockingExecutor;
  }

  void request(int pauseId) {
    if (!tryRequest(pauseId, /* blocksSigterm= */ false)) {
      blockingExecutor.execute(() -> requestWhenReady(pauseId));
    }
  }

  /** Retries until the request is sent, the program exits or the pause is cancelled; blocks. */
  void requestWhenReady(int pauseId) {
    SigtermMaskDetector detector = SigtermMaskDetector.NONE;
    checkpointer.prepareSave(workload.pid());
    while (!tryRequest(pauseId, detector.isPermanent())) {
      LockSupport.parkNanos(SAVE_RETRY_NANOS);
      detector = detector.sample(workload.pid());
      checkpointer.prepareSave(workload.pid());
    }
  }

  /**
   * Returns false if the caller should retry.
   *
   * @param blocksSigterm true if SIGTERM has been blocked long enough to be considered deliberate
   */
  private boolean tryRequest(int pauseId, boolean blocksSigterm) {
    synchronized (workload) {
      CommandPause pause = workload.pause;
      if (pause.pendingId() != pauseId || workload.processes() == null) {
        return true;
      }
      if (!workload.signals.tryBeginSave()) {
        return false;
      }
      if (!checkpointer.requestSave(workload.processes(), workload.pid(), blocksSigterm)) {
        if (!pause.expectsSave()) {
          workload.signals.endSave();
        }
        return false;
      }
      pause.onSaveRequested();
      return true;
    }
  }
}
