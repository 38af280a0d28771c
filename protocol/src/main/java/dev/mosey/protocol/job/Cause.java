package dev.mosey.protocol.job;

import com.fasterxml.jackson.annotation.JsonEnumDefaultValue;
import com.fasterxml.jackson.annotation.JsonValue;
import java.util.Locale;

/**
 * A stable code for why a task ended, was requeued or is pending, why a node cannot run a job, or
 * why a node cannot join its cluster. Programs branch on the code, never on the text that goes with
 * it. In JSON a code is its name in lower case. Later versions may add codes.
 */
public enum Cause {
  // Why a task ended.

  /** The user cancelled the task. */
  CANCELLED,
  /** The user cancelled the task on its host while the home was unreachable. */
  CANCELLED_ON_HOST,
  /** The task ran longer than its time limit. */
  TIME_LIMIT,
  /** The task used no CPU time and wrote no output for longer than its idle limit. */
  IDLE_LIMIT,
  /** The task used more memory than its job requested. */
  MEMORY_LIMIT,
  /** The task had more processes than its host allows. */
  PROCESS_LIMIT,
  /** The kernel killed the task because the host ran out of memory. */
  OUT_OF_MEMORY,
  /** The task exited when it was asked to save a checkpoint. */
  NOT_SAVED,
  /** An {@code --out} pattern matched no file. */
  OUTPUT_MISSING,
  /** Output, result files or writes to exported files could not be stored at the home. */
  OUTPUT_FAILED,
  /** The home can no longer read an input of the job. */
  INPUT_LOST,
  /** The task failed after it looked for a path that its home does not export. */
  NOT_EXPORTED,
  /** The command does not exist. */
  COMMAND_NOT_FOUND,
  /** The command is not executable. */
  NOT_EXECUTABLE,
  /** A dependency of the job can no longer be satisfied. */
  DEPENDENCY_FAILED,
  /** Too many other tasks of the array have failed. */
  FAILURE_LIMIT,

  // Why an attempt was interrupted.

  /** The attempt exited with an error, and the job has retries left. */
  FAILED,
  /** The user asked for a restart. */
  RESTART_REQUESTED,
  /** The home did not renew the task's lease in time. */
  LEASE_EXPIRED,
  /** The host or its daemon restarted. */
  HOST_RESTARTED,
  /** The host's daemon was stopped. */
  HOST_SHUTDOWN,
  /** An administrator declared the host dead with {@code mosctl forget}. */
  HOST_FORGOTTEN,
  /** The host lost the task's processes, for example because the keeper died. */
  PROCESS_LOST,
  /** The home no longer wants this attempt on this host. */
  SUPERSEDED,
  /** The task keeps running while its memory is copied to another host. */
  MIGRATING,
  /** The task continues on another host. */
  MIGRATED,
  /** A migration was aborted. */
  MIGRATION_FAILED,
  /** A checkpoint is missing or damaged. */
  CHECKPOINT_LOST,
  /** A checkpoint could not be restored. */
  RESTORE_FAILED,
  /** The task was frozen by its user or by its host. */
  FROZEN,
  /** The task is suspended while the owner of its host uses the machine. */
  OWNER_ACTIVE,
  /** The task is suspended until its home is reachable again. */
  HOME_UNREACHABLE,
  /** The job was restored from a backup, so its latest state is unknown. */
  FROM_BACKUP,

  // Why a task is pending.

  /** The user put the job on hold. */
  HELD,
  /** The task is held because several hosts died while it ran on them. */
  HOSTS_DIED,
  /** The task waits for the delay before its next retry. */
  RETRY_DELAY,
  /** The job's begin time has not been reached. */
  BEGIN_TIME,
  /** A job on which this job depends has not finished. */
  DEPENDENCY,
  /** The array has as many running tasks as it allows. */
  ARRAY_LIMIT,
  /** The user has reached a limit on running tasks or resources. */
  USER_LIMIT,
  /** The task waits for its turn or for free capacity. */
  QUEUED,
  /** No node could run the task, even if the cluster were idle. */
  UNSCHEDULABLE,

  // Why a node does not run a job.

  /** The node lacks a free slot or free resources at the moment. */
  NODE_BUSY,
  /** The node has yet to copy the software of the job's home. */
  NODE_COPYING,
  /** The node has reserved its free capacity for a large job. */
  NODE_RESERVED,
  /** The node accepts no tasks at the moment. */
  NODE_CLOSED,
  /** The job's options or the cluster's rules exclude the node. */
  NODE_EXCLUDED,
  /** The node lacks a resource, label or capability that the job needs. */
  NODE_UNSUITABLE,
  /** The home avoids the node because tasks have failed there. */
  NODE_FAILING,
  /** The node cannot provide the job's working directory. */
  NO_DIRECTORY,
  /** The node does not run jobs of this user. */
  NO_USER,
  /** The node's disk is full. */
  NO_SPACE,
  /** The task was placed on a host, which did not start it. */
  NOT_STARTED,

  // Why a node cannot join its cluster.

  /** The other nodes use a different cluster key. */
  WRONG_KEY,
  /** Connections to a node's port fail although the node is up. */
  PORT_BLOCKED,
  /** The node has no address that the other nodes can reach. */
  ADDRESS_UNUSABLE,
  /** A different node with the same name is a member. */
  NAME_TAKEN,
  /** A node with the same name and the same job records is running. */
  DUPLICATE_NODE,
  /** The protocol version or the cluster-wide settings differ. */
  INCOMPATIBLE_NODE,

  /** A code from a newer version, or a text from an older version that has no code. */
  @JsonEnumDefaultValue
  OTHER;

  /** Returns the code as it appears in JSON. */
  @JsonValue
  public String word() {
    return name().toLowerCase(Locale.ROOT);
  }

  /** Returns the code with this name in JSON, or {@link #OTHER} if there is none. */
  public static Cause of(String word) {
    for (Cause cause : values()) {
      if (cause.word().equals(word)) {
        return cause;
      }
    }
    return OTHER;
  }

  /**
   * Returns the code of a stored or received reason. Older versions wrote only the text.
   *
   * @param code the code that came with the text, or null
   * @param text the text, or null
   * @return null if both arguments are null
   */
  public static Cause resolve(Cause code, String text) {
    return code != null || text == null ? code : LegacyReasons.causeOf(text);
  }
}
