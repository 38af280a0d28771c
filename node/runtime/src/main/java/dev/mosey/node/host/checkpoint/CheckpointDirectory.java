package dev.mosey.node.host.checkpoint;

import dev.mosey.node.host.workload.WorkloadEvent.StoredImage;
import dev.mosey.node.host.workload.WorkloadRequest;
import dev.mosey.node.host.workload.WorkloadServices;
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
public final class CheckpointDirectory {
  private final WorkloadServices services;
  private final Users users;
  private final String user;
  private final Path path;
  private final Path detachedPath;

  CheckpointDirectory(WorkloadRequest request, WorkloadServices services) {
    this.services = services;
    this.users = services.files().users();
    this.user = request.spec().user();
    this.path = request.directory().resolve("checkpoint");
    this.detachedPath = request.directory().resolve("committed");
  }

  public Path path() {
    return path;
  }

  /** Replaces the directory's contents with the image, or clears it if the image is null. */
  void unpack(Blob image) throws IOException {
    if (image == null) {
      users.runAs(user, this::clear);
      return;
    }
    try (InputStream in = services.blobs().open(image.sha256())) {
      users.runAs(
          user,
          () -> {
            clear();
            DirectoryImage.unpack(in, path, services.settings().checkpointBounds());
          });
    }
  }

  private void clear() throws IOException {
    Trees.delete(path);
    Files.createDirectories(path);
  }

  /**
   * Like {@link #unpack}, but skips large files whose names match, and returns their locations in
   * the image. The caller must already have verified the image.
   */
  public List<DirectoryImage.Left> unpackExcept(Blob image, Pattern skippedNames, long bytesMin)
      throws IOException {
    try (FileChannel channel = services.blobs().read(image.sha256())) {
      if (channel == null) {
        throw new NoSuchFileException("the checkpoint is not stored on this node");
      }
      return users.callAs(
          user,
          () -> {
            clear();
            return DirectoryImage.unpack(
                channel,
                path,
                services.settings().checkpointBounds(),
                (file, size) -> size >= bytesMin && skippedNames.matcher(file).matches());
          });
    }
  }

  /**
   * Moves a committed checkpoint out of the program's directory, so that it can no longer change.
   * Returns false if there is none.
   */
  boolean detachCommit() throws IOException {
    return users.callAs(
        user,
        () -> {
          Path commit = path.resolve(Checkpointer.COMMIT_DIRECTORY);
          if (!Files.isDirectory(commit, LinkOption.NOFOLLOW_LINKS)) {
            return false;
          }
          Trees.delete(detachedPath);
          Files.move(commit, detachedPath, StandardCopyOption.ATOMIC_MOVE);
          return true;
        });
  }

  /**
   * Archives the detached commit, or else the whole directory, into a blob.
   *
   * @param onReadable receives the blob as soon as it is readable, before it is durable
   */
  StoredImage archive(boolean isDetached, Consumer<Blob> onReadable) throws IOException {
    Blob blob;
    DirectoryImage.Bounds bounds = services.settings().checkpointBounds();
    Path directory = isDetached ? detachedPath : path;
    try (InputStream image =
        services
            .files()
            .openAsUser(user, () -> DirectoryImage.packWithTimes(Map.of("", directory), bounds))) {
      blob = services.blobs().put(image, onReadable);
    }
    return new StoredImage(blob, DirectoryImage.FORMAT, -1, -1);
  }

  /** Adds a file to the committed checkpoint. */
  public void addToCommit(String name, byte[] content) throws IOException {
    users.callAs(
        user,
        () -> Files.write(path.resolve(Checkpointer.COMMIT_DIRECTORY).resolve(name), content));
  }

  /** Returns true if the committed checkpoint contains the file. */
  public boolean commitContains(String name) throws IOException {
    return users.callAs(
        user, () -> Files.exists(path.resolve(Checkpointer.COMMIT_DIRECTORY).resolve(name)));
  }

  /** Adds a file to the detached commit. */
  public void addToDetached(String name, byte[] content) throws IOException {
    users.callAs(user, () -> Files.write(detachedPath.resolve(name), content));
  }

  /** Returns true if the detached commit contains the file. */
  public boolean detachedContains(String name) throws IOException {
    return users.callAs(user, () -> Files.exists(detachedPath.resolve(name)));
  }

  /** Reads and deletes a file of the unpacked image; returns null if it does not exist. */
  public byte[] takeFile(String name) throws IOException {
    return users.callAs(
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

  void deleteDetached() throws IOException {
    users.runAs(user, () -> Trees.delete(detachedPath));
  }

  /** Moves the detached commit back into the program's directory. */
  void reattachCommit() throws IOException {
    Path commit = path.resolve(Checkpointer.COMMIT_DIRECTORY);
    users.callAs(user, () -> Files.move(detachedPath, commit, StandardCopyOption.ATOMIC_MOVE));
  }
}
