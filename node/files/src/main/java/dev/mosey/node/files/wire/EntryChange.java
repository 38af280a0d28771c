package dev.mosey.node.files.wire;

import java.util.List;

/** The kind of inotify event for a name. A mount of version 0.2.0 reads this as a flag. */
public enum EntryChange {
  /** The name or the attributes have changed. */
  METADATA,
  /** The file was created, or closed by a program that may have written through a mapping. */
  MAYBE_WRITTEN,
  WRITTEN;

  public static final List<EntryChange> ALL = List.of(values());
}
