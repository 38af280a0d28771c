package dev.mosey.node.host.lane;

import java.nio.BufferUnderflowException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * What a lane has recorded about one batch; {@code node/keeper/lane/lane.c} describes the format. A
 * lane runs as the job's user, so nothing is assumed about the bytes.
 *
 * @param finished the results of the batch's first tasks
 * @param promoted the next task if it has taken the lane over
 * @param size the number of bytes that were understood
 */
record BatchRecords(List<Run> finished, @Nullable Run promoted, State state, int size) {
  static final int BYTES_MAX = 1 << 20;

  static final BatchRecords NONE =
      new BatchRecords(List.of(), /* promoted= */ null, State.BETWEEN_TASKS, 0);

  /** Where the records end. */
  enum State {
    BETWEEN_TASKS,
    /** The next task may have run. */
    IN_TASK,
    PROMOTED,
    /** The lane awaits the next batch. */
    ENDED
  }

  /**
   * A task's run in a lane.
   *
   * @param cpuMicros for a promoted task, the lane's CPU time that is not this task's
   */
  @SuppressWarnings("ArrayRecordComponent") // The output is never compared.
  record Run(
      int code,
      long startedAtMillis,
      long runMicros,
      long cpuMicros,
      long peakRssBytes,
      byte[] stdout,
      byte[] stderr) {
    long endedAtMillis() {
      return startedAtMillis + Math.round(runMicros / 1e3);
    }
  }

  /** Reads the complete records of a batch. Those of an earlier batch count as none. */
  static BatchRecords parse(byte[] bytes, int serial, int taskCount) {
    ByteBuffer in = ByteBuffer.wrap(bytes);
    if (!("batch " + serial).equals(nextLine(in))) {
      return NONE;
    }
    List<Run> finished = new ArrayList<>();
    State state = State.BETWEEN_TASKS;
    try {
      for (String line = nextLine(in); line != null; line = nextLine(in)) {
        String[] words = line.split(" ", -1);
        boolean isInTask = state == State.IN_TASK;
        if (line.equals("start") && finished.size() < taskCount) {
          state = State.IN_TASK;
        } else if (line.equals("unstarted")) {
          state = State.BETWEEN_TASKS;
        } else if (words[0].equals("done") && isInTask) {
          finished.add(readDone(words, in));
          state = State.BETWEEN_TASKS;
        } else if (words[0].equals("promote") && isInTask) {
          return new BatchRecords(finished, readPromoted(words, in), State.PROMOTED, in.position());
        } else {
          state = line.equals("end") && !isInTask ? State.ENDED : state;
          break;
        }
      }
    } catch (BufferUnderflowException | IndexOutOfBoundsException | NumberFormatException _) {
      // The last record is incomplete.
    }
    return new BatchRecords(finished, /* promoted= */ null, state, in.position());
  }

  private static Run readDone(String[] words, ByteBuffer in) {
    return new Run(
        Integer.parseInt(words[1]) & 255,
        number(words[2]),
        number(words[3]),
        number(words[4]),
        number(words[5]) << 10,
        readBytes(words[6], in),
        readBytes(words[7], in));
  }

  private static Run readPromoted(String[] words, ByteBuffer in) {
    return new Run(
        /* code= */ 0,
        number(words[1]),
        /* runMicros= */ 0,
        number(words[2]),
        /* peakRssBytes= */ 0,
        readBytes(words[3], in),
        readBytes(words[4], in));
  }

  private static long number(String word) {
    return Math.clamp(Long.parseLong(word), 0, 1L << 50);
  }

  private static byte[] readBytes(String count, ByteBuffer in) {
    if (number(count) > in.remaining()) {
      throw new BufferUnderflowException();
    }
    byte[] bytes = new byte[(int) number(count)];
    in.get(bytes);
    return bytes;
  }

  private static @Nullable String nextLine(ByteBuffer in) {
    int start = in.position();
    while (in.hasRemaining()) {
      if (in.get() == '\n') {
        return StandardCharsets.ISO_8859_1
            .decode(in.slice(start, in.position() - 1 - start))
            .toString();
      }
    }
    return null;
  }

  /** Returns whichever of two accounts of the same batch goes further. */
  BatchRecords orLonger(BatchRecords other) {
    return other.size > size ? other : this;
  }
}
