package dev.mosey.program.worker;

import dev.mosey.protocol.job.Resources;
import java.io.DataInput;
import java.io.DataOutput;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/**
 * The task that the daemon assigns to a worker.
 *
 * @param id the task's id
 * @param task the array index, or -1
 * @param entry the task's line from {@code --each-line}, or null
 * @param host the name of the node
 * @param incarnation the attempt number
 * @param resources the resources reserved for the task
 * @param jar the path of the jar
 * @param className the program's class
 * @param arguments the program's arguments
 * @param state the path of the image to resume from, or null to start from the beginning
 * @param scratch the directory through which large images are passed to the daemon
 * @param checkpointMillis the minimum interval between periodic checkpoints; 0 disables them
 * @param lossMillis the mean time between machine failures; see {@link CheckpointPace}
 */
public record Task(
    String id,
    int task,
    String entry,
    String host,
    int incarnation,
    Resources resources,
    String jar,
    String className,
    List<String> arguments,
    String state,
    String scratch,
    long checkpointMillis,
    long lossMillis) {
  /** Makes an immutable copy of the arguments. */
  public Task {
    arguments = List.copyOf(arguments);
  }

  void write(DataOutput out) throws IOException {
    out.writeUTF(id);
    out.writeInt(task);
    writeString(out, entry);
    out.writeUTF(host);
    out.writeInt(incarnation);
    out.writeInt(resources.amounts().size());
    for (Map.Entry<String, Double> amount : resources.amounts().entrySet()) {
      out.writeUTF(amount.getKey());
      out.writeDouble(amount.getValue());
    }
    writeString(out, jar);
    writeString(out, className);
    out.writeInt(arguments.size());
    for (String argument : arguments) {
      writeString(out, argument);
    }
    writeString(out, state);
    writeString(out, scratch);
    out.writeLong(checkpointMillis);
    out.writeLong(lossMillis);
  }

  static Task read(DataInput in) throws IOException {
    String id = in.readUTF();
    int task = in.readInt();
    String entry = readString(in);
    String host = in.readUTF();
    int incarnation = in.readInt();
    Map<String, Double> amounts = new TreeMap<>();
    for (int remaining = in.readInt(); remaining > 0; remaining--) {
      amounts.put(in.readUTF(), in.readDouble());
    }
    String jar = readString(in);
    String className = readString(in);
    List<String> arguments = new ArrayList<>();
    for (int remaining = in.readInt(); remaining > 0; remaining--) {
      arguments.add(readString(in));
    }
    return new Task(
        id,
        task,
        entry,
        host,
        incarnation,
        Resources.of(amounts),
        jar,
        className,
        arguments,
        readString(in),
        readString(in),
        in.readLong(),
        in.readLong());
  }

  /** Writes a nullable string of any length; {@code writeUTF} is limited to 64 KiB. */
  static void writeString(DataOutput out, String text) throws IOException {
    if (text == null) {
      out.writeInt(-1);
      return;
    }
    byte[] bytes = text.getBytes(StandardCharsets.UTF_8);
    out.writeInt(bytes.length);
    out.write(bytes);
  }

  static String readString(DataInput in) throws IOException {
    int length = in.readInt();
    if (length < 0) {
      return null;
    }
    byte[] bytes = new byte[length];
    in.readFully(bytes);
    return new String(bytes, StandardCharsets.UTF_8);
  }
}
