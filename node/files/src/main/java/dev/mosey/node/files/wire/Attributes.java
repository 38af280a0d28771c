package dev.mosey.node.files.wire;

import dev.mosey.linux.Flags;

/**
 * A file's metadata on the home. Times are nanoseconds since the epoch.
 *
 * @param access the {@code R_OK}, {@code W_OK} and {@code X_OK} bits that the user has on the home
 * @param linkTarget the target of a symbolic link; empty for other files
 */
public record Attributes(
    FileId id,
    int mode,
    int access,
    int links,
    long size,
    long blocks,
    long accessedNanos,
    long modifiedNanos,
    long changedNanos,
    String linkTarget) {

  /** Returns attributes for a file of the mount itself: full access, one link and no times. */
  public static Attributes synthetic(FileId id, int mode, String linkTarget) {
    return new Attributes(id, mode, 7, 1, linkTarget.length(), 0, 0, 0, 0, linkTarget);
  }

  /** Returns the {@code S_IFMT} bits of the mode. */
  public int type() {
    return mode & Flags.S_IFMT;
  }

  /** Returns whether the file is a directory. */
  public boolean isDirectory() {
    return type() == Flags.S_IFDIR;
  }

  /** Returns whether the file's type permits extended attributes of users. */
  public boolean canHaveXattrs() {
    return isDirectory() || type() == Flags.S_IFREG;
  }

  /** Returns whether these can be attributes of the same file, although ids may be reused. */
  public boolean isSameFile(Attributes other) {
    return id.equals(other.id) && type() == other.type() && linkTarget.equals(other.linkTarget);
  }

  /** Returns whether nothing but reads has happened to the file between the two reports. */
  public boolean isSameVersion(Attributes other) {
    return size == other.size
        && modifiedNanos == other.modifiedNanos
        && changedNanos == other.changedNanos
        && mode == other.mode
        && links == other.links;
  }

  /** Returns the attributes of this file after its last name was removed. */
  public Attributes unlinked() {
    return new Attributes(
        id, mode, access, 0, size, blocks, accessedNanos, modifiedNanos, changedNanos, linkTarget);
  }

  /** Appends attributes, or null, to a frame and returns the frame. */
  public static Frame write(Frame frame, Attributes file) {
    frame.put(file != null);
    if (file != null) {
      file.id.write(frame).put(file.mode).put(file.access).put(file.links).put(file.size);
      frame.put(file.blocks).put(file.accessedNanos).put(file.modifiedNanos).put(file.changedNanos);
      frame.put(file.linkTarget);
    }
    return frame;
  }

  /** Reads attributes, or null. */
  public static Attributes read(Frame frame) {
    if (!frame.readBoolean()) {
      return null;
    }
    return new Attributes(
        FileId.read(frame),
        frame.readInt(),
        frame.readInt(),
        frame.readInt(),
        frame.readLong(),
        frame.readLong(),
        frame.readLong(),
        frame.readLong(),
        frame.readLong(),
        frame.readString());
  }
}
