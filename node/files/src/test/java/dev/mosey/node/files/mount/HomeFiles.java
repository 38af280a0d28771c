package dev.mosey.node.files.mount;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;

/** Changes one-word files directly, as a program on the home does. */
record HomeFiles(Path directory) {

  Path path(String name) {
    return directory.resolve(name);
  }

  /** Creates a file, or overwrites it in place. */
  void write(String name, long word) throws IOException {
    Files.createDirectories(path(name).getParent());
    Files.write(
        path(name),
        ByteBuffer.allocate(Long.BYTES).order(ByteOrder.nativeOrder()).putLong(word).array(),
        StandardOpenOption.CREATE);
  }

  long read(String name) throws IOException {
    return ByteBuffer.wrap(Files.readAllBytes(path(name))).order(ByteOrder.nativeOrder()).getLong();
  }

  ByteBuffer map(String name) throws IOException {
    try (FileChannel file =
        FileChannel.open(path(name), StandardOpenOption.READ, StandardOpenOption.WRITE)) {
      return file.map(FileChannel.MapMode.READ_WRITE, 0, Long.BYTES).order(ByteOrder.nativeOrder());
    }
  }
}
