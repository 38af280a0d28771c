package dev.mosey.node.files.copy;

import dev.mosey.node.files.wire.FileNames;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;

/**
 * The task of one {@link CopyHelper}, which its daemon writes before the peer's messages.
 *
 * @param home the name of the node that stores the copy
 * @param directory holds the copy, or the results that are on their way
 */
public record CopyRequest(String home, String directory, Task task) {
  /** An upgrade replaces the helper's code before the daemon restarts. */
  private static final int VERSION = 2;

  /** One side of a transfer. */
  public sealed interface Task {}

  /** Sends files from the origin. */
  public record Upload(Selection selection) implements Task {}

  /** Takes results into the roots of the selection, and acknowledges them. */
  public record Collect(Selection selection) implements Task {}

  /** Saves the results in another directory, which stands for the job's working directory. */
  public record Fetch(String workingDirectory, String destination) implements Task {}

  /**
   * Receives an {@link Upload}.
   *
   * @param isIdle true if no job or result needs the files of earlier submissions
   * @param hasNewResults true if a job or task may have finished since the last complete return
   */
  public record Store(
      long quotaBytes, long reserveBytes, boolean isIdle, boolean hasJobs, boolean hasNewResults)
      implements Task {}

  /** Answers a {@link Collect} or {@link Fetch}. Reports no stray file from before that time. */
  public record Offer(long sinceMillis) implements Task {}

  public void write(DataOutputStream out) throws IOException {
    out.writeInt(VERSION);
    writeText(out, home);
    writeText(out, directory);
    out.writeUTF(task.getClass().getSimpleName());
    switch (task) {
      case Upload(Selection selection) -> selection.write(out);
      case Collect(Selection selection) -> selection.write(out);
      case Fetch(String workingDirectory, String destination) -> {
        writeText(out, workingDirectory);
        writeText(out, destination);
      }
      case Store store -> {
        out.writeLong(store.quotaBytes());
        out.writeLong(store.reserveBytes());
        out.writeBoolean(store.isIdle());
        out.writeBoolean(store.hasJobs());
        out.writeBoolean(store.hasNewResults());
      }
      case Offer(long sinceMillis) -> out.writeLong(sinceMillis);
    }
    out.flush();
  }

  private static void writeText(DataOutputStream out, String text) throws IOException {
    Wire.writeText(out, FileNames.of(text));
  }

  /** Returns the request with one character for each byte of its paths. */
  static CopyRequest read(DataInputStream in) throws IOException {
    if (in.readInt() != VERSION) {
      throw new CopyException("Mosey has been upgraded", "run 'mosixd restart'");
    }
    return new CopyRequest(
        Wire.readText(in),
        Wire.readText(in),
        switch (in.readUTF()) {
          case "Upload" -> new Upload(Selection.read(in));
          case "Collect" -> new Collect(Selection.read(in));
          case "Fetch" -> new Fetch(Wire.readText(in), Wire.readText(in));
          case "Store" ->
              new Store(
                  in.readLong(),
                  in.readLong(),
                  in.readBoolean(),
                  in.readBoolean(),
                  in.readBoolean());
          case "Offer" -> new Offer(in.readLong());
          default -> throw new IOException("unknown task");
        });
  }
}
