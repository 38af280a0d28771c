package dev.mosey.node.home.output;

import dev.mosey.node.store.output.OutputStore;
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
  private static final int CHUNK_BYTES = 1 << 20;

  /**
   * Locks that make recording the file size and appending a chunk atomic. There is one lock per
   * user, so that a slow file system does not block other users.
   */
  private static final Map<String, Object> LOCKS_BY_USER = new ConcurrentHashMap<>();

  private final OutputStore output;
  private final Users users;
  private final String user;
  private final ProcessId id;
  private final int stream;
  private final Path file;
  private final Path progressFile;

  /** The stream offset up to which output has been appended. */
  private long streamOffset;

  private int lastIncarnation = Integer.MAX_VALUE;

  /**
   * Describes the chunk that is about to be appended.
   *
   * @param streamOffset the start of the chunk in the stream
   * @param incarnation the attempt that wrote the chunk
   * @param fileOffset the start of the chunk in the file
   * @param length the chunk size in bytes
   * @param checksum the CRC-32 of the chunk
   */
  private record Progress(
      long streamOffset, int incarnation, long fileOffset, int length, long checksum) {
    private static final int BYTES = 32;

    ByteBuffer toBuffer() {
      ByteBuffer bytes = ByteBuffer.allocate(BYTES);
      bytes
          .putLong(streamOffset)
          .putInt(incarnation)
          .putLong(fileOffset)
          .putInt(length)
          .putLong(checksum);
      return bytes.flip();
    }

    /**
     * Parses a progress file. Returns null for invalid content, which is possible because the user
     * can write to the file.
     */
    static Progress parse(byte[] content) {
      if (content.length < BYTES) {
        return null;
      }
      ByteBuffer bytes = ByteBuffer.wrap(content);
      Progress progress =
          new Progress(
              bytes.getLong(), bytes.getInt(), bytes.getLong(), bytes.getInt(), bytes.getLong());
      boolean isValid =
          progress.streamOffset >= 0
              && progress.fileOffset >= 0
              && progress.length >= 0
              && progress.length <= CHUNK_BYTES;
      return isValid ? progress : null;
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
    this.progressFile = file.resolveSibling("." + file.getFileName() + "." + id + "." + stream);
    users.runAs(user, this::restoreProgress);
  }

  /** Restores the position that a previous daemon saved, if any. */
  private void restoreProgress() throws IOException {
    try (InputStream in = Files.newInputStream(progressFile)) {
      Progress progress = Progress.parse(in.readNBytes(Progress.BYTES));
      if (progress != null) {
        lastIncarnation = progress.incarnation;
        streamOffset = progress.streamOffset + (isChunkInFile(progress) ? progress.length : 0);
      }
    } catch (NoSuchFileException e) {
      // Nothing has been appended yet.
    }
  }

  private boolean isChunkInFile(Progress progress) throws IOException {
    ByteBuffer bytes = ByteBuffer.allocate(progress.length);
    try (FileChannel channel = FileChannel.open(file, StandardOpenOption.READ)) {
      while (bytes.hasRemaining()
          && channel.read(bytes, progress.fileOffset + bytes.position()) > 0) {}
    } catch (NoSuchFileException e) {
      return false;
    }
    return !bytes.hasRemaining() && checksum(bytes.array()) == progress.checksum;
  }

  private static long checksum(byte[] bytes) {
    CRC32 crc = new CRC32();
    crc.update(bytes);
    return crc.getValue();
  }

  /**
   * Appends new output. If an attempt was abandoned since the last call, its remaining output is
   * appended first.
   *
   * @param channel the file, opened for appending
   * @return true if the home has truncated the output
   */
  boolean appendNewOutput(FileChannel channel) throws IOException {
    if (lastIncarnation != Integer.MAX_VALUE
        && lastIncarnation != output.state(id, stream).incarnation()) {
      OutputStore.Chunk remainder =
          output.readAttempt(id, lastIncarnation, stream, streamOffset, CHUNK_BYTES);
      while (remainder.from() == streamOffset && remainder.bytes().length > 0) {
        appendChunk(channel, remainder, lastIncarnation);
        remainder = output.readAttempt(id, lastIncarnation, stream, streamOffset, CHUNK_BYTES);
      }
    }
    OutputStore.Chunk chunk = nextChunk();
    while (chunk.bytes().length > 0) {
      appendChunk(channel, chunk, chunk.incarnation());
      chunk = nextChunk();
    }
    return chunk.truncated();
  }

  private OutputStore.Chunk nextChunk() {
    return output.follow(id, Integer.MAX_VALUE, stream, streamOffset, lastIncarnation, CHUNK_BYTES);
  }

  private void appendChunk(FileChannel channel, OutputStore.Chunk chunk, int incarnation)
      throws IOException {
    ByteBuffer bytes = ByteBuffer.wrap(chunk.bytes());
    lastIncarnation = incarnation;
    try {
      users.runAs(
          user,
          () -> {
            synchronized (LOCKS_BY_USER.computeIfAbsent(user, key -> new Object())) {
              saveProgress(
                  new Progress(
                      chunk.from(),
                      lastIncarnation,
                      channel.size(),
                      bytes.remaining(),
                      checksum(chunk.bytes())));
              while (bytes.hasRemaining()) {
                channel.write(bytes);
              }
            }
          });
    } finally {
      streamOffset = chunk.from() + bytes.position(); // A full disk can cause a partial write.
    }
  }

  private void saveProgress(Progress progress) {
    try (FileChannel channel =
        FileChannel.open(progressFile, StandardOpenOption.CREATE, StandardOpenOption.WRITE)) {
      channel.write(progress.toBuffer(), 0);
    } catch (IOException e) {
      // The user can write to the output file but not to its directory. A restart may then
      // duplicate a chunk.
    }
  }

  /** Deletes the progress file. Call only after the end of the output is durably recorded. */
  void deleteProgressFile() throws IOException {
    users.callAs(user, () -> Files.deleteIfExists(progressFile));
  }
}
