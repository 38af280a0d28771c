package dev.mosey.node.host;

import dev.mosey.node.host.WorkloadEvent.Packed;
import dev.mosey.node.user.Users;
import dev.mosey.protocol.image.DirectoryImage;
import dev.mosey.protocol.image.Trees;
import dev.mosey.protocol.job.Blob;
import java.io.IOException;
import java.io.InputStream;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import java.util.regex.Pattern;

/**
 * Manages the directory to which a command writes its checkpoints, and a sibling directory that
 * holds a committed checkpoint while it is archived.
 */
final class CheckpointDirectory {
  private final WorkloadServices place;
  private final Users users;
  private final String user;
  private final Path path;
  private final Path committed;

  CheckpointDirectory(WorkloadRequest order, WorkloadServices place) {
    this.place = place;
    this.users = place.files().users();
    this.user = order.spec().user();
    this.path = order.directory().resolve("checkpoint");
    this.committed = order.directory().resolve("committed");
  }

  Path path() {
    return path;
  }

  /** Replaces the directory's contents with the image, or clears it if the image is null. */
  void unpack(Blob image) throws IOException {
    if (image == null) {
      users.run(user, this::empty);
      return;
    }
    try (InputStream bytes = place.blobs().open(image.sha256())) {
      users.run(
          user,
          () -> {
            empty();
            DirectoryImage.unpack(bytes, path, place.settings().checkpointBounds());
          });
    }
  }

  private void empty() throws IOException {
    Trees.delete(path);
    Files.createDirectories(path);
  }

  /**
   * Like {@link #unpack}, but skips large files whose names match, and returns their locations in
   * the image. The caller must already have verified the image.
   */
  List<DirectoryImage.Left> unpackBut(Blob image, Pattern name, long bytesMin) throws IOException {
    try (FileChannel bytes = place.blobs().read(image.sha256())) {
      if (bytes == null) {
        throw new NoSuchFileException("the checkpoint is not stored on this node");
      }
      return users.as(
          user,
          () -> {
            empty();
            return DirectoryImage.unpack(
                bytes,
                path,
                place.settings().checkpointBounds(),
                (file, size) -> size >= bytesMin && name.matcher(file).matches());
          });
    }
  }

  /**
   * Moves a committed checkpoint out of the program's directory, so that it can no longer change.
   * Returns false if there is none.
   */
  boolean takeAway() throws IOException {
    return users.as(
        user,
        () -> {
          Path commit = path.resolve(Checkpointer.COMMIT);
          if (!Files.isDirectory(commit, LinkOption.NOFOLLOW_LINKS)) {
            return false;
          }
          Trees.delete(committed);
          Files.move(commit, committed, StandardCopyOption.ATOMIC_MOVE);
          return true;
        });
  }

  /**
   * Archives the detached commit, or else the whole directory, into a blob.
   *
   * @param named receives the blob as soon as it is readable, before it is durable
   */
  Packed pack(boolean takenAway, Consumer<Blob> named) throws IOException {
    Blob blob;
    DirectoryImage.Bounds bounds = place.settings().checkpointBounds();
    Path packed = takenAway ? committed : path;
    try (InputStream image =
        place
            .files()
            .packed(user, () -> DirectoryImage.packWithTimes(Map.of("", packed), bounds))) {
      blob = place.blobs().put(image, named);
    }
    return new Packed(blob, DirectoryImage.FORMAT, -1, -1);
  }

  /** Adds a file to the committed checkpoint. */
  void add(String name, byte[] content) throws IOException {
    users.as(user, () -> Files.write(path.resolve(Checkpointer.COMMIT).resolve(name), content));
  }

  /** Returns true if the committed checkpoint contains the file. */
  boolean has(String name) throws IOException {
    return users.as(user, () -> Files.exists(path.resolve(Checkpointer.COMMIT).resolve(name)));
  }

  /** Reads and deletes a file of the unpacked image; returns null if it does not exist. */
  byte[] take(String name) throws IOException {
    return users.as(
        user,
        () -> {
          Path file = path.resolve(name);
          if (!Files.isRegularFile(file, LinkOption.NOFOLLOW_LINKS)) {
            return null;
          }
          byte[] content = Files.readAllBytes(file);
          Files.delete(file);
          return content;
        });
  }

  void forget() throws IOException {
    users.run(user, () -> Trees.delete(committed));
  }

  /** Moves the detached commit back into the program's directory. */
  void giveBack() throws IOException {
    Path commit = path.resolve(Checkpointer.COMMIT);
    users.as(user, () -> Files.move(committed, commit, StandardCopyOption.ATOMIC_MOVE));
  }
}
