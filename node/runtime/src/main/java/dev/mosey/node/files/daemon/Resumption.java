package dev.mosey.node.files.daemon;

import dev.mosey.protocol.id.ProcessId;

/**
 * Asks a task's home to prepare the exported files for the task to resume from a checkpoint.
 *
 * @param mark identifies the checkpoint
 * @param wasRecorded whether it was taken on a mount, so that later changes are in the undo log
 */
public record Resumption(ProcessId task, int incarnation, String mark, boolean wasRecorded) {
  /**
   * The home's response.
   *
   * @param obstacle why the files could not be rolled back, or null
   */
  public record Answer(String obstacle) {}

  /** Rejects a mark that could not be part of a file name. It comes from the task's image. */
  public Resumption {
    if (!mark.matches("[0-9a-f]{1,64}")) {
      throw new IllegalArgumentException("the checkpoint has an invalid rollback marker");
    }
  }
}
