package dev.mosey.node.files.copy;

import dev.mosey.node.files.wire.FileNames;
import dev.mosey.policy.files.Need;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.util.List;
import java.util.Set;

/**
 * The task of one {@link CopyHelper}, which its daemon writes before the peer's messages. The paths
 * of needs and scopes have one character for each byte, and the others are text.
 *
 * @param home the name of the node that stores the copy
 * @param directory holds the copy, the results that are on their way, or the trash
 */
public record CopyRequest(String home, String directory, Task task) {
  /** An upgrade replaces the helper's code before the daemon restarts. */
  private static final int VERSION = 3;

  /** One side of a transfer, or work on one machine. */
  public sealed interface Task {}

  /** How much an upload sends besides its roots. */
  public enum Extent {
    /** Nothing, in the format of version 0.4.0. */
    RELEASED,
    /** Nothing, because more has not fitted. */
    ROOTS,
    /** The targets of links, and what earlier jobs have needed. */
    PREFETCH
  }

  /** Sends files from the origin. */
  public record Upload(Selection selection, Extent extent, List<Need> needs, ResultScope scope)
      implements Task {}

  /** Lists what the upload would copy. There is no peer. */
  public record Preview(Upload upload, String workingDirectory) implements Task {}

  /** Sends the files that an {@link Extend} asks for. */
  public record Supply(Selection limits) implements Task {}

  /** Takes results, and acknowledges them. */
  public record Collect(ResultScope scope, List<String> hidden, String trash, long trashBytes)
      implements Task {}

  /** Saves the results in another directory, which stands for the job's working directory. */
  public record Fetch(String workingDirectory, String destination) implements Task {}

  /** Lists the trash. There is no peer. */
  public record ListTrash() implements Task {}

  /** Restores files from one batch of the trash, or from any if that is "". There is no peer. */
  public record Restore(String path, String batch) implements Task {}

  /** The space that a copy may take, and that must stay free on its disk. */
  public record Space(long quotaBytes, long reserveBytes) {}

  /**
   * Receives an {@link Upload}.
   *
   * @param canFetch false if the origin uses {@link Extent#RELEASED}
   * @param isIdle true if no job or result needs the files of earlier submissions
   * @param hasNewResults true if a job or task may have finished since the last complete return
   */
  public record Store(
      Space space,
      boolean canFetch,
      boolean isIdle,
      Set<Long> unfinishedJobs,
      boolean hasNewResults)
      implements Task {}

  /** Adds what tasks need to their view. */
  public record Extend(Space space, String view, List<Need> needs, boolean prefetches)
      implements Task {}

  /**
   * Answers a {@link Collect} or {@link Fetch}.
   *
   * @param sinceMillis no stray file from before this time is reported
   * @param doubtfulViews those on which a job has gone without a path
   */
  public record Offer(long sinceMillis, boolean hasJobs, List<String> doubtfulViews)
      implements Task {}

  public void write(DataOutputStream out) throws IOException {
    out.writeInt(VERSION);
    writeTexts(out, home, directory);
    out.writeUTF(task.getClass().getSimpleName());
    switch (task) {
      case Upload upload -> write(upload, out);
      case Preview(Upload upload, String workingDirectory) -> {
        write(upload, out);
        writeTexts(out, workingDirectory);
      }
      case Supply(Selection limits) -> limits.write(out);
      case Collect collect -> {
        collect.scope().write(out);
        Wire.writeTexts(out, collect.hidden().stream().map(FileNames::of).toList());
        writeTexts(out, collect.trash());
        out.writeLong(collect.trashBytes());
      }
      case Fetch(String workingDirectory, String destination) ->
          writeTexts(out, workingDirectory, destination);
      case ListTrash() -> {}
      case Restore(String path, String batch) -> writeTexts(out, path, batch);
      case Store store -> {
        write(store.space(), out);
        out.writeBoolean(store.canFetch());
        out.writeBoolean(store.isIdle());
        Wire.writeList(out, store.unfinishedJobs(), (job, stream) -> stream.writeLong(job));
        out.writeBoolean(store.hasNewResults());
      }
      case Extend extend -> {
        write(extend.space(), out);
        writeTexts(out, extend.view());
        writeNeeds(out, extend.needs());
        out.writeBoolean(extend.prefetches());
      }
      case Offer offer -> {
        out.writeLong(offer.sinceMillis());
        out.writeBoolean(offer.hasJobs());
        Wire.writeTexts(out, offer.doubtfulViews());
      }
    }
    out.flush();
  }

  private static void write(Upload upload, DataOutputStream out) throws IOException {
    upload.selection().write(out);
    out.writeUTF(upload.extent().name());
    writeNeeds(out, upload.needs());
    upload.scope().write(out);
  }

  private static void write(Space space, DataOutputStream out) throws IOException {
    out.writeLong(space.quotaBytes());
    out.writeLong(space.reserveBytes());
  }

  private static void writeTexts(DataOutputStream out, String... texts) throws IOException {
    for (String text : texts) {
      Wire.writeText(out, FileNames.of(text));
    }
  }

  static void writeNeeds(DataOutputStream out, List<Need> needs) throws IOException {
    Wire.writeTexts(out, needs.stream().map(Need::encode).toList());
  }

  static List<Need> readNeeds(DataInputStream in) throws IOException {
    return Wire.readTexts(in).stream().map(Need::parse).toList();
  }

  /** Returns the request with one character for each byte of its paths. */
  static CopyRequest read(DataInputStream in) throws IOException {
    if (in.readInt() != VERSION) {
      throw new CopyException("Mosey has been upgraded", "run 'mosixd restart'");
    }
    return new CopyRequest(Wire.readText(in), Wire.readText(in), readTask(in));
  }

  private static Task readTask(DataInputStream in) throws IOException {
    return switch (in.readUTF()) {
      case "Upload" -> readUpload(in);
      case "Preview" -> new Preview(readUpload(in), Wire.readText(in));
      case "Supply" -> new Supply(Selection.read(in));
      case "Collect" ->
          new Collect(ResultScope.read(in), Wire.readTexts(in), Wire.readText(in), in.readLong());
      case "Fetch" -> new Fetch(Wire.readText(in), Wire.readText(in));
      case "ListTrash" -> new ListTrash();
      case "Restore" -> new Restore(Wire.readText(in), Wire.readText(in));
      case "Store" ->
          new Store(
              readSpace(in),
              in.readBoolean(),
              in.readBoolean(),
              Set.copyOf(Wire.readList(in, DataInputStream::readLong)),
              in.readBoolean());
      case "Extend" ->
          new Extend(readSpace(in), Wire.readText(in), readNeeds(in), in.readBoolean());
      case "Offer" -> new Offer(in.readLong(), in.readBoolean(), Wire.readTexts(in));
      default -> throw new IOException("unknown task");
    };
  }

  private static Upload readUpload(DataInputStream in) throws IOException {
    return new Upload(
        Selection.read(in), Extent.valueOf(in.readUTF()), readNeeds(in), ResultScope.read(in));
  }

  private static Space readSpace(DataInputStream in) throws IOException {
    return new Space(in.readLong(), in.readLong());
  }
}
