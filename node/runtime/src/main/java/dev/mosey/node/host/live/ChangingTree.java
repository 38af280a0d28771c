package dev.mosey.node.host.live;

import java.io.IOException;
import java.nio.file.FileVisitOption;
import java.nio.file.FileVisitResult;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.SimpleFileVisitor;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.Set;
import java.util.function.BiConsumer;
import org.jspecify.annotations.NullMarked;

/** Walks a directory tree that other processes, such as a job or a package manager, may change. */
@NullMarked
final class ChangingTree {
  private ChangingTree() {}

  /** Skips entries that vanish or are unreadable, where {@link Files#walk} would throw. */
  static void forEachFile(
      Path root,
      Set<FileVisitOption> options,
      int depthMax,
      BiConsumer<Path, BasicFileAttributes> action)
      throws IOException {
    Files.walkFileTree(
        root,
        options,
        depthMax,
        new SimpleFileVisitor<>() {
          @Override
          public FileVisitResult visitFile(Path file, BasicFileAttributes attributes) {
            action.accept(file, attributes);
            return FileVisitResult.CONTINUE;
          }

          @Override
          public FileVisitResult visitFileFailed(Path file, IOException failure) {
            return FileVisitResult.CONTINUE;
          }
        });
  }
}
