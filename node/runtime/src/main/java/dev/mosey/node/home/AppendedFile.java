package dev.mosey.node.home;

import dev.mosey.node.store.OutputStore;
import dev.mosey.node.user.Users;
import dev.mosey.protocol.id.ProcessId;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.zip.CRC32;

/**
 * Appends an output stream of a task to a file that other writers may share. Before each chunk, the
 * position is saved in a hidden progress file in the same directory, so that a restart neither
 * loses nor duplicates a chunk.
 */
final class AppendedFile {
  private static final int PART_BYTES = 1 << 20;

  /**
   * Locks that make recording the file size and appending a chunk atomic. There is one lock per
   * user, so that a slow file system does not block other users.
   */
  private static final Map<String, Object> TURNS = new ConcurrentHashMap<>();

  private final OutputStore output;
  private final Users users;
  private final String user;
  private final ProcessId id;
  private final int stream;
  private final Path file;
  private final Path noteFile;

  /** The stream offset up to which output has been appended. */
  private long at;

  private int seen = Integer.MAX_VALUE;

  /**
   * Describes the chunk that is about to be appended.
   *
   * @param at the start of the chunk in the stream
   * @param seen the attempt that wrote the chunk
   * @param end the start of the chunk in the file
   * @param length the chunk size in bytes
   * @param sum the CRC-32 of the chunk
   */
  private record Note(long at, int seen, long end, int length, long sum) {
    private static final int BYTES = 32;

    ByteBuffer bytes() {
      ByteBuffer bytes = ByteBuffer.allocate(BYTES);
      bytes.putLong(at).putInt(seen).putLong(end).putInt(length).putLong(sum);
      return bytes.flip();
    }

    /**
     * Parses a progress file. Returns null for invalid content, which is possible because the user
     * can write to the file.
     */
    static Note of(byte[] saved) {
      if (saved.length < BYTES) {
        return null;
      }
      ByteBuffer bytes = ByteBuffer.wrap(saved);
      Note note =
          new Note(
              bytes.getLong(), bytes.getInt(), bytes.getLong(), bytes.getInt(), bytes.getLong());
      boolean fits = note.at >= 0 && note.end >= 0 && note.length >= 0 && note.length <= PART_BYTES;
      return fits ? note : null;
    }
  }

  AppendedFile(OutputStore output, Users users, String user, ProcessId id, int stream, Path file)
      throws IOException {
    this.output = output;
    this.users = users;
    this.user = user;
    this.id = id;
    this.stream = stream;
    this.file = file;
    this.noteFile = file.resolveSibling("." + file.getFileName() + "." + id + "." + stream);
    users.run(user, this::goOn);
  }

  /** Restores the position that a previous daemon saved, if any. */
  private void goOn() throws IOException {
    try (InputStream in = Files.newInputStream(noteFile)) {
      Note note = Note.of(in.readNBytes(Note.BYTES));
      if (note != null) {
        seen = note.seen;
        at = note.at + (isThere(note) ? note.length : 0);
      }
    } catch (NoSuchFileException none) {
      // Nothing has been appended yet.
    }
  }

  private boolean isThere(Note note) throws IOException {
    ByteBuffer bytes = ByteBuffer.allocate(note.length);
    try (FileChannel written = FileChannel.open(file, StandardOpenOption.READ)) {
      while (bytes.hasRemaining() && written.read(bytes, note.end + bytes.position()) > 0) {}
    } catch (NoSuchFileException removed) {
      return false;
    }
    return !bytes.hasRemaining() && sum(bytes.array()) == note.sum;
  }

  private static long sum(byte[] bytes) {
    CRC32 sum = new CRC32();
    sum.update(bytes);
    return sum.getValue();
  }

  /**
   * Appends new output. If an attempt was abandoned since the last call, its remaining output is
   * appended first.
   *
   * @param to the file, opened for appending
   * @return true if the home has truncated the output
   */
  boolean grow(FileChannel to) throws IOException {
    if (seen != Integer.MAX_VALUE && seen != output.state(id, stream).incarnation()) {
      OutputStore.Chunk rest = output.readAttempt(id, seen, stream, at, PART_BYTES);
      while (rest.from() == at && rest.bytes().length > 0) {
        add(to, rest, seen);
        rest = output.readAttempt(id, seen, stream, at, PART_BYTES);
      }
    }
    OutputStore.Chunk next = next();
    while (next.bytes().length > 0) {
      add(to, next, next.incarnation());
      next = next();
    }
    return next.truncated();
  }

  private OutputStore.Chunk next() {
    return output.follow(id, Integer.MAX_VALUE, stream, at, seen, PART_BYTES);
  }

  private void add(FileChannel to, OutputStore.Chunk part, int incarnation) throws IOException {
    ByteBuffer bytes = ByteBuffer.wrap(part.bytes());
    seen = incarnation;
    try {
      users.run(
          user,
          () -> {
            synchronized (TURNS.computeIfAbsent(user, any -> new Object())) {
              note(new Note(part.from(), seen, to.size(), bytes.remaining(), sum(part.bytes())));
              while (bytes.hasRemaining()) {
                to.write(bytes);
              }
            }
          });
    } finally {
      at = part.from() + bytes.position(); // A full disk can cause a partial write.
    }
  }

  private void note(Note note) {
    try (FileChannel to =
        FileChannel.open(noteFile, StandardOpenOption.CREATE, StandardOpenOption.WRITE)) {
      to.write(note.bytes(), 0);
    } catch (IOException onlyTheFileItself) {
      // The user can write to the output file but not to its directory. A restart may then
      // duplicate a chunk.
    }
  }

  /** Deletes the progress file. Call only after the end of the output is durably recorded. */
  void forget() throws IOException {
    users.as(user, () -> Files.deleteIfExists(noteFile));
  }
}
