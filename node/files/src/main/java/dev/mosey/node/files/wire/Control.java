package dev.mosey.node.files.wire;

import java.util.List;

/** A message between a daemon and one of its helpers. Every connection starts with a hello. */
public enum Control {
  /** From a mount: its id, the argument of {@code mosd-view enter}, and its {@link MountLayout}. */
  MOUNT_HELLO,
  /** From a mount that wants a connection to the home: its id and the key of an attempt. */
  MOUNT_DATA,
  /** From a file server: its name. */
  SERVER_HELLO,
  /** From a file server: the ticket of a {@link #CONNECT}. */
  SERVER_DATA,
  /**
   * To a mount: attempt keys. Each is answered by {@link #FINISHED} when the attempt's writes have
   * reached the home. A mount that has no lanes reads only one key.
   */
  FINISH,
  /** From a mount: attempt key, {@link Outcome}, reason, and a hidden path that it looked up. */
  FINISHED,
  /** To a mount: attempt keys, as in {@link #FINISH}. Fails their requests and forgets them. */
  RELEASE,
  /**
   * From a mount: whether the home has run out of watches, then for each attempt: key, is lost,
   * bytes, total wait in ms, current wait in ms.
   */
  STATUS,
  /** To a server: (task, attempt, host, exports key, image)…, in place of all earlier grants. */
  GRANTS,
  /**
   * To a server: task, attempt, host, exports key, image or "". An empty host revokes the grant.
   */
  GRANT,
  /**
   * To a server: ticket, mount id, host, exports key, directories and hidden paths. For a copy,
   * also the file of its view, its quota and the disk's reserve.
   */
  CONNECT,
  /**
   * To a server: ticket, task, mark, was recorded, directories, the view of a copy or "". Rolls the
   * task's files back.
   */
  RESUME,
  /** From a server: the ticket of a {@link #RESUME}, and why it has failed or "". */
  RESUMED,
  /** To a mount: exit. To a server: whether to exit even if tasks still use it. */
  EXIT,
  /**
   * From a mount, before a {@link #STATUS}: attempt key, the path of a long wait, is for a lock.
   */
  WAITING,
  /**
   * From a mount, before a {@link #STATUS}: attempt key, number of waits, a slow directory or "".
   */
  WAITS,
  /** From a server: a task whose undo log needs its directory, which only the daemon can create. */
  UNDO_NEEDED,
  /** From a mount: attempt key, and a path that it has used although that was not copied. */
  OMITTED,
  /**
   * From a server: ticket, task, an encoded {@code Need}, the outermost path that the copy lacks,
   * whether that is excluded.
   */
  MISS,
  /** To a server: the ticket of a {@link #MISS}, and whether the task goes without the path. */
  MISS_ANSWER,
  /** From a mount: attempt key, and a path that it goes without. */
  SKIPPED;

  /** Helpers run in the directory of this socket, on which their daemon listens. */
  public static final String SOCKET = "files.socket";

  public static final List<Control> ALL = List.of(values());
}
