package dev.mosey.node.user;

import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.nio.file.AccessDeniedException;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.FileSystemException;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.stream.Stream;

/**
 * A request to {@link FileHelperMain} or its reply.
 *
 * @param words the arguments or results
 * @param data file content
 */
record HelperMessage(Opcode type, List<String> words, byte[] data) {
  static final int DATA_BYTES_MAX = 1 << 20;

  /** Bounds the daemon's memory, because a user's file system can return an endless directory. */
  private static final int TEXT_LENGTH_MAX = 8 << 20;

  /** The requests, followed by the replies. */
  enum Opcode {
    OPEN,
    READ,
    WRITE,
    APPEND,
    SIZE,
    TRUNCATE,
    SYNC,
    CLOSE,
    STAT,
    ACCESS,
    LIST,
    REAL_PATH,
    READ_LINK,
    MKDIR,
    DELETE,
    MOVE,
    COPY,
    LINK,
    SYMLINK,
    CHMOD,
    TOUCH,
    OK,
    NO_SUCH_FILE,
    DENIED,
    EXISTS,
    FAILED
  }

  static HelperMessage of(Opcode type, Object... words) {
    return new HelperMessage(
        type, Stream.of(words).map(word -> Objects.toString(word, "")).toList(), new byte[0]);
  }

  static HelperMessage ofFailure(Exception failure) {
    if (!(failure instanceof FileSystemException error)) {
      return of(Opcode.FAILED, "", "", failure.getMessage());
    }
    Opcode type =
        switch (error) {
          case NoSuchFileException e -> Opcode.NO_SUCH_FILE;
          case AccessDeniedException e -> Opcode.DENIED;
          case FileAlreadyExistsException e -> Opcode.EXISTS;
          case FileSystemException e -> Opcode.FAILED;
        };
    return of(type, error.getFile(), error.getOtherFile(), error.getReason());
  }

  HelperMessage withData(byte[] bytes) {
    return new HelperMessage(type, words, bytes);
  }

  /** Returns a successful reply, or throws the exception that the helper caught. */
  HelperMessage orThrow() throws IOException {
    return switch (type) {
      case OK -> this;
      case NO_SUCH_FILE -> throw new NoSuchFileException(text(0), text(1), text(2));
      case DENIED -> throw new AccessDeniedException(text(0), text(1), text(2));
      case EXISTS -> throw new FileAlreadyExistsException(text(0), text(1), text(2));
      default -> throw new FileSystemException(text(0), text(1), text(2));
    };
  }

  /** Returns null for an empty word. */
  String text(int index) {
    return words.get(index).isEmpty() ? null : words.get(index);
  }

  long number(int index) {
    return Long.parseLong(words.get(index));
  }

  Path path(int index) {
    return Path.of(words.get(index));
  }

  void writeTo(DataOutputStream out) throws IOException {
    out.writeUTF(type.name());
    out.writeInt(words.size());
    for (String word : words) {
      out.writeUTF(word);
    }
    out.writeInt(data.length);
    out.write(data);
    out.flush();
  }

  static HelperMessage readFrom(DataInputStream in) throws IOException {
    Opcode type = Opcode.valueOf(in.readUTF());
    List<String> words = new ArrayList<>();
    int textLength = 0;
    for (int remaining = in.readInt(); remaining > 0; remaining--) {
      words.add(in.readUTF());
      textLength += words.getLast().length() + Long.BYTES;
      if (textLength > TEXT_LENGTH_MAX) {
        throw new IOException("the directory is too large");
      }
    }
    byte[] data = new byte[Objects.checkIndex(in.readInt(), DATA_BYTES_MAX + 1)];
    in.readFully(data);
    return new HelperMessage(type, words, data);
  }
}
