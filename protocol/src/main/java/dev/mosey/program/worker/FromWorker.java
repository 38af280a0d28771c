package dev.mosey.program.worker;

import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;

/**
 * A message from a worker to the daemon, sent on file descriptor 4. A frame consists of its length,
 * a type byte and the fields. The program's output uses stdout and stderr instead, and its exit is
 * the exit of the JVM.
 */
public sealed interface FromWorker {
  /** The maximum frame size, which fits an inline image and the other fields. */
  int FRAME_BYTES_MAX = 64 * 1024;

  /** The worker has started up or preloaded an image, and is waiting for its task. */
  record Ready() implements FromWorker {}

  /** The program is about to run its first step. */
  record Started() implements FromWorker {}

  /** The program has updated its progress line. */
  record Progress(String line) implements FromWorker {}

  /**
   * A checkpoint has been written.
   *
   * @param request the id of the request, or 0 for a periodic checkpoint
   * @param bytes the image if it is small enough to inline, otherwise null
   * @param path the image's file if it is not inline
   * @param stdout the number of bytes that this worker had written to stdout at the checkpoint
   * @param stderr the same count for stderr
   * @param micros the duration of the checkpoint
   */
  record Packed(int request, byte[] bytes, String path, long stdout, long stderr, long micros)
      implements FromWorker {}

  /** A checkpoint has failed, and the program keeps running. */
  record NotPacked(int request, String why) implements FromWorker {}

  /** Encodes this message as a length-prefixed frame. */
  default byte[] frame() {
    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    try (DataOutputStream out = new DataOutputStream(bytes)) {
      out.writeInt(0);
      switch (this) {
        case Ready ignored -> out.writeByte('r');
        case Started ignored -> out.writeByte('s');
        case Progress progress -> {
          out.writeByte('p');
          Task.writeString(out, progress.line());
        }
        case Packed checkpoint -> {
          out.writeByte('i');
          out.writeInt(checkpoint.request());
          out.writeInt(checkpoint.bytes() == null ? -1 : checkpoint.bytes().length);
          if (checkpoint.bytes() != null) {
            out.write(checkpoint.bytes());
          }
          Task.writeString(out, checkpoint.path());
          out.writeLong(checkpoint.stdout());
          out.writeLong(checkpoint.stderr());
          out.writeLong(checkpoint.micros());
        }
        case NotPacked failure -> {
          out.writeByte('n');
          out.writeInt(failure.request());
          Task.writeString(out, failure.why());
        }
      }
    } catch (IOException e) {
      throw new IllegalStateException(e);
    }
    byte[] frame = bytes.toByteArray();
    ByteBuffer.wrap(frame).putInt(0, frame.length - Integer.BYTES);
    return frame;
  }

  /** Reassembles frames from the bytes read from the pipe. Not thread-safe. */
  final class Assembler {
    private final ByteArrayOutputStream pending = new ByteArrayOutputStream();

    /**
     * Appends newly read bytes.
     *
     * @return the messages that these bytes complete, in order
     * @throws IOException if a frame is malformed
     */
    public List<FromWorker> take(byte[] bytes) throws IOException {
      pending.write(bytes);
      byte[] bufferedBytes = pending.toByteArray();
      ByteBuffer buffer = ByteBuffer.wrap(bufferedBytes);
      List<FromWorker> frames = new ArrayList<>();
      while (buffer.remaining() >= Integer.BYTES) {
        int length = buffer.getInt(buffer.position());
        if (length < 1 || length > FRAME_BYTES_MAX) {
          throw new IOException("invalid frame length from the Java worker: " + length + " bytes");
        }
        if (buffer.remaining() < Integer.BYTES + length) {
          break;
        }
        int offset = buffer.position() + Integer.BYTES;
        frames.add(
            parse(new DataInputStream(new ByteArrayInputStream(bufferedBytes, offset, length))));
        buffer.position(offset + length);
      }
      pending.reset();
      pending.write(bufferedBytes, buffer.position(), buffer.remaining());
      return frames;
    }

    private static FromWorker parse(DataInputStream in) throws IOException {
      byte type = in.readByte();
      return switch (type) {
        case 'r' -> new Ready();
        case 's' -> new Started();
        case 'p' -> new Progress(Task.readString(in));
        case 'i' -> {
          int request = in.readInt();
          int length = in.readInt();
          byte[] bytes = length < 0 ? null : in.readNBytes(length);
          yield new Packed(
              request, bytes, Task.readString(in), in.readLong(), in.readLong(), in.readLong());
        }
        case 'n' -> new NotPacked(in.readInt(), Task.readString(in));
        default -> throw new IOException("unknown frame type " + type);
      };
    }
  }
}
