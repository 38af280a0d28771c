package dev.mosey.program.worker;

import java.io.ByteArrayOutputStream;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;

/**
 * A message from the daemon to a worker, sent on file descriptor 3. A frame consists of a type byte
 * and the fields. The worker exits when the pipe is closed.
 */
public sealed interface ToWorker {
  /** Starts the task. Sent once. */
  record Run(Task task) implements ToWorker {}

  /**
   * Preloads an image from which the task may resume. Sent before {@link Run}.
   *
   * @param image the path of an immutable file
   */
  record ReadAhead(String image) implements ToWorker {}

  /**
   * Requests a checkpoint after the current step.
   *
   * @param request the request id, starting at 1, which the reply echoes
   * @param pause true to stay paused afterwards, until {@link Continue}
   */
  record Pack(int request, boolean pause) implements ToWorker {}

  /** Resumes a paused program. Has no effect on a running one. */
  record Continue() implements ToWorker {}

  /** Encodes this message as a frame. */
  default byte[] bytes() {
    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    try (DataOutputStream out = new DataOutputStream(bytes)) {
      switch (this) {
        case Run run -> {
          out.writeByte('R');
          run.task().write(out);
        }
        case ReadAhead readAhead -> {
          out.writeByte('A');
          out.writeUTF(readAhead.image());
        }
        case Pack pack -> {
          out.writeByte('P');
          out.writeInt(pack.request());
          out.writeBoolean(pack.pause());
        }
        case Continue ignored -> out.writeByte('C');
      }
    } catch (IOException e) {
      throw new IllegalStateException(e);
    }
    return bytes.toByteArray();
  }

  /**
   * Blocks until the next frame has been read.
   *
   * @throws IOException if the pipe is closed or the frame is malformed
   */
  static ToWorker read(DataInputStream in) throws IOException {
    byte type = in.readByte();
    return switch (type) {
      case 'R' -> new Run(Task.read(in));
      case 'A' -> new ReadAhead(in.readUTF());
      case 'P' -> new Pack(in.readInt(), in.readBoolean());
      case 'C' -> new Continue();
      default -> throw new IOException("unknown frame type " + type);
    };
  }
}
