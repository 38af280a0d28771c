package dev.mosey.node.files.undo;

import dev.mosey.node.files.wire.Frame;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.function.Consumer;

/**
 * The file with the undo records since one checkpoint. Each record has its length before and after
 * it, so that the file can be read in both directions and a torn tail is recognized.
 */
final class Segment implements AutoCloseable {
  private final Path path;
  private final RandomAccessFile file;

  /** Opens or creates a file that is named {@code NUMBER-MARK}. */
  Segment(Path path) throws IOException {
    this.path = path;
    this.file = new RandomAccessFile(path.toFile(), "rw");
  }

  String mark() {
    String name = path.getFileName().toString();
    return name.substring(name.indexOf('-') + 1);
  }

  long number() {
    String name = path.getFileName().toString();
    return Long.parseLong(name.substring(0, name.indexOf('-')));
  }

  long size() throws IOException {
    return file.length();
  }

  void append(UndoRecord record) throws IOException {
    Frame frame = record.write();
    ByteBuffer bytes = ByteBuffer.allocate(frame.size() + 2 * Integer.BYTES);
    bytes.putInt(frame.size()).put(frame.writtenBytes()).putInt(frame.size());
    file.seek(file.length());
    file.write(bytes.array());
  }

  void sync() throws IOException {
    file.getFD().sync();
  }

  void truncate(long size) throws IOException {
    file.setLength(size);
  }

  /** Reads all records in order. Returns false if the file ends in an incomplete one. */
  boolean scan(Consumer<UndoRecord> reader) throws IOException {
    for (long offset = 0; offset < size(); ) {
      int length = offset + Integer.BYTES <= size() ? lengthAt(offset) : 0;
      long end = offset + Integer.BYTES + length;
      if (length <= 0
          || length > Frame.BYTES_MAX
          || end + Integer.BYTES > size()
          || lengthAt(end) != length) {
        return false;
      }
      reader.accept(recordAt(offset + Integer.BYTES, length));
      offset = end + Integer.BYTES;
    }
    return true;
  }

  /** Passes the records to an action, last first, and removes each when the action has returned. */
  void consumeBackwards(Consumer<UndoRecord> action) throws IOException {
    while (size() > 0) {
      int length = lengthAt(size() - Integer.BYTES);
      long start = size() - Integer.BYTES - length;
      action.accept(recordAt(start, length));
      truncate(start - Integer.BYTES);
    }
  }

  private int lengthAt(long offset) throws IOException {
    return ByteBuffer.wrap(bytesAt(offset, Integer.BYTES)).getInt();
  }

  private UndoRecord recordAt(long offset, int length) throws IOException {
    return UndoRecord.read(new Frame(bytesAt(offset, length)));
  }

  private byte[] bytesAt(long offset, int length) throws IOException {
    byte[] bytes = new byte[length];
    file.seek(offset);
    file.readFully(bytes);
    return bytes;
  }

  void delete() throws IOException {
    close();
    Files.deleteIfExists(path);
  }

  @Override
  public void close() throws IOException {
    file.close();
  }
}
