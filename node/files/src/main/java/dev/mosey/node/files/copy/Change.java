package dev.mosey.node.files.copy;

import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;

/**
 * A path that the sender has changed, or may have.
 *
 * @param base the agreed version, with the receiver's stamp
 * @param incoming the sender's version, with the sender's stamp
 */
record Change(Entry base, Entry incoming) {
  String path() {
    return incoming.path();
  }

  /** True if the sender has written the file, even if that has restored its agreed content. */
  boolean isWritten() {
    return incoming.is(Entry.Type.FILE) && incoming.modifiedNanos() != base.modifiedNanos();
  }

  /** Makes a file that was written again count as new, so that it returns like any result. */
  Change asResult() {
    return isWritten() && incoming.version().equals(base.version())
        ? new Change(base.withContent(base.size(), "earlier").withStamp(Entry.NO_STAMP), incoming)
        : this;
  }

  void write(DataOutputStream out) throws IOException {
    base.write(out);
    incoming.write(out);
  }

  static Change read(DataInputStream in) throws IOException {
    return new Change(Entry.read(in), Entry.read(in));
  }
}
