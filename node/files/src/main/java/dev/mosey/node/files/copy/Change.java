package dev.mosey.node.files.copy;

import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;

/**
 * A path that the sender has changed, or may have.
 *
 * @param base the agreed version, with the receiver's stamp
 * @param incoming the sender's version, with the sender's stamp
 * @param isRewritten true if a job has written the copy's version since then, even if that has
 *     restored the agreed content. For a directory that the user has deleted, true if the results
 *     that remain in it must be moved aside.
 */
record Change(Entry base, Entry incoming, boolean isRewritten) {
  Change(Entry base, Entry incoming) {
    this(base, incoming, /* isRewritten= */ false);
  }

  String path() {
    return incoming.path();
  }

  Change withIncoming(Entry entry) {
    return new Change(base, entry, isRewritten);
  }

  /** True if the rewrite cannot be told from a rename, a new hard link or a chmod. */
  boolean mayBeMetadataOnly() {
    return isRewritten && incoming.modifiedNanos() == base.modifiedNanos();
  }

  /** Makes a path that was written again count as new, so that it returns like any result. */
  Change asResult() {
    return isRewritten && incoming.version().equals(base.version())
        ? new Change(
            base.withContent(base.size(), "\0").withStamp(Entry.NO_STAMP), incoming, isRewritten)
        : this;
  }

  void write(DataOutputStream out) throws IOException {
    base.write(out);
    incoming.write(out);
    out.writeBoolean(isRewritten);
  }

  static Change read(DataInputStream in) throws IOException {
    return new Change(Entry.read(in), Entry.read(in), in.readBoolean());
  }
}
