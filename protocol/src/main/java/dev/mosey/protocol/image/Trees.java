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
  private static final Set<PosixFilePermission> OWNER_RWX =
      PosixFilePermissions.fromString("rwx------");

  private Trees() {}

  /** Deletes a tree if it exists, without following symbolic links. */
  public static void delete(Path root) throws IOException {
    delete(root, /* includeRoot= */ true);
  }

  /** Deletes the content of an existing directory, but not the directory itself. */
  public static void empty(Path directory) throws IOException {
    delete(directory, /* includeRoot= */ false);
  }

  private static void delete(Path root, boolean includeRoot) throws IOException {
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
            if (lacksOwnerAccess(directory)) {
              Files.setPosixFilePermissions(directory, OWNER_RWX);
            }
            return FileVisitResult.CONTINUE;
          }

          @Override
          public FileVisitResult visitFile(Path file, BasicFileAttributes attributes)
              throws IOException {
            Files.delete(file);
            return FileVisitResult.CONTINUE;
          }

          // Also called for a directory that cannot be listed.
          @Override
          public FileVisitResult visitFileFailed(Path file, IOException failure)
              throws IOException {
            if (!Files.isDirectory(file, LinkOption.NOFOLLOW_LINKS) || !lacksOwnerAccess(file)) {
              throw failure;
            }
            Files.setPosixFilePermissions(file, OWNER_RWX);
            delete(file, includeRoot || !file.equals(root));
            return FileVisitResult.CONTINUE;
          }

          @Override
          public FileVisitResult postVisitDirectory(Path directory, IOException failure)
              throws IOException {
            if (failure != null) {
              throw failure;
            }
            if (includeRoot || !directory.equals(root)) {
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
  private static boolean lacksOwnerAccess(Path directory) throws IOException {
    return !Files.getPosixFilePermissions(directory, LinkOption.NOFOLLOW_LINKS)
        .containsAll(OWNER_RWX);
  }

  /**
   * Moves a directory's content into another directory on the same file system. Each file is moved
   * atomically. Existing files are replaced, and existing directories are merged.
   */
  static void merge(Path source, Path destination) throws IOException {
    if (lacksOwnerAccess(source)) {
      Files.setPosixFilePermissions(source, OWNER_RWX);
    }
    List<Path> children;
    try (Stream<Path> listing = Files.list(source)) {
      children = listing.toList();
    }
    for (Path child : children) {
      Path target = destination.resolve(child.getFileName());
      boolean isDirectory = Files.isDirectory(child, LinkOption.NOFOLLOW_LINKS);
      if (isDirectory && Files.isDirectory(target)) {
        merge(child, target);
      } else {
        move(child, target, isDirectory && lacksOwnerAccess(child));
      }
    }
  }

  /**
   * Moves a path, temporarily making a directory writable if necessary, which changing its parent
   * requires.
   */
  private static void move(Path source, Path target, boolean needsChmod) throws IOException {
    Set<PosixFilePermission> permissions =
        needsChmod ? Files.getPosixFilePermissions(source) : OWNER_RWX;
    if (needsChmod) {
      Files.setPosixFilePermissions(source, OWNER_RWX);
    }
    Files.move(source, target, StandardCopyOption.ATOMIC_MOVE, StandardCopyOption.REPLACE_EXISTING);
    if (needsChmod) {
      Files.setPosixFilePermissions(target, permissions);
    }
  }
}
