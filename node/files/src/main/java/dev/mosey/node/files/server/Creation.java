package dev.mosey.node.files.server;

import dev.mosey.linux.Flags;
import dev.mosey.node.files.wire.Frame;
import dev.mosey.node.files.wire.Op;

/** The fields of a {@link Op#CREATE} after its target. */
record Creation(String name, int mode, int umask, int flags, long handle, long assumedRemovals) {

  static Creation read(String name, Frame fields) {
    return new Creation(
        name,
        fields.readInt() & 07777,
        fields.readInt(),
        fields.readInt() & (Flags.O_ACCMODE | Flags.O_EXCL | Flags.O_TRUNC),
        fields.readLong(),
        fields.hasMore() ? fields.readLong() : Op.UNKNOWN_REMOVALS);
  }

  /** Returns whether the mount has taken the name for missing without asking. */
  boolean isUnchecked() {
    return assumedRemovals != Op.UNKNOWN_REMOVALS;
  }
}
