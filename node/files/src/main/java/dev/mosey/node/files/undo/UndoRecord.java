package dev.mosey.node.files.undo;

import dev.mosey.node.files.wire.Attributes;
import dev.mosey.node.files.wire.Frame;
import java.nio.ByteBuffer;
import java.util.List;

/**
 * One entry of an undo log. Every step is idempotent, so a rollback survives a crash.
 *
 * @param number an offset, a size or a mode, depending on the kind
 * @param text a second path or a link target, depending on the kind
 * @param data for {@code DATA}, the bytes to restore; for {@code STATE}, the attributes
 */
record UndoRecord(Kind kind, String path, long number, long nanos, String text, ByteBuffer data) {
  /** The action that a rollback takes for a record. */
  enum Kind {
    /** Writes the data at the offset. */
    DATA,
    /** Sets the size and the modification time. */
    SIZE,
    /** Sets the mode. */
    MODE,
    /** Removes a file or directory that the task has created. */
    REMOVE,
    /** Creates a file, directory or link with the mode. */
    CREATE,
    /** Renames the path to the text. Also has the file's type and the time of the change. */
    RENAME,
    /** No action. Stores the path's attributes, so that a rollback can detect other writers. */
    STATE,
    /** No action. Prevents a rollback past this record, for the reason in the text. */
    OBSTACLE,
    /** Creates the path as a hard link to the text. */
    LINK,

    /**
     * Gives the extended attribute named in the text the data, or removes it if the number is 0.
     */
    XATTR;

    static final List<Kind> ALL = List.of(values());
  }

  static UndoRecord of(Kind kind, String path, long number, String text) {
    return new UndoRecord(kind, path, number, 0, text, ByteBuffer.allocate(0));
  }

  /** Null attributes mean that the path does not exist. */
  static UndoRecord state(String path, Attributes file) {
    return new UndoRecord(
        Kind.STATE, path, 0, 0, "", Attributes.write(new Frame(), file).writtenBytes());
  }

  Attributes attributes() {
    byte[] bytes = new byte[data.remaining()];
    data.get(0, bytes);
    return Attributes.read(new Frame(bytes));
  }

  Frame write() {
    Frame frame = Frame.of(kind).put(path).put(number).put(nanos).put(text);
    return frame.putRest(data, 0, data.remaining());
  }

  static UndoRecord read(Frame frame) {
    return new UndoRecord(
        frame.readEnum(Kind.ALL),
        frame.readString(),
        frame.readLong(),
        frame.readLong(),
        frame.readString(),
        frame.remainingBytes());
  }
}
