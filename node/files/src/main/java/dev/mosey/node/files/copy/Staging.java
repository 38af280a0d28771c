package dev.mosey.node.files.copy;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import dev.mosey.node.files.wire.FileNames;
import dev.mosey.protocol.id.Sha256;
import dev.mosey.protocol.image.Trees;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.function.LongConsumer;
import org.jspecify.annotations.Nullable;

/**
 * Receives the files of one transfer from a {@link ContentSender}, before any of them is used. What
 * an interrupted transfer has left is continued, and verified by the sender's checksum.
 */
final class Staging {
  private final Path directory;
  private final Set<String> leftovers;

  /** Maps the paths whose content has been received to their names in the directory. */
  private final Map<String, String> staged = new HashMap<>();

  private final byte[] buffer = new byte[Wire.BUFFER_BYTES];

  /** After a failed write, the rest is read and dropped, so that the sender hears the reason. */
  private @Nullable CopyException failure;

  Staging(Path directory) throws IOException {
    this.directory = Files.createDirectories(directory);
    leftovers = Set.of(Objects.requireNonNull(directory.toFile().list()));
  }

  /** A file that has changed since an interruption gets another name. */
  Path fileOf(Entry entry) {
    return directory.resolve(nameOf(entry));
  }

  private static String nameOf(Entry entry) {
    return Sha256.hex((entry.modifiedNanos() + entry.path()).getBytes(ISO_8859_1));
  }

  private long stagedBytes(Entry entry) {
    return !leftovers.isEmpty() && leftovers.contains(nameOf(entry))
        ? fileOf(entry).toFile().length()
        : 0;
  }

  /** Returns the disk space that the changes need at most, if any of them has new content. */
  long missingBytes(List<Change> changes) {
    return changes.stream()
        .map(Change::incoming)
        .mapToLong(entry -> Math.max(0, entry.diskBytes() - stagedBytes(entry)))
        .sum();
  }

  /** Replaces the changes once their checksums are known. */
  interface Review {
    List<Change> apply(List<Change> received) throws IOException;
  }

  /**
   * Returns the changes with their checksums. Files that the sender cannot read are left out. If
   * the review adds a new file that is not staged, that is received too.
   */
  List<Change> receive(
      List<Change> changes,
      DataInputStream in,
      DataOutputStream out,
      LongConsumer onBytes,
      Review review)
      throws IOException {
    List<Change> received = new ArrayList<>();
    List<Change> pending = new ArrayList<>();
    changes.forEach(
        change -> (change.incoming().is(Entry.Type.FILE) ? pending : received).add(change));
    for (boolean isReviewed = false; ; ) {
      if (pending.isEmpty() && !isReviewed && failure == null) {
        isReviewed = true;
        List<Change> reviewed = review.apply(List.copyOf(received));
        received.clear();
        reviewed.forEach(change -> (lacksContent(change) ? pending : received).add(change));
      }
      List<Change> round = List.copyOf(failure == null ? pending : List.<Change>of());
      List<ContentSender.Request> requests = round.stream().map(this::requestFor).toList();
      Wire.writeList(out, requests, ContentSender.Request::write);
      out.flush();
      if (failure != null) {
        throw failure;
      }
      if (round.isEmpty()) {
        return received;
      }
      pending.clear();
      for (int i = 0; i < round.size(); i++) {
        Change change = round.get(i);
        Entry entry = receive(change.incoming(), requests.get(i), in, onBytes);
        if (entry != null && isDamaged(entry, requests.get(i))) {
          Files.delete(fileOf(entry));
          pending.add(change);
        } else if (entry != null) {
          received.add(change.withIncoming(entry));
        }
      }
    }
  }

  private boolean lacksContent(Change change) {
    return change.base().is(Entry.Type.ABSENT)
        && change.incoming().is(Entry.Type.FILE)
        && !staged.containsKey(change.path());
  }

  /** Makes the received files durable. */
  void flush() throws IOException {
    if (!staged.isEmpty()) {
      new Tree(directory).flush(staged.values());
    }
  }

  private ContentSender.Request requestFor(Change change) {
    Entry entry = change.incoming();
    // The user may have deleted the file that a job has written again.
    boolean mayBeEqual =
        !change.isRewritten()
            && change.base().is(Entry.Type.FILE)
            && change.base().size() == entry.size();
    return new ContentSender.Request(
        entry.path(), entry.size(), stagedBytes(entry), mayBeEqual ? change.base().content() : "");
  }

  /** A power cut, or a change that kept the time, can spoil the part that was staged earlier. */
  private boolean isDamaged(Entry received, ContentSender.Request request) throws IOException {
    return request.offset() > 0
        && failure == null
        && !Sha256.ofFile(fileOf(received)).equals(received.content());
  }

  private @Nullable Entry receive(
      Entry entry, ContentSender.Request request, DataInputStream in, LongConsumer onBytes)
      throws IOException {
    Path file = fileOf(entry);
    long size = request.offset();
    OutputStream content = null;
    int length = in.readInt();
    try {
      if (length >= 0) {
        content = open(file, entry);
      }
      for (; length > 0; length = in.readInt()) {
        in.readFully(buffer, 0, length);
        write(content, length, entry);
        size += length;
        onBytes.accept(length);
      }
    } finally {
      if (content != null) {
        content.close();
      }
    }
    if (length == ContentSender.UNREADABLE) {
      return null;
    }
    if (length == ContentSender.UNCHANGED) {
      return entry.withContent(entry.size(), request.knownContent());
    }
    staged.put(entry.path(), "/" + file.getFileName());
    return entry.withContent(size, Wire.readText(in));
  }

  private OutputStream open(Path file, Entry entry) {
    try {
      if (leftovers.contains(String.valueOf(file.getFileName())) && Files.exists(file)) {
        Tree.setMode(file, 0600);
      }
      return Files.newOutputStream(file, StandardOpenOption.CREATE, StandardOpenOption.APPEND);
    } catch (IOException e) {
      fail(entry, e);
      return OutputStream.nullOutputStream();
    }
  }

  private void write(@Nullable OutputStream content, int length, Entry entry) {
    try {
      if (failure == null && content != null) {
        content.write(buffer, 0, length);
      }
    } catch (IOException e) {
      fail(entry, e);
    }
  }

  private void fail(Entry entry, IOException cause) {
    if (failure == null) {
      failure =
          new CopyException(
              "cannot store %s: %s"
                  .formatted(FileNames.displayName(entry.path()), CopyException.causeOf(cause)),
              "free space in " + directory);
    }
  }

  boolean hasFailed() {
    return failure != null;
  }

  void clear() throws IOException {
    Trees.empty(directory);
  }
}
