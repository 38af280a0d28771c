package dev.mosey.node.store.output;

import dev.mosey.node.store.disk.AtomicFile;
import dev.mosey.node.store.disk.Disk;
import dev.mosey.node.store.disk.StoreException;
import dev.mosey.node.store.disk.TornTail;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.Closeable;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Consumer;

/**
 * An append-only file of output records. Once full and synced, a segment gets a sidecar index file,
 * so that it need not be scanned on open. Guarded by the store's lock.
 */
final class Segment implements Closeable {
  private static final byte[] FILE_HEADER = {'M', 'O', 'S', 'E', 'Y', 'O', 'U', 'T', 0, 0, 0, 1};
  private static final int WINDOW_BYTES = 1 << 18;

  private final Disk disk;
  private final int number;
  private final Disk.DiskFile file;
  private long size;
  private long syncedSize;
  private long liveBytes;
  private boolean hasPartialWrite;

  /** Volatile because the sidecar is written without the store's lock. */
  private volatile State state = State.APPENDABLE;

  /** A segment passes through these states in order. */
  private enum State {
    APPENDABLE,
    /** Closed for appends, but without a sidecar yet. */
    FULL,
    INDEXED
  }

  private Segment(Disk disk, int number, Disk.DiskFile file, long size) {
    this.disk = disk;
    this.number = number;
    this.file = file;
    this.size = size;
  }

  static Path fileOf(Path directory, int number) {
    return directory.resolve("%08d.segment".formatted(number));
  }

  static Path sidecarOf(Path directory, int number) {
    return directory.resolve("%08d.index".formatted(number));
  }

  /** Returns the segment numbers in order, and removes sidecars left over from deleted segments. */
  static List<Integer> listNumbers(Disk disk, Path directory) throws IOException {
    List<Integer> numbers = new ArrayList<>();
    Set<String> names = Set.copyOf(disk.list(directory));
    for (String name : names) {
      if (!name.matches("[0-9]{8}\\.(segment|index)")) {
        continue;
      }
      int number = Integer.parseInt(name.substring(0, 8));
      if (name.endsWith(".segment")) {
        numbers.add(number);
      } else if (!names.contains(fileOf(directory, number).getFileName().toString())) {
        disk.delete(directory.resolve(name));
      }
    }
    numbers.sort(null);
    return numbers;
  }

  static Segment create(Disk disk, Path directory, int number) throws IOException {
    Disk.DiskFile file = disk.create(fileOf(directory, number));
    file.write(ByteBuffer.wrap(FILE_HEADER), 0);
    return new Segment(disk, number, file, FILE_HEADER.length);
  }

  /**
   * Opens an existing segment and passes its records to the consumer. A torn tail of an unindexed
   * segment is truncated, because it was never acknowledged.
   *
   * @throws StoreException CORRUPT with file and offset
   */
  static Segment open(Disk disk, Path directory, int number, Consumer<OutputRecord> consumer)
      throws IOException {
    Disk.DiskFile file = disk.open(fileOf(directory, number));
    Segment segment = new Segment(disk, number, file, file.size());
    try {
      List<OutputRecord> sidecar = segment.readSidecar();
      if (sidecar != null) {
        segment.state = State.INDEXED;
        segment.syncedSize = segment.size;
        sidecar.forEach(consumer);
      } else {
        segment.openUnindexed(consumer);
      }
      return segment;
    } catch (IOException | RuntimeException e) {
      file.close();
      throw e;
    }
  }

  private void openUnindexed(Consumer<OutputRecord> consumer) throws IOException {
    if (size < FILE_HEADER.length) {
      file.truncate(0);
      file.write(ByteBuffer.wrap(FILE_HEADER), 0);
      size = FILE_HEADER.length;
    }
    long end = scan(consumer);
    if (end < size) {
      file.truncate(end);
    }
    size = end;
  }

  int number() {
    return number;
  }

  long size() {
    return size;
  }

  long liveBytes() {
    return liveBytes;
  }

  void addLiveBytes(long bytes) {
    liveBytes += bytes;
  }

  /** Marks the segment as closed for appends. The next sync writes the sidecar. */
  void markFull() {
    if (state == State.APPENDABLE) {
      state = State.FULL;
    }
  }

  boolean isFull() {
    return state != State.APPENDABLE;
  }

  boolean isIndexed() {
    return state == State.INDEXED;
  }

  boolean needsSync() {
    return syncedSize < size || state == State.FULL;
  }

  /**
   * Appends a record and returns its position. After a failure, the next append first removes the
   * partial write.
   */
  long append(ByteBuffer record) throws IOException {
    long position = size;
    int bytes = record.remaining();
    if (hasPartialWrite) {
      file.truncate(position);
    }
    hasPartialWrite = true;
    file.write(record, position);
    hasPartialWrite = false;
    size += bytes;
    return position;
  }

  /** Syncs the file. Called without the store's lock. */
  void sync() throws IOException {
    file.sync();
  }

  void markSynced(long syncedBytes) {
    syncedSize = Math.max(syncedSize, syncedBytes);
  }

  /** Writes the index of a full, synced segment. */
  void writeSidecar() throws IOException {
    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    DataOutputStream out = new DataOutputStream(bytes);
    out.writeLong(size);
    Map<String, Integer> homes = new HashMap<>();
    long end =
        scan(record -> {
          try {
            writeIndexEntry(out, record, homes);
          } catch (IOException e) {
            throw new IllegalStateException("unexpected I/O error writing a byte array", e);
          }
        });
    if (end < size) {
      throw corruption("length", end);
    }
    new AtomicFile(disk, sidecarOf(file.path().getParent(), number)).write(bytes.toByteArray());
    state = State.INDEXED;
  }

  private static void writeIndexEntry(
      DataOutputStream out, OutputRecord record, Map<String, Integer> homes) throws IOException {
    out.writeByte(record.kind().code);
    String home = record.processId().home().value();
    Integer homeIndex = homes.putIfAbsent(home, homes.size());
    out.writeShort(homeIndex == null ? -1 : homeIndex);
    if (homeIndex == null) {
      out.writeUTF(home);
    }
    out.writeLong(record.processId().job());
    out.writeInt(record.processId().task());
    out.writeByte(record.stream());
    out.writeInt(record.incarnation());
    out.writeInt(record.ordinal());
    out.writeLong(record.offset());
    out.writeInt(record.length());
    out.writeLong(record.position());
  }

  /**
   * Returns the records from the sidecar, or null if there is no sidecar. Scans the segment if the
   * sidecar is corrupt.
   */
  private List<OutputRecord> readSidecar() throws IOException {
    byte[] content;
    try {
      Optional<byte[]> sidecar =
          new AtomicFile(disk, sidecarOf(file.path().getParent(), number)).read();
      if (sidecar.isEmpty()) {
        return null;
      }
      content = sidecar.get();
    } catch (StoreException e) {
      if (e.kind() != StoreException.Kind.CORRUPT) {
        throw e;
      }
      return scanComplete();
    }
    DataInputStream in = new DataInputStream(new ByteArrayInputStream(content));
    if (in.readLong() != size) {
      throw StoreException.corrupt(
          file.path().toString(), "the file size (" + size + " bytes) does not match its index");
    }
    List<OutputRecord> records = new ArrayList<>();
    List<NodeName> homes = new ArrayList<>();
    while (in.available() > 0) {
      records.add(readIndexEntry(in, homes));
    }
    return records;
  }

  /** Scans a segment that was fully synced, in which an incomplete last record means corruption. */
  private List<OutputRecord> scanComplete() throws IOException {
    List<OutputRecord> records = new ArrayList<>();
    long end = scan(records::add);
    if (end < size) {
      throw corruption("length", end);
    }
    return records;
  }

  private static OutputRecord readIndexEntry(DataInputStream in, List<NodeName> homes)
      throws IOException {
    OutputRecord.Kind kind = OutputRecord.Kind.of(in.readByte());
    int homeIndex = in.readShort();
    if (homeIndex < 0) {
      homeIndex = homes.size();
      homes.add(NodeName.of(in.readUTF()));
    }
    return new OutputRecord(
        kind,
        new ProcessId(homes.get(homeIndex), in.readLong(), in.readInt()),
        in.readByte(),
        in.readInt(),
        in.readInt(),
        in.readLong(),
        in.readInt(),
        in.readLong());
  }

  /** Passes all records to the consumer and returns the end position of the last complete one. */
  long scan(Consumer<OutputRecord> consumer) throws IOException {
    Window window = new Window();
    ByteBuffer headerBytes = window.seek(0, FILE_HEADER.length);
    for (int i = 0; i < FILE_HEADER.length; i++) {
      if (headerBytes.get(headerBytes.position() + i) != FILE_HEADER[i]) {
        throw corruption("file header", 0);
      }
    }
    long position = FILE_HEADER.length;
    Map<String, NodeName> homes = new HashMap<>();
    while (size - position >= OutputRecord.HEADER_BYTES) {
      OutputRecord.Header header =
          OutputRecord.decodeHeader(window.seek(position, OutputRecord.HEADER_BYTES));
      if (header == null) {
        // No body starts with a zero byte, so the write was torn within the header.
        if (findZeroTail(window) <= position + OutputRecord.HEADER_BYTES) {
          return position;
        }
        throw corruption("header", position);
      }
      long bodyPosition = position + OutputRecord.HEADER_BYTES;
      if (bodyPosition + header.bodyBytes() > size) {
        return position;
      }
      OutputRecord record =
          OutputRecord.decodeBody(
              header, window.seek(bodyPosition, header.bodyBytes()), position, homes);
      if (record == null) {
        int crcDifference =
            header.bodyCrc()
                ^ OutputRecord.bodyCrc(header, window.seek(bodyPosition, header.bodyBytes()));
        long zeroTailStart = findZeroTail(window);
        if (TornTail.isTorn(
            zeroTailStart, bodyPosition + header.bodyBytes(), header.bodyBytes(), crcDifference)) {
          return position;
        }
        throw corruption("checksum", position);
      }
      consumer.accept(record);
      position = bodyPosition + header.bodyBytes();
    }
    return position;
  }

  /** Returns the position of the file's trailing zeros, which a power failure can leave. */
  private long findZeroTail(Window window) throws IOException {
    for (long end = size; end > 0; ) {
      int count = (int) Math.min(end, WINDOW_BYTES);
      ByteBuffer tail = window.seek(end - count, count);
      for (int i = count - 1; i >= 0; i--) {
        if (tail.get(tail.position() + i) != 0) {
          return end - count + i + 1;
        }
      }
      end -= count;
    }
    return 0;
  }

  private StoreException corruption(String field, long position) {
    return StoreException.corrupt(
        file.path().toString(), "invalid " + field + " at byte " + position);
  }

  /** Reads and verifies the data of the record at the given position. */
  byte[] readData(long position) throws IOException {
    OutputRecord.Header header = headerAt(position);
    ByteBuffer body = ByteBuffer.allocate(header.bodyBytes());
    file.read(body, position + OutputRecord.HEADER_BYTES);
    if (body.hasRemaining()) {
      throw corruption("length", position);
    }
    if (!OutputRecord.isBodyValid(header, body.flip())) {
      throw corruption("checksum", position);
    }
    byte[] data = new byte[header.length()];
    body.get(header.bodyBytes() - header.length(), data);
    return data;
  }

  private OutputRecord.Header headerAt(long position) throws IOException {
    ByteBuffer headerBytes = ByteBuffer.allocate(OutputRecord.HEADER_BYTES);
    file.read(headerBytes, position);
    OutputRecord.Header header =
        headerBytes.hasRemaining() ? null : OutputRecord.decodeHeader(headerBytes.flip());
    if (header == null) {
      throw corruption("header", position);
    }
    return header;
  }

  Path path() {
    return file.path();
  }

  @Override
  public void close() throws IOException {
    file.close();
  }

  /** A sliding read buffer that reduces the number of reads during a scan. */
  private final class Window {
    private ByteBuffer buffer = ByteBuffer.allocate(WINDOW_BYTES).limit(0);
    private long start;

    /**
     * Returns the buffer, positioned at the given file position with at least {@code count} bytes
     * remaining.
     */
    ByteBuffer seek(long position, int count) throws IOException {
      if (position < start || position + count > start + buffer.limit()) {
        if (count > buffer.capacity()) {
          buffer = ByteBuffer.allocate(count);
        }
        buffer.clear();
        start = position;
        file.read(buffer, position);
        buffer.flip();
        if (buffer.limit() < count) {
          throw corruption("length", position);
        }
      }
      return buffer.position((int) (position - start));
    }
  }
}
