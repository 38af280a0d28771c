package dev.mosey.protocol.image;

import java.io.IOException;
import java.nio.file.FileVisitResult;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.SimpleFileVisitor;
import java.nio.file.StandardCopyOption;
import java.nio.file.attribute.BasicFileAttributes;
import java.nio.file.attribute.PosixFilePermission;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;

/** Deletes and merges directory trees. */
public final class Trees {
  private static final Set<PosixFilePermission> OWN = PosixFilePermissions.fromString("rwx------");

  private Trees() {}

  /** Deletes a tree if it exists, without following symbolic links. */
  public static void delete(Path root) throws IOException {
    delete(root, true);
  }

  /** Deletes the content of an existing directory, but not the directory itself. */
  public static void empty(Path directory) throws IOException {
    delete(directory, false);
  }

  private static void delete(Path root, boolean itselfToo) throws IOException {
    if (Files.notExists(root, LinkOption.NOFOLLOW_LINKS)) {
      return;
    }
    Files.walkFileTree(
        root,
        new SimpleFileVisitor<>() {
          @Override
          public FileVisitResult preVisitDirectory(Path directory, BasicFileAttributes attributes)
              throws IOException {
            // A task may have removed the directory's read or write permission.
            if (isLocked(directory)) {
              Files.setPosixFilePermissions(directory, OWN);
            }
            return FileVisitResult.CONTINUE;
          }

          @Override
          public FileVisitResult visitFile(Path file, BasicFileAttributes attributes)
              throws IOException {
            Files.delete(file);
            return FileVisitResult.CONTINUE;
          }

          /** Also called for a directory that cannot be listed. */
          @Override
          public FileVisitResult visitFileFailed(Path file, IOException failure)
              throws IOException {
            if (!Files.isDirectory(file, LinkOption.NOFOLLOW_LINKS) || !isLocked(file)) {
              throw failure;
            }
            Files.setPosixFilePermissions(file, OWN);
            delete(file, itselfToo || !file.equals(root));
            return FileVisitResult.CONTINUE;
          }

          @Override
          public FileVisitResult postVisitDirectory(Path directory, IOException failure)
              throws IOException {
            if (failure != null) {
              throw failure;
            }
            if (itselfToo || !directory.equals(root)) {
              Files.delete(directory);
            }
            return FileVisitResult.CONTINUE;
          }
        });
  }

  /**
   * Checks the mode bits, because an access check would apply to root even while root acts for
   * another user.
   */
  private static boolean isLocked(Path directory) throws IOException {
    return !Files.getPosixFilePermissions(directory, LinkOption.NOFOLLOW_LINKS).containsAll(OWN);
  }

  /**
   * Moves a directory's content into another directory on the same file system. Each file is moved
   * atomically. Existing files are replaced, and existing directories are merged.
   */
  static void merge(Path from, Path into) throws IOException {
    if (isLocked(from)) {
      Files.setPosixFilePermissions(from, OWN);
    }
    List<Path> children;
    try (Stream<Path> listed = Files.list(from)) {
      children = listed.toList();
    }
    for (Path child : children) {
      Path target = into.resolve(child.getFileName());
      boolean directory = Files.isDirectory(child, LinkOption.NOFOLLOW_LINKS);
      if (directory && Files.isDirectory(target)) {
        merge(child, target);
      } else {
        move(child, target, directory && isLocked(child));
      }
    }
  }

  /**
   * Moves a path, temporarily making a directory writable if necessary, which changing its parent
   * requires.
   */
  private static void move(Path from, Path to, boolean locked) throws IOException {
    Set<PosixFilePermission> modes = locked ? Files.getPosixFilePermissions(from) : OWN;
    if (locked) {
      Files.setPosixFilePermissions(from, OWN);
    }
    Files.move(from, to, StandardCopyOption.ATOMIC_MOVE, StandardCopyOption.REPLACE_EXISTING);
    if (locked) {
      Files.setPosixFilePermissions(to, modes);
    }
  }
}
