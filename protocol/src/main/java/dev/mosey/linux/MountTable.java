package dev.mosey.linux;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.net.URLDecoder;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/**
 * The mounts of a process, from the {@code mountinfo} file of proc(5). Only {@link #typeOf}
 * accesses the mounted file systems, so a hung server cannot block the other methods.
 *
 * @param entries all mounts, including those that others hide
 */
public record MountTable(List<Entry> entries) {
  public static final String FILE = "/proc/self/mountinfo";

  /**
   * One mount.
   *
   * @param rawPath the mount point, with one character for each byte
   * @param options those of the mount and of its superblock
   * @param line the kernel's text, which differs if anything about the mount does
   */
  public record Entry(
      long id, long parentId, String rawPath, String type, List<String> options, String line) {
    /** Returns the mount point as text. Bytes that are not UTF-8 become U+FFFD. */
    public String path() {
      return new String(rawPath.getBytes(ISO_8859_1), UTF_8);
    }

    /** Returns the properties of the type. */
    public FileSystemKind kind() {
      return FileSystemKind.of(type);
    }

    /** True for a FUSE mount that admits only the user who mounted it. */
    public boolean isPrivate() {
      return !options.contains("allow_other")
          && options.stream().anyMatch(option -> option.startsWith("user_id="));
    }
  }

  /** Reads the table of this process. */
  public static MountTable read() throws IOException {
    return parse(Files.readString(Path.of(FILE), ISO_8859_1));
  }

  /** Reads the table from the procfs below a root directory. It is empty if that fails. */
  public static MountTable readOrEmpty(Path root) {
    try {
      return parse(Files.readString(root.resolve(FILE.substring(1)), ISO_8859_1));
    } catch (IOException e) {
      return new MountTable(List.of());
    }
  }

  /**
   * Returns the type of the file system that holds an existing file, following links. The result is
   * empty if the mount point is outside a chroot. {@link Files#getFileStore} would report the
   * lowest of stacked mounts, such as the autofs below NFS.
   */
  public static String typeOf(Path file) throws IOException {
    // Only a URI exposes the bytes of a path.
    String escaped = file.toRealPath().toUri().getRawPath().replace("+", "%2B");
    return read().resolve(URLDecoder.decode(escaped, ISO_8859_1)).map(Entry::type).orElse("");
  }

  /** Returns the mount that holds an absolute path, without following links. */
  public Optional<Entry> containing(Path path) {
    return resolve(new String(path.normalize().toString().getBytes(UTF_8), ISO_8859_1));
  }

  /** Returns the mount point that holds an absolute path, if it is mounted {@code noexec}. */
  public Optional<String> noexecMountOf(Path path) {
    return containing(path).filter(mount -> mount.options().contains("noexec")).map(Entry::path);
  }

  /** False if another mount covers this one, at its mount point or at a directory above. */
  public boolean isVisible(Entry mount) {
    return resolve(mount.rawPath()).filter(found -> found.id() == mount.id()).isPresent();
  }

  /**
   * Descends the tree of mounts as a lookup does. The order of the lines does not tell which is on
   * top.
   */
  private Optional<Entry> resolve(String rawPath) {
    String directory = rawPath + "/";
    List<Entry> candidates =
        entries.stream()
            .filter(
                mount -> mount.rawPath().equals("/") || directory.startsWith(mount.rawPath() + "/"))
            .sorted(Comparator.comparingInt(mount -> mount.rawPath().length()))
            .collect(Collectors.toCollection(ArrayList::new));
    Set<Long> ids = candidates.stream().map(Entry::id).collect(Collectors.toSet());
    Optional<Entry> next =
        candidates.stream()
            .filter(mount -> mount.parentId() == mount.id() || !ids.contains(mount.parentId()))
            .findFirst();
    Optional<Entry> found = next;
    while (next.isPresent()) {
      found = next;
      long id = next.get().id();
      // A lookup starts at the process's root, and so never enters a later mount on top of that.
      candidates.removeIf(mount -> mount.id() == id || mount.rawPath().equals("/"));
      next = candidates.stream().filter(mount -> mount.parentId() == id).findFirst();
    }
    return found;
  }

  /** Ordinary lines need no lambda or regular expression, which would delay a tool's start. */
  static MountTable parse(String text) throws IOException {
    List<Entry> entries = new ArrayList<>();
    // The kernel does not escape a carriage return, at which String.lines would also split.
    for (String line : text.split("\n")) {
      try {
        if (!line.isEmpty()) {
          entries.add(parseLine(line));
        }
      } catch (IndexOutOfBoundsException | NumberFormatException e) {
        throw new IOException("cannot parse this line of " + FILE + ": " + line, e);
      }
    }
    return new MountTable(List.copyOf(entries));
  }

  private static Entry parseLine(String line) {
    int separator = line.indexOf(" - ");
    String[] mount = line.substring(0, separator).split(" ");
    // The source may be empty, and some file systems leave spaces in their options unescaped.
    String[] superblock = line.substring(separator + " - ".length()).split(" ", 3);
    List<String> options = new ArrayList<>();
    for (String option : String.join(",", mount[5], superblock[2]).split(",")) {
      options.add(unescape(option));
    }
    return new Entry(
        Long.parseLong(mount[0]),
        Long.parseLong(mount[1]),
        unescape(mount[4]),
        unescape(superblock[0]),
        List.copyOf(options),
        line);
  }

  /** Decodes a backslash and three octal digits, and keeps any other backslash. */
  private static String unescape(String field) {
    if (field.indexOf('\\') < 0) {
      return field;
    }
    return Pattern.compile("\\\\[0-3][0-7]{2}")
        .matcher(field)
        .replaceAll(escape -> Matcher.quoteReplacement(escape.group().translateEscapes()));
  }
}
