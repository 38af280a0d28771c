package dev.mosey.node.files.copy;

import java.io.DataInputStream;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/** The versions on which the origin and the copy last agreed, with both machines' stamps. */
final class Base {
  /** The copy's stamp of a file that returned while a task had it open. It matches no file. */
  static final long STILL_OPEN = Entry.UNSETTLED;

  private record Agreed(Entry atOrigin, long copyStamp) {}

  private final Path file;
  private final Map<String, Agreed> byPath = new HashMap<>();

  Base(Path file) throws IOException {
    this.file = file;
    try (DataInputStream in = Wire.buffered(Files.newInputStream(file))) {
      Wire.readList(in, stream -> new Agreed(Entry.read(stream), stream.readLong()))
          .forEach(agreed -> byPath.put(agreed.atOrigin().path(), agreed));
    } catch (NoSuchFileException first) {
      // Nothing has been copied yet.
    }
  }

  List<String> paths() {
    return List.copyOf(byPath.keySet());
  }

  boolean has(String path) {
    return byPath.containsKey(path);
  }

  Entry atOrigin(String path) {
    Agreed agreed = byPath.get(path);
    return agreed == null ? Entry.absent(path) : agreed.atOrigin();
  }

  Entry inCopy(String path) {
    Agreed agreed = byPath.get(path);
    return agreed == null ? Entry.absent(path) : agreed.atOrigin().withStamp(agreed.copyStamp());
  }

  void put(Entry version, long originStamp, long copyStamp) {
    if (version.is(Entry.Type.ABSENT)) {
      byPath.remove(version.path());
    } else {
      byPath.put(version.path(), new Agreed(version.withStamp(originStamp), copyStamp));
    }
  }

  void remove(String path) {
    byPath.remove(path);
  }

  void save() throws IOException {
    Tree.store(
        file,
        byPath.values(),
        (values, out) ->
            Wire.writeList(
                out,
                values,
                (agreed, stream) -> {
                  agreed.atOrigin().write(stream);
                  stream.writeLong(agreed.copyStamp());
                }));
  }
}
