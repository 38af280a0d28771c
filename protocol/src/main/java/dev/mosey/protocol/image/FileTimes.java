package dev.mosey.protocol.image;

import java.io.ByteArrayOutputStream;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.attribute.BasicFileAttributes;
import java.nio.file.attribute.FileTime;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;

/**
 * An optional trailer of a {@link DirectoryImage} with the modification times and hard links of its
 * files and directories. Older readers stop before it.
 *
 * <pre>
 *   header, then for each file and directory in the image's order:
 *   mtime in nanoseconds(8)  index of the entry that it is a hard link to, or -1(4)
 * </pre>
 */
final class FileTimes {
  private static final byte[] HEADER = "mosey-times/1\n".getBytes(StandardCharsets.US_ASCII);
  private static final int NO_LINK = -1;
  private static final long UNKNOWN = Long.MIN_VALUE;

  private FileTimes() {}

  /**
   * Returns the trailer for these files. A null stands for a parent directory that was added
   * implicitly.
   */
  static byte[] trailer(List<Path> files) throws IOException {
    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    DataOutputStream out = new DataOutputStream(bytes);
    out.write(HEADER);
    Map<Object, Integer> indexByFileKey = new HashMap<>();
    for (int index = 0; index < files.size(); index++) {
      Path file = files.get(index);
      BasicFileAttributes attributes =
          file == null ? null : Files.readAttributes(file, BasicFileAttributes.class);
      Integer linkTargetIndex =
          attributes != null && attributes.isRegularFile()
              ? indexByFileKey.putIfAbsent(attributes.fileKey(), index)
              : null;
      out.writeLong(
          attributes == null ? UNKNOWN : attributes.lastModifiedTime().to(TimeUnit.NANOSECONDS));
      out.writeInt(linkTargetIndex == null ? NO_LINK : linkTargetIndex);
    }
    return bytes.toByteArray();
  }

  /** Applies the trailer, if the stream has one, to the files that were unpacked before it. */
  static void apply(InputStream image, List<Path> files) throws IOException {
    if (!Arrays.equals(image.readNBytes(HEADER.length), HEADER)) {
      return;
    }
    DataInputStream in = new DataInputStream(image);
    long[] times = new long[files.size()];
    for (int index = 0; index < files.size(); index++) {
      times[index] = in.readLong();
      int linkTargetIndex = in.readInt();
      if (linkTargetIndex != NO_LINK) {
        link(files, linkTargetIndex, index);
      }
    }
    // Linking changes a directory's time, so the times come last.
    for (int index = 0; index < files.size(); index++) {
      if (times[index] != UNKNOWN) {
        Files.setLastModifiedTime(
            files.get(index), FileTime.from(times[index], TimeUnit.NANOSECONDS));
      }
    }
  }

  private static void link(List<Path> files, int linkTargetIndex, int index) throws IOException {
    Path copy = files.get(index);
    boolean isValid =
        linkTargetIndex >= 0
            && linkTargetIndex < index
            && Files.isRegularFile(copy, LinkOption.NOFOLLOW_LINKS)
            && Files.isRegularFile(files.get(linkTargetIndex), LinkOption.NOFOLLOW_LINKS);
    if (!isValid) {
      throw new IOException("the file archive is corrupt: the target of a hard link is missing");
    }
    Files.delete(copy);
    try {
      Files.createLink(copy, files.get(linkTargetIndex));
    } catch (IOException | UnsupportedOperationException e) {
      Files.copy(files.get(linkTargetIndex), copy);
    }
  }
}
