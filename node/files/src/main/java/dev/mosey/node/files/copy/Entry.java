package dev.mosey.node.files.copy;

import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.util.Comparator;
import java.util.List;

/**
 * The state of one path on one machine.
 *
 * @param stamp differs after any change on that machine, or is {@link #NO_STAMP}
 * @param content the target of a link, or the SHA-256 of a file once that is known
 */
record Entry(
    String path, Type type, int mode, long size, long modifiedNanos, long stamp, String content) {
  /** Matches no stamp, so the content must be compared. */
  static final long NO_STAMP = 0;

  /** Is set in the stamp of a file that is so new that a further write might keep the stamp. */
  static final long UNSETTLED = 1;

  /** Puts each directory before its content. */
  static final Comparator<Entry> BY_PATH = Comparator.comparing(Entry::path);

  private static final long BLOCK_BYTES = 4096;

  /** The index is stored. */
  private static final List<Type> TYPES =
      List.of(Type.ABSENT, Type.DIRECTORY, Type.FILE, Type.LINK, Type.SPECIAL);

  enum Type {
    ABSENT,
    DIRECTORY,
    FILE,
    LINK,
    /** A socket, pipe or device, which is never copied. */
    SPECIAL
  }

  static Entry absent(String path) {
    return new Entry(path, Type.ABSENT, 0, 0, 0, NO_STAMP, "");
  }

  boolean is(Type other) {
    return type == other;
  }

  /** True if the path has certainly not changed since it had the other stamp. */
  boolean hasStamp(long other) {
    return stamp != NO_STAMP && (stamp & UNSETTLED) == 0 && stamp == other;
  }

  /** True if the path has certainly changed since it had the other stamp. */
  boolean differsFromStamp(long other) {
    return stamp != NO_STAMP && other != NO_STAMP && (stamp | UNSETTLED) != (other | UNSETTLED);
  }

  /**
   * True if a file or link may have been written again, even with the same content and time. A new
   * mode alone does not count.
   */
  boolean isRewriteOf(Entry earlier) {
    if (type != earlier.type || (type != Type.FILE && type != Type.LINK)) {
      return false;
    }
    return modifiedNanos == earlier.modifiedNanos
        // A ResultScan changes the stamp of a file that its owner cannot read.
        ? differsFromStamp(earlier.stamp)
            && mode == earlier.mode
            && (type == Type.LINK || (mode & 0400) != 0)
        : differsFromStamp(earlier.stamp) || earlier.stamp == NO_STAMP;
  }

  /** Identifies the type and content. Empty if the path does not exist. */
  String version() {
    return type == Type.ABSENT ? "" : type.name() + content;
  }

  long diskBytes() {
    return type == Type.DIRECTORY ? BLOCK_BYTES : Math.ceilDiv(size, BLOCK_BYTES) * BLOCK_BYTES;
  }

  Entry withContent(long newSize, String sha256) {
    return new Entry(path, type, mode, newSize, modifiedNanos, stamp, sha256);
  }

  Entry withStamp(long newStamp) {
    return new Entry(path, type, mode, size, modifiedNanos, newStamp, content);
  }

  void write(DataOutputStream out) throws IOException {
    Wire.writeText(out, path);
    out.writeByte(TYPES.indexOf(type));
    out.writeShort(mode);
    out.writeLong(size);
    out.writeLong(modifiedNanos);
    out.writeLong(stamp);
    Wire.writeText(out, content);
  }

  static Entry read(DataInputStream in) throws IOException {
    return new Entry(
        Wire.readText(in),
        TYPES.get(in.readUnsignedByte()),
        in.readUnsignedShort() & 0777,
        in.readLong(),
        in.readLong(),
        in.readLong(),
        Wire.readText(in));
  }
}
