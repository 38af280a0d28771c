package dev.mosey.node.store.disk;

import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.Path;

/** Repairs append-only files that hold one record per line. */
public final class LineFiles {
  private LineFiles() {}

  /**
   * Terminates a line that a crash or a full disk has cut short, which would otherwise corrupt the
   * next record.
   */
  public static void terminateLastLine(Path path) throws IOException {
    if (!Files.exists(path) || Files.size(path) == 0) {
      return;
    }
    try (RandomAccessFile file = new RandomAccessFile(path.toFile(), "rw")) {
      file.seek(file.length() - 1);
      if (file.read() != '\n') {
        file.write('\n');
      }
    }
  }
}
