package dev.mosey.node.files.wire;

/**
 * Identifies a file on the home.
 *
 * @param inode the inode number, combined with the device if that differs from the first export's
 * @param birthNanos tells apart files that reuse an inode number; 0 if the file system has none
 */
public record FileId(long inode, long birthNanos) {
  /** Matches any file. The mount uses it for the roots of exports. */
  public static final FileId ANY = new FileId(0, 0);

  /** False for 0, and for the hash code that identifies the root of a nested mount. */
  public boolean hasBirthTime() {
    return birthNanos > Integer.MAX_VALUE;
  }

  /** Appends this id to a frame and returns the frame. */
  public Frame write(Frame frame) {
    return frame.put(inode).put(birthNanos);
  }

  /** Reads an id. */
  public static FileId read(Frame frame) {
    return new FileId(frame.readLong(), frame.readLong());
  }

  // The generated methods of a record are linked on first use, which delays a cold mount.
  @Override
  public boolean equals(Object other) {
    return other instanceof FileId id && inode == id.inode && birthNanos == id.birthNanos;
  }

  @Override
  public int hashCode() {
    return Long.hashCode(inode);
  }
}
