package dev.mosey.node.files.daemon;

import com.fasterxml.jackson.annotation.JsonInclude;
import dev.mosey.protocol.id.ProcessId;

/**
 * Asks a task's home to prepare the exported files for the task to resume from a checkpoint.
 *
 * @param mark identifies the checkpoint
 * @param wasRecorded whether it was taken on a mount, so that later changes are in the undo log
 * @param stagingHost the target of an uncommitted migration, which needs access but no rollback;
 *     otherwise null
 */
public record Resumption(
    ProcessId task,
    int incarnation,
    String mark,
    boolean wasRecorded,
    @JsonInclude(JsonInclude.Include.NON_NULL) String stagingHost) {
  /**
   * The home's response.
   *
   * @param obstacle why the files could not be rolled back, or null
   * @param unsupported true if the home or its file server is too old for a staged restore
   */
  public record Answer(
      String obstacle, @JsonInclude(JsonInclude.Include.NON_DEFAULT) boolean unsupported) {
    public static final Answer UNSUPPORTED =
        new Answer(/* obstacle= */ null, /* unsupported= */ true);

    public Answer(String obstacle) {
      this(obstacle, /* unsupported= */ false);
    }
  }

  /** Rejects a mark that could not be part of a file name. It comes from the task's image. */
  public Resumption {
    if (!mark.matches("[0-9a-f]{1,64}")) {
      throw new IllegalArgumentException("the checkpoint has an invalid rollback marker");
    }
  }
}
