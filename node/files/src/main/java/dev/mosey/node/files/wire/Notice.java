package dev.mosey.node.files.wire;

import java.util.List;

/** A message from the file server to a mount. The mount applies notices in order. */
public enum Notice {
  /** Call number, {@code errno} or 0, and on success the fields of the {@link Op}. */
  REPLY,
  /** Attributes of a directory, then (name, {@link EntryChange}, attributes or none)… */
  ENTRIES_CHANGED,
  /** File id. The details are lost, so the mount must list the directory again. */
  DIRECTORY_CHANGED,
  /**
   * Attributes of a file that has changed without an inotify event. For an open file, then a handle
   * and whether its data may have changed even if the attributes have not.
   */
  FILE_CHANGED;

  public static final List<Notice> ALL = List.of(values());
}
