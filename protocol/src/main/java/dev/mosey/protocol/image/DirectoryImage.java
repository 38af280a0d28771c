package dev.mosey.protocol.image;

import dev.mosey.protocol.job.Blob;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.io.SequenceInputStream;
import java.nio.channels.Channels;
import java.nio.channels.SeekableByteChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.InvalidPathException;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.BasicFileAttributes;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.Deque;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.BiPredicate;
import java.util.stream.Stream;
import java.util.zip.CRC32C;
import java.util.zip.CheckedInputStream;

/**
 * Archives a directory as a byte stream in format {@value #FORMAT}, for checkpoints, input files
 * and result files. An image has a header line, the entries, an end marker and a CRC-32C of all
 * preceding bytes. Entries are sorted by name with parents first, so equal directories give equal
 * images. Owners are omitted, as are times unless {@link #packWithTimes} appends them.
 *
 * <pre>
 *   entry  'D' path mode | 'F' path mode size(8) bytes | 'L' path mode target | 'E' crc(4)
 *   path, target  length(4) and UTF-8, relative to the directory; mode(2)  the nine permission bits
 * </pre>
 */
public final class DirectoryImage {
  /** Name and version of the format. */
  public static final String FORMAT = "directory/1";

  private static final byte[] HEADER = "mosey-directory/1\n".getBytes(StandardCharsets.US_ASCII);
  private static final int PATH_BYTES_MAX = 4096;
  private static final int CHUNK_BYTES = 64 * 1024;

  /**
   * The name of the file in an incremental image that identifies its base image. An incremental
   * image is useless alone, so both must be stored, verified and fetched together.
   */
  public static final String OLDER = "!older";

  /** Enough bytes to include the base image reference, whose name sorts first. */
  private static final int BASE_REFERENCE_BYTES_MAX = 256;

  /** The mode of a parent directory that is added implicitly. */
  private static final int PARENT_MODE = 0755;

  private DirectoryImage() {}

  /**
   * Limits on the size of a directory.
   *
   * @param files the maximum total number of directories, files and links
   * @param bytes the maximum total size of the files
   */
  public record Bounds(int files, long bytes) {
    /** No limits, for images that were already limited when they were created. */
    public static final Bounds ANY = new Bounds(Integer.MAX_VALUE, Long.MAX_VALUE);
  }

  private record Entry(char type, Path path, String name, int mode, long size, String target) {
    static Entry directory(Path path, String name, int mode) {
      return new Entry('D', path, name, mode, 0, /* target= */ null);
    }

    static Entry file(Path path, String name, int mode, long size) {
      return new Entry('F', path, name, mode, size, /* target= */ null);
    }

    static Entry link(Path path, String name, String target) {
      return new Entry('L', path, name, 0, 0, target);
    }
  }

  /**
   * Streams the image of a directory, which must not change while it is read.
   *
   * @throws IOException with a one-line message if a limit is exceeded, a link points outside the
   *     directory, a special file is found or the file system fails
   */
  public static InputStream pack(Path directory, Bounds bounds) throws IOException {
    return pack(Map.of("", directory), bounds);
  }

  /**
   * Streams an image that combines files and directory trees from several locations.
   *
   * @param sources the source for each relative, {@code /}-separated name in the image; the empty
   *     name puts a directory's content at the root
   * @throws IOException as for a single directory, or if two files would have the same name
   */
  public static InputStream pack(Map<String, Path> sources, Bounds bounds) throws IOException {
    return new ImageInputStream(collect(sources, bounds));
  }

  /**
   * Like {@link #pack(Map, Bounds)}, but also keeps modification times and hard links, on which
   * programs such as {@code make} depend.
   */
  public static InputStream packWithTimes(Map<String, Path> sources, Bounds bounds)
      throws IOException {
    Collection<Entry> entries = collect(sources, bounds);
    List<Path> files =
        entries.stream().filter(entry -> entry.type() != 'L').map(Entry::path).toList();
    byte[] trailer = FileTimes.trailer(files);
    return new SequenceInputStream(
        new ImageInputStream(entries), new ByteArrayInputStream(trailer));
  }

  private static Collection<Entry> collect(Map<String, Path> sources, Bounds bounds)
      throws IOException {
    EntryCollector collector = new EntryCollector(bounds);
    for (Map.Entry<String, Path> entry : sources.entrySet()) {
      collector.add(entry.getKey(), entry.getValue());
    }
    return collector.entries.values();
  }

  /**
   * Returns the path as it is stored in an image.
   *
   * @throws IOException if the path is not valid UTF-8, because it would be altered or collide with
   *     another
   */
  public static String name(Path path) throws IOException {
    String text = path.toString();
    // U+FFFD replaces invalid bytes, but may also be a real part of the name.
    if (text.indexOf('\uFFFD') >= 0 && !roundTrips(path, text)) {
      throw new IOException("file name " + text + " is not valid UTF-8");
    }
    return text;
  }

  private static boolean roundTrips(Path path, String text) {
    try {
      return Path.of(text).equals(path);
    } catch (InvalidPathException e) {
      return false;
    }
  }

  /** Collects the entries to archive, sorted by name. */
  private static final class EntryCollector {
    private final Bounds bounds;
    private final NavigableMap<String, Entry> entries =
        new TreeMap<>(EntryCollector::compareParentsFirst);
    private long totalBytes;

    EntryCollector(Bounds bounds) {
      this.bounds = bounds;
    }

    /** Compares names so that a directory's content immediately follows the directory. */
    private static int compareParentsFirst(String left, String right) {
      int common = Math.min(left.length(), right.length());
      for (int i = 0; i < common; i++) {
        char a = left.charAt(i);
        char b = right.charAt(i);
        if (a != b) {
          return a == '/' ? -1 : b == '/' ? 1 : Character.compare(a, b);
        }
      }
      return Integer.compare(left.length(), right.length());
    }

    void add(String name, Path path) throws IOException {
      for (int end = name.indexOf('/'); end >= 0; end = name.indexOf('/', end + 1)) {
        String parent = name.substring(0, end);
        Entry existing = entries.get(parent);
        if (existing == null) {
          put(Entry.directory(/* path= */ null, parent, PARENT_MODE));
        } else if (existing.type() != 'D') {
          throw duplicateName(parent);
        }
      }
      collect(name, path);
    }

    private void collect(String name, Path path) throws IOException {
      boolean isDirectory = true;
      if (!name.isEmpty()) {
        Entry existing = entries.get(name);
        if (existing != null && path.equals(existing.path())) {
          return;
        }
        Entry entry = createEntry(name, path);
        isDirectory = entry.type() == 'D';
        if (existing != null && (existing.type() != 'D' || !isDirectory)) {
          throw duplicateName(name);
        }
        put(entry);
      }
      if (!isDirectory) {
        return;
      }
      for (Path child : children(path)) {
        String childName = name(child.getFileName());
        collect(name.isEmpty() ? childName : name + "/" + childName, child);
      }
    }

    private List<Path> children(Path directory) throws IOException {
      try (Stream<Path> listing = Files.list(directory)) {
        // Stop listing just past the limit, so that a huge directory is rejected cheaply.
        List<Path> names = listing.limit(bounds.files() - entries.size() + 1L).toList();
        checkCount(entries.size() + names.size());
        return names;
      }
    }

    private void checkCount(int files) throws IOException {
      if (files > bounds.files()) {
        throw new IOException("too many files (the limit is " + bounds.files() + ")");
      }
    }

    private static Entry createEntry(String name, Path path) throws IOException {
      BasicFileAttributes attributes =
          Files.readAttributes(path, BasicFileAttributes.class, LinkOption.NOFOLLOW_LINKS);
      if (attributes.isSymbolicLink()) {
        String target = name(Files.readSymbolicLink(path));
        if (escapesRoot(name, target)) {
          throw new IOException("symbolic link " + name + " points outside the directory");
        }
        return Entry.link(path, name, target);
      }
      if (attributes.isDirectory()) {
        return Entry.directory(path, name, mode(path));
      }
      if (attributes.isRegularFile()) {
        return Entry.file(path, name, mode(path), attributes.size());
      }
      throw new IOException(name + " is not a regular file, directory or symbolic link");
    }

    private void put(Entry entry) throws IOException {
      totalBytes += entry.size();
      if (totalBytes > bounds.bytes()) {
        throw new IOException(
            "the files are too large (the limit is " + bounds.bytes() + " bytes)");
      }
      entries.put(entry.name(), entry);
      checkCount(entries.size());
    }

    private static IOException duplicateName(String name) {
      return new IOException("two files would have the same name: " + name);
    }
  }

  private static boolean escapesRoot(String name, String target) {
    if (target.startsWith("/")) {
      return true;
    }
    Path parent = Path.of("root").resolve(name).getParent();
    return !parent.resolve(target).normalize().startsWith("root");
  }

  private static int mode(Path path) throws IOException {
    return (int) Files.getAttribute(path, "unix:mode") & 0777;
  }

  private static void setMode(Path path, int mode) throws IOException {
    Files.setAttribute(path, "unix:mode", mode & 0777);
  }

  /**
   * Extracts an image, leaving the stream open.
   *
   * @param directory an existing, empty directory
   * @throws IOException with a one-line message if the image is corrupt, escapes the directory or
   *     exceeds the limits; files already written remain
   */
  public static void unpack(InputStream image, Path directory, Bounds bounds) throws IOException {
    CheckedInputStream checkedStream = new CheckedInputStream(image, new CRC32C());
    DataInputStream in = new DataInputStream(checkedStream);
    List<Path> createdPaths = new ArrayList<>();
    Deque<Entry> pendingModes = readEntries(in, directory, bounds, SkipFilter.NONE, createdPaths);
    int expectedCrc = (int) checkedStream.getChecksum().getValue();
    if (in.readInt() != expectedCrc) {
      throw corrupt("checksum mismatch");
    }
    FileTimes.apply(image, createdPaths);
    // Set modes last, children first, because a read-only directory cannot be populated.
    for (Entry entry : pendingModes) {
      setMode(entry.path(), entry.mode());
    }
  }

  /**
   * A file that was skipped during extraction and remains in the image.
   *
   * @param name the path relative to the directory
   * @param position the offset of its first byte in the image
   * @param bytes its size
   */
  public record Left(String name, long position, long bytes) {}

  /**
   * Extracts an image except for selected files, which the caller can read in place. The checksum
   * is not verified, so the image must be known to be intact.
   *
   * @param image read from its current position
   * @param directory an existing, empty directory
   * @param shouldSkip returns true for the name and size of a file to skip
   * @return the skipped files, in image order
   * @throws IOException as for {@link #unpack(InputStream, Path, Bounds)}
   */
  public static List<Left> unpack(
      SeekableByteChannel image,
      Path directory,
      Bounds bounds,
      BiPredicate<String, Long> shouldSkip)
      throws IOException {
    List<Left> skippedFiles = new ArrayList<>();
    DataInputStream in = new DataInputStream(Channels.newInputStream(image));
    Deque<Entry> pendingModes =
        readEntries(
            in,
            directory,
            bounds,
            (name, size) -> {
              if (!shouldSkip.test(name, size)) {
                return false;
              }
              skippedFiles.add(new Left(name, image.position(), size));
              return true;
            },
            new ArrayList<>());
    for (Entry entry : pendingModes) {
      setMode(entry.path(), entry.mode());
    }
    return skippedFiles;
  }

  /** Returns the content of an {@link #OLDER} file that refers to this base image. */
  public static byte[] older(Blob image) {
    return (image.sha256() + " " + image.bytes()).getBytes(StandardCharsets.US_ASCII);
  }

  /**
   * Returns the base of an incremental image, or null for any other data.
   *
   * @param image a stream from which a few hundred bytes are read
   */
  public static Blob older(InputStream image) throws IOException {
    DataInputStream head =
        new DataInputStream(new ByteArrayInputStream(image.readNBytes(BASE_REFERENCE_BYTES_MAX)));
    try {
      if (!Arrays.equals(head.readNBytes(HEADER.length), HEADER)
          || head.readByte() != 'F'
          || !readString(head).equals(OLDER)) {
        return null;
      }
      head.readUnsignedShort();
      int size = Math.clamp(head.readLong(), 0, BASE_REFERENCE_BYTES_MAX);
      String[] fields = new String(head.readNBytes(size), StandardCharsets.US_ASCII).split(" ");
      return fields.length == 2 ? new Blob(fields[0], Long.parseLong(fields[1])) : null;
    } catch (IOException | IllegalArgumentException e) {
      return null; // A job's input can have a file of this name.
    }
  }

  /** Decides, before a file's content is read, whether to skip the file. */
  private interface SkipFilter {
    SkipFilter NONE = (name, size) -> false;

    boolean shouldSkip(String name, long size) throws IOException;
  }

  /**
   * Extracts an image into a directory that may be in use, replacing each existing file atomically.
   * A corrupt image changes nothing.
   *
   * @param id names the staging directory and must be unique among concurrent calls. Leftovers from
   *     a crashed call with the same id are deleted
   * @throws IOException as for {@link #unpack}
   */
  public static void unpackOver(InputStream image, Path directory, String id) throws IOException {
    Path stagingDirectory = directory.resolve("." + id + ".part");
    Trees.delete(stagingDirectory);
    // Keep the staging directory private, because files get their final modes only at the end.
    Files.createDirectory(
        stagingDirectory,
        PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rwx------")));
    try {
      unpack(image, stagingDirectory, Bounds.ANY);
      Trees.merge(stagingDirectory, directory);
    } finally {
      Trees.delete(stagingDirectory);
    }
  }

  /**
   * Validates an image's structure and size. File contents are skipped, so this is cheap even for a
   * large image.
   *
   * @throws IOException with the error that {@link #unpack} would report
   */
  public static void check(InputStream image, Bounds bounds) throws IOException {
    readEntries(
        new DataInputStream(image),
        /* directory= */ null,
        bounds,
        SkipFilter.NONE,
        new ArrayList<>());
  }

  /**
   * Returns the names of the regular files in an image.
   *
   * @throws IOException as for {@link #check}
   */
  public static Set<String> files(InputStream image) throws IOException {
    Set<String> names = new HashSet<>();
    readEntries(
        new DataInputStream(image),
        /* directory= */ null,
        Bounds.ANY,
        (name, size) -> names.add(name),
        new ArrayList<>());
    return names;
  }

  /**
   * Reads the entries up to the end marker.
   *
   * @param directory where to create the entries, or null to only validate them
   * @param createdPaths receives the created directories and files, in order
   * @return the entries whose modes have yet to be set
   */
  private static Deque<Entry> readEntries(
      DataInputStream in,
      Path directory,
      Bounds bounds,
      SkipFilter skipFilter,
      List<Path> createdPaths)
      throws IOException {
    byte[] header = in.readNBytes(HEADER.length);
    if (!Arrays.equals(header, HEADER)) {
      throw corrupt("invalid header");
    }
    Set<String> directories = new HashSet<>();
    Deque<Entry> pendingModes = new ArrayDeque<>();
    long bytesLeft = bounds.bytes();
    for (int files = 0; ; files++) {
      byte type = in.readByte();
      if (type == 'E') {
        return pendingModes;
      }
      if (files >= bounds.files()) {
        throw new IOException("too many files (the limit is " + bounds.files() + ")");
      }
      String name = readString(in);
      int mode = in.readUnsignedShort();
      Path path = resolveEntry(directory, name, directories);
      switch (type) {
        case 'D' -> {
          if (path != null) {
            Files.createDirectory(path);
            pendingModes.push(Entry.directory(path, name, mode));
            createdPaths.add(path);
          }
          directories.add(name);
        }
        case 'F' -> {
          long size = in.readLong();
          bytesLeft -= size;
          if (size < 0 || bytesLeft < 0) {
            throw new IOException(
                "the files are too large (the limit is " + bounds.bytes() + " bytes)");
          }
          if (skipFilter.shouldSkip(name, size) || path == null) {
            in.skipNBytes(size);
          } else {
            extractFile(in, path, size);
            pendingModes.push(Entry.file(path, name, mode, size));
            createdPaths.add(path);
          }
        }
        case 'L' -> {
          String target = readString(in);
          if (target.indexOf('\0') >= 0 || escapesRoot(name, target)) {
            throw corrupt("symbolic link " + name + " points outside the directory");
          }
          if (path != null) {
            Files.createSymbolicLink(path, Path.of(target));
          }
        }
        default -> throw corrupt("unknown entry type");
      }
    }
  }

  /**
   * Validates an entry's name and resolves it against the directory. Returns null if the directory
   * is null.
   */
  private static Path resolveEntry(Path directory, String name, Set<String> directories)
      throws IOException {
    if (name.indexOf('\0') >= 0) {
      throw corrupt("a path contains a NUL byte");
    }
    Path relative = Path.of(name);
    boolean isNormalized =
        !relative.isAbsolute() && relative.normalize().toString().equals(name) && !name.isEmpty();
    if (!isNormalized || name.equals("..") || name.startsWith("../")) {
      throw corrupt("a path points outside the directory");
    }
    Path parent = relative.getParent();
    // The parent must be a directory from this image, so that nothing is written through a symbolic
    // link.
    if (parent != null && !directories.contains(parent.toString())) {
      throw corrupt("the parent directory of a path is missing");
    }
    return directory == null ? null : directory.resolve(relative);
  }

  private static void extractFile(DataInputStream in, Path path, long size) throws IOException {
    byte[] chunk = new byte[CHUNK_BYTES];
    try (OutputStream out = Files.newOutputStream(path, StandardOpenOption.CREATE_NEW)) {
      for (long remaining = size; remaining > 0; ) {
        int count = in.read(chunk, 0, (int) Math.min(remaining, chunk.length));
        if (count < 0) {
          throw new EOFException("the file archive is truncated");
        }
        out.write(chunk, 0, count);
        remaining -= count;
      }
    }
  }

  private static String readString(DataInputStream in) throws IOException {
    int length = in.readInt();
    if (length < 0 || length > PATH_BYTES_MAX) {
      throw corrupt("a path is too long");
    }
    byte[] bytes = new byte[length];
    in.readFully(bytes);
    return new String(bytes, StandardCharsets.UTF_8);
  }

  private static IOException corrupt(String detail) {
    return new IOException("the file archive is corrupt: " + detail);
  }

  /** Encodes the entries lazily as the image is read. */
  private static final class ImageInputStream extends InputStream {
    private final Deque<Entry> entries;
    private final CRC32C checksum = new CRC32C();
    private InputStream current = new ByteArrayInputStream(HEADER);
    private Entry pendingFile;
    private String name;
    private long remaining = HEADER.length;
    private boolean endMarkerWritten;

    ImageInputStream(Collection<Entry> entries) {
      this.entries = new ArrayDeque<>(entries);
    }

    @Override
    public int read() throws IOException {
      byte[] buffer = new byte[1];
      return read(buffer, 0, 1) < 0 ? -1 : buffer[0] & 0xff;
    }

    @Override
    public int read(byte[] buffer, int offset, int length) throws IOException {
      if (length == 0) {
        return 0;
      }
      while (remaining == 0) {
        if (!advance()) {
          return -1;
        }
      }
      int count = current.read(buffer, offset, (int) Math.min(length, remaining));
      if (count < 0) {
        throw new IOException(name + " shrank while it was being archived");
      }
      checksum.update(buffer, offset, count);
      remaining -= count;
      return count;
    }

    /** Advances to the next entry header or file content. Returns false at the end of the image. */
    private boolean advance() throws IOException {
      current.close();
      if (pendingFile != null) {
        current = Files.newInputStream(pendingFile.path());
        remaining = pendingFile.size();
        name = pendingFile.name();
        pendingFile = null;
        return true;
      }
      if (endMarkerWritten) {
        return false;
      }
      ByteArrayOutputStream bytes = new ByteArrayOutputStream();
      DataOutputStream out = new DataOutputStream(bytes);
      Entry entry = entries.poll();
      if (entry == null) {
        out.writeByte('E');
        checksum.update('E');
        out.writeInt((int) checksum.getValue());
        endMarkerWritten = true;
      } else {
        out.writeByte(entry.type());
        writeString(out, entry.name());
        out.writeShort(entry.mode());
        if (entry.type() == 'F') {
          out.writeLong(entry.size());
          pendingFile = entry;
        }
        if (entry.type() == 'L') {
          writeString(out, entry.target());
        }
      }
      current = new ByteArrayInputStream(bytes.toByteArray());
      remaining = bytes.size();
      return true;
    }

    private static void writeString(DataOutputStream out, String text) throws IOException {
      byte[] bytes = text.getBytes(StandardCharsets.UTF_8);
      out.writeInt(bytes.length);
      out.write(bytes);
    }

    @Override
    public void close() throws IOException {
      current.close();
    }
  }
}
