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
 *     restored the agreed content
 * @param displacesResults true if the user has deleted this directory, and the results that remain
 *     in it must be moved aside
 */
record Change(Entry base, Entry incoming, boolean isRewritten, boolean displacesResults) {
  private static final int REWRITTEN = 1;
  private static final int DISPLACES_RESULTS = 2;

  Change(Entry base, Entry incoming) {
    this(base, incoming, /* isRewritten= */ false);
  }

  Change(Entry base, Entry incoming, boolean isRewritten) {
    this(base, incoming, isRewritten, /* displacesResults= */ false);
  }

  String path() {
    return incoming.path();
  }

  Change withIncoming(Entry entry) {
    return new Change(base, entry, isRewritten, displacesResults);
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
    out.writeByte((isRewritten ? REWRITTEN : 0) | (displacesResults ? DISPLACES_RESULTS : 0));
  }

  static Change read(DataInputStream in) throws IOException {
    Entry base = Entry.read(in);
    Entry incoming = Entry.read(in);
    int flags = in.readByte();
    return new Change(base, incoming, (flags & REWRITTEN) != 0, (flags & DISPLACES_RESULTS) != 0);
  }
}
