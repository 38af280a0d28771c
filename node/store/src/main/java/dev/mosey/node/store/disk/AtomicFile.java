package dev.mosey.node.store.disk;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.zip.CRC32C;

/**
 * A small file that is replaced atomically, so that it has either the old or the new content after
 * a crash. A write creates a temporary file, syncs it, renames it and syncs the directory. A header
 * line with the length and CRC32C detects corruption.
 */
public final class AtomicFile {
  private static final Pattern HEADER =
      Pattern.compile("mosey-file 1 crc32c=([0-9a-f]{8}) bytes=([0-9]{1,10})");
  private static final int HEADER_BYTES_MAX = 64;

  private final Disk disk;
  private final Path path;

  /** Creates a handle for the path. The file need not exist, but its directory must. */
  public AtomicFile(Path path) {
    this(Disk.real(), path);
  }

  public AtomicFile(Disk disk, Path path) {
    this.disk = disk;
    this.path = path;
  }

  public Path path() {
    return path;
  }

  /**
   * Replaces the content; durable on return.
   *
   * @throws StoreException FULL or FAILED; the old content is then still in place
   */
  public void write(byte[] content) {
    Path temporary = path.resolveSibling(path.getFileName() + ".new");
    String header =
        "mosey-file 1 crc32c=%08x bytes=%d\n".formatted((int) crcOf(content), content.length);
    try {
      disk.delete(temporary);
      try (Disk.DiskFile file = disk.create(temporary)) {
        byte[] headerBytes = header.getBytes(StandardCharsets.US_ASCII);
        ByteBuffer buffer =
            ByteBuffer.allocate(headerBytes.length + content.length).put(headerBytes).put(content);
        file.write(buffer.flip(), 0);
        file.sync();
      }
      disk.rename(temporary, path);
      disk.syncDirectory(path.toAbsolutePath().getParent());
    } catch (IOException e) {
      throw StoreException.io("write", path, e);
    }
  }

  /** Replaces the content by UTF-8 text; durable on return. */
  public void writeText(String text) {
    write(text.getBytes(StandardCharsets.UTF_8));
  }

  /**
   * Returns the content, or empty if the file does not exist.
   *
   * @throws StoreException CORRUPT if the header or checksum is invalid
   */
  public Optional<byte[]> read() {
    byte[] fileBytes;
    try {
      Optional<byte[]> storedBytes = disk.readAllBytes(path);
      if (storedBytes.isEmpty()) {
        return Optional.empty();
      }
      fileBytes = storedBytes.get();
    } catch (IOException e) {
      throw StoreException.io("read", path, e);
    }
    int headerEnd = 0;
    while (headerEnd < Math.min(fileBytes.length, HEADER_BYTES_MAX)
        && fileBytes[headerEnd] != '\n') {
      headerEnd++;
    }
    Matcher header = HEADER.matcher(new String(fileBytes, 0, headerEnd, StandardCharsets.US_ASCII));
    if (!header.matches()) {
      throw StoreException.corrupt(path.toString(), "invalid header line");
    }
    byte[] content =
        Arrays.copyOfRange(fileBytes, Math.min(headerEnd + 1, fileBytes.length), fileBytes.length);
    if (content.length != Long.parseLong(header.group(2))
        || (int) crcOf(content) != Integer.parseUnsignedInt(header.group(1), 16)) {
      throw StoreException.corrupt(path.toString(), "checksum mismatch");
    }
    return Optional.of(content);
  }

  /** Returns the content as UTF-8 text, or empty if the file does not exist. */
  public Optional<String> readText() {
    return read().map(content -> new String(content, StandardCharsets.UTF_8));
  }

  private static long crcOf(byte[] bytes) {
    CRC32C crc = new CRC32C();
    crc.update(bytes);
    return crc.getValue();
  }
}
