package dev.mosey.node.files.server;

import dev.mosey.node.files.wire.Frame;
import dev.mosey.node.files.wire.Notice;
import java.io.File;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.time.Duration;
import java.util.List;
import java.util.Objects;

/**
 * The sessions that a mount can continue exactly after this server has exited or the machine has
 * rebooted. A session's file certifies that all its changes are on disk, and contains the replies
 * that the mount may have missed. Any other unanswered change was not executed.
 */
final class SavedSessions {
  /** Only reads have larger replies, and the mount repeats those. */
  private static final int REPLY_BYTES_MAX = 32 << 10;

  private static final Duration RETENTION = Duration.ofDays(90);

  private final Path directory;

  /** Deletes the sessions whose mounts have never returned. */
  SavedSessions(Path directory) {
    this.directory = directory;
    for (File file : Objects.requireNonNullElse(directory.toFile().listFiles(), new File[0])) {
      if (!file.getName().equals(ServerLock.FILE)
          && System.currentTimeMillis() - file.lastModified() > RETENTION.toMillis()) {
        file.delete();
      }
    }
  }

  /** The session's changes must be on disk, and it must execute nothing until {@link #delete}. */
  void save(long nonce, List<Frame> unacknowledged) throws IOException {
    Frame replies = new Frame();
    for (Frame notice : unacknowledged) {
      if (Notice.ALL.get(notice.writtenBytes().get()) == Notice.REPLY
          && notice.size() <= REPLY_BYTES_MAX) {
        replies.putFrame(notice);
      }
    }
    if (replies.size() > Frame.BYTES_MAX / 2) {
      throw new IOException("too many unacknowledged replies");
    }
    byte[] bytes = new byte[replies.size()];
    replies.writtenBytes().get(bytes);
    Path temporary = Files.write(Files.createDirectories(directory).resolve(nonce + ".new"), bytes);
    sync(temporary);
    Files.move(temporary, fileOf(nonce), StandardCopyOption.ATOMIC_MOVE);
    sync(directory);
  }

  /** Appends to a welcome frame whether the session was saved, followed by its replies. */
  void appendTo(Frame welcome, long nonce) {
    try {
      byte[] replies = Files.readAllBytes(fileOf(nonce));
      welcome.put(true).putRest(ByteBuffer.wrap(replies), 0, replies.length);
    } catch (IOException notSaved) {
      welcome.put(false);
    }
  }

  /** Throws if the deletion may not be durable, because an outdated file would repeat changes. */
  void delete(long nonce) {
    try {
      if (Files.exists(fileOf(nonce))) {
        Files.delete(fileOf(nonce));
        sync(directory);
      }
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private Path fileOf(long nonce) {
    return directory.resolve(Long.toString(nonce));
  }

  private static void sync(Path path) throws IOException {
    try (FileChannel channel = FileChannel.open(path)) {
      channel.force(true);
    }
  }
}
