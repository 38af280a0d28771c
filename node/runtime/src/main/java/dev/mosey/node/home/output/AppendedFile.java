package dev.mosey.node.home.output;

import dev.mosey.node.store.output.OutputStore;
import dev.mosey.node.user.UserPath;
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
import java.util.Arrays;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.zip.CRC32;

/**
 * Appends an output stream of a task to a file that other writers may share. Before each chunk, the
 * position is saved in a hidden progress file in the same directory, so that a restart neither
 * loses nor duplicates a chunk.
 *
 * <p>A file that the task truncates at its start needs no progress file until another writer adds
 * to it, because its content shows the position. Until then, it is also rewound with the stream.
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

  /** The output of earlier attempts is not written. */
  private int firstIncarnation;

  private boolean isTruncateMode;
  private boolean hasProgressFile;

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
    try (InputStream in = Files.newInputStream(UserPath.of(progressFile))) {
      Progress progress = Progress.parse(in.readNBytes(Progress.BYTES));
      if (progress != null) {
        hasProgressFile = true;
        lastIncarnation = progress.incarnation;
        streamOffset = progress.streamOffset + (isChunkInFile(progress) ? progress.length : 0);
      }
    } catch (NoSuchFileException e) {
      // Nothing has been appended yet.
    }
  }

  private boolean isChunkInFile(Progress progress) throws IOException {
    ByteBuffer bytes = ByteBuffer.allocate(progress.length);
    try (FileChannel channel = FileChannel.open(UserPath.of(file), StandardOpenOption.READ)) {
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

  /** Starts over in truncate mode with the output of this attempt. */
  void restart(int incarnation) throws IOException {
    isTruncateMode = true;
    firstIncarnation = incarnation;
    lastIncarnation = Integer.MAX_VALUE;
    streamOffset = 0;
    deleteProgressFile();
  }

  /** Continues in truncate mode after the output that a previous daemon has written. */
  void recover(FileChannel channel) throws IOException {
    isTruncateMode = true;
    if (hasProgressFile) {
      return;
    }
    OutputStore.StreamState state = output.state(id, stream);
    lastIncarnation = state.incarnation();
    streamOffset = writtenBytes();
    boolean isReplaced = streamOffset == 0 && state.size() > 0;
    boolean endsWithAbandonedOutput =
        state.cuts().stream()
            .anyMatch(cut -> cut.offset() <= streamOffset && streamOffset < cut.sizeBefore());
    if (isReplaced || endsWithAbandonedOutput) {
      users.callAs(user, () -> channel.truncate(streamOffset));
    }
  }

  /** Compares the file with the stream. A line that only begins alike is another writer's. */
  private long writtenBytes() throws IOException {
    try (InputStream in = users.callAs(user, () -> Files.newInputStream(UserPath.of(file)))) {
      long offset = 0;
      while (true) {
        byte[] expected = output.read(id, stream, offset, CHUNK_BYTES).bytes();
        byte[] actual = users.callAs(user, () -> in.readNBytes(expected.length));
        int length = Arrays.mismatch(expected, actual);
        if (length >= 0 || expected.length == 0) {
          while (length > 0 && length < actual.length && actual[length - 1] != '\n') {
            length--;
          }
          return offset + Math.max(0, length);
        }
        offset += expected.length;
      }
    }
  }

  /** Makes the next append repeat the whole stream if the file was removed or emptied. */
  void rewindIfLost(FileChannel channel) throws IOException {
    if (isTruncateMode && streamOffset > 0 && users.callAs(user, channel::size) == 0) {
      streamOffset = 0;
    }
  }

  private boolean isExactCopy(FileChannel channel) throws IOException {
    return isTruncateMode && !hasProgressFile && channel.size() == streamOffset;
  }

  /**
   * Appends new output. In append mode, if an attempt was abandoned since the last call, its
   * remaining output is appended first.
   *
   * @param channel the file, opened for appending
   * @return true if the home has truncated the output
   */
  boolean appendNewOutput(FileChannel channel) throws IOException {
    if (!isTruncateMode
        && lastIncarnation != Integer.MAX_VALUE
        && lastIncarnation != output.state(id, stream).incarnation()) {
      OutputStore.Chunk remainder =
          output.readAttempt(id, lastIncarnation, stream, streamOffset, CHUNK_BYTES);
      while (remainder.from() == streamOffset && remainder.bytes().length > 0) {
        appendChunk(channel, remainder, lastIncarnation);
        remainder = output.readAttempt(id, lastIncarnation, stream, streamOffset, CHUNK_BYTES);
      }
    }
    while (true) {
      OutputStore.Chunk chunk = nextChunk();
      if (chunk.incarnation() < firstIncarnation) {
        return false;
      }
      if (chunk.from() < streamOffset && users.callAs(user, () -> isExactCopy(channel))) {
        users.callAs(user, () -> channel.truncate(chunk.from()));
        streamOffset = chunk.from();
      }
      if (chunk.bytes().length == 0) {
        return chunk.truncated();
      }
      appendChunk(channel, chunk, chunk.incarnation());
    }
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
              if (!isExactCopy(channel)) {
                saveProgress(
                    new Progress(
                        chunk.from(),
                        lastIncarnation,
                        channel.size(),
                        bytes.remaining(),
                        checksum(chunk.bytes())));
              }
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
    hasProgressFile = true;
    try (FileChannel channel =
        FileChannel.open(
            UserPath.of(progressFile), StandardOpenOption.CREATE, StandardOpenOption.WRITE)) {
      channel.write(progress.toBuffer(), 0);
    } catch (IOException e) {
      // The user can write to the output file but not to its directory. A restart may then
      // duplicate a chunk.
    }
  }

  /** Deletes the progress file. Call only after the end of the output is durably recorded. */
  void deleteProgressFile() throws IOException {
    if (hasProgressFile) {
      users.callAs(user, () -> Files.deleteIfExists(UserPath.of(progressFile)));
      hasProgressFile = false;
    }
  }
}
