package dev.mosey.node.files.copy;

import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * A path that the sender has changed, or may have.
 *
 * @param base the agreed version, with the receiver's stamp
 * @param incoming the sender's version, with the sender's stamp
 */
record Change(Entry base, Entry incoming, Set<Flag> flags) {

  /** Matches the checksum of no file. */
  static final String NO_CONTENT = "\0";

  /** The bits are stored. Version 0.4.0 ignores all but the first two. */
  enum Flag {
    /** A job has written the copy's version, even if that has restored the agreed content. */
    REWRITTEN(1),
    /** The user has deleted this directory, and the results in it must be moved aside. */
    DISPLACES_RESULTS(2),
    /** The path is unchanged, but belongs to a {@link Unit} with changes. */
    CONTEXT(4),
    /** The agreed version is only the start of a file that a task was still writing. */
    CONTINUES(8);

    private final int bit;

    Flag(int bit) {
      this.bit = bit;
    }
  }

  Change(Entry base, Entry incoming) {
    this(base, incoming, Set.of());
  }

  /** Returns a change that creates the entry. */
  static Change creating(Entry entry) {
    return new Change(Entry.absent(entry.path()), entry);
  }

  String path() {
    return incoming.path();
  }

  boolean has(Flag flag) {
    return flags.contains(flag);
  }

  boolean isRewritten() {
    return has(Flag.REWRITTEN);
  }

  boolean isDeletion() {
    return incoming.is(Entry.Type.ABSENT);
  }

  /** The incoming version must have its checksum. */
  boolean changesContent() {
    return !incoming.version().equals(base.version());
  }

  Change with(Flag flag, boolean isSet) {
    return isSet
        ? new Change(
            base,
            incoming,
            Stream.concat(flags.stream(), Stream.of(flag)).collect(Collectors.toSet()))
        : this;
  }

  Change withIncoming(Entry entry) {
    return new Change(base, entry, flags);
  }

  /** True if the rewrite cannot be told from a rename, a new hard link or a chmod. */
  boolean mayBeMetadataOnly() {
    return isRewritten() && incoming.modifiedNanos() == base.modifiedNanos();
  }

  /** True if the path is offered only because its stamp was too recent to be trusted. */
  boolean looksUnchanged() {
    return !isRewritten()
        && incoming.is(base.type())
        && incoming.mode() == base.mode()
        && (incoming.is(Entry.Type.FILE)
            ? incoming.size() == base.size() && incoming.modifiedNanos() == base.modifiedNanos()
            : !changesContent());
  }

  /** Makes a path that was written again count as new, so that it returns like any result. */
  Change asResult() {
    return isRewritten() && !changesContent()
        ? new Change(
            base.withContent(base.size(), NO_CONTENT).withStamp(Entry.NO_STAMP), incoming, flags)
        : this;
  }

  void write(DataOutputStream out) throws IOException {
    base.write(out);
    incoming.write(out);
    int bits = 0;
    for (Flag flag : flags) {
      bits |= flag.bit;
    }
    out.writeByte(bits);
  }

  static Change read(DataInputStream in) throws IOException {
    Change change = new Change(Entry.read(in), Entry.read(in));
    int bits = in.readByte();
    for (Flag flag : Flag.values()) {
      change = change.with(flag, (bits & flag.bit) != 0);
    }
    return change;
  }
}
