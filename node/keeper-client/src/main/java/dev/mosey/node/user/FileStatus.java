package dev.mosey.node.user;

import dev.mosey.node.user.HelperMessage.Opcode;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.nio.file.attribute.GroupPrincipal;
import java.nio.file.attribute.PosixFileAttributes;
import java.nio.file.attribute.PosixFilePermission;
import java.nio.file.attribute.PosixFilePermissions;
import java.nio.file.attribute.UserPrincipal;
import java.time.Instant;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * A file's attributes as {@link FileHelperMain} reports them.
 *
 * @param values the attributes, with the names and types of the JDK's {@code unix} view
 */
record FileStatus(Map<String, Object> values) implements PosixFileAttributes {
  private static final List<String> NAMES =
      List.of(
          "mode",
          "uid",
          "gid",
          "dev",
          "ino",
          "size",
          "lastModifiedTime",
          "lastAccessTime",
          "ctime",
          "isDirectory",
          "isRegularFile",
          "isSymbolicLink");

  static HelperMessage read(Path path, LinkOption... options) throws IOException {
    Map<String, Object> values =
        Files.readAttributes(path, "unix:" + String.join(",", NAMES), options);
    return HelperMessage.of(
        Opcode.OK,
        NAMES.stream()
            .map(values::get)
            .map(value -> value instanceof FileTime time ? time.toInstant() : value)
            .toArray());
  }

  static FileStatus parse(HelperMessage reply) {
    Map<String, Object> values = new HashMap<>();
    for (String name : NAMES) {
      String text = reply.text(values.size());
      values.put(
          name,
          switch (name) {
            case "mode", "uid", "gid" -> Integer.valueOf(text);
            case "dev", "ino", "size" -> Long.valueOf(text);
            case "lastModifiedTime", "lastAccessTime", "ctime" ->
                FileTime.from(Instant.parse(text));
            default -> Boolean.valueOf(text);
          });
    }
    return new FileStatus(values);
  }

  static int modeOf(Set<PosixFilePermission> permissions) {
    return Integer.parseInt(
        PosixFilePermissions.toString(permissions).replaceAll("[rwx]", "1").replace('-', '0'), 2);
  }

  @Override
  public Set<PosixFilePermission> permissions() {
    return Stream.of(PosixFilePermission.values())
        .filter(permission -> (modeOf(Set.of(permission)) & (int) values.get("mode")) != 0)
        .collect(Collectors.toSet());
  }

  @Override
  public UserPrincipal owner() {
    return values.get("uid")::toString;
  }

  @Override
  public GroupPrincipal group() {
    return values.get("gid")::toString;
  }

  @Override
  public FileTime lastModifiedTime() {
    return (FileTime) values.get("lastModifiedTime");
  }

  @Override
  public FileTime lastAccessTime() {
    return (FileTime) values.get("lastAccessTime");
  }

  @Override
  public FileTime creationTime() {
    return lastModifiedTime();
  }

  @Override
  public boolean isRegularFile() {
    return (boolean) values.get("isRegularFile");
  }

  @Override
  public boolean isDirectory() {
    return (boolean) values.get("isDirectory");
  }

  @Override
  public boolean isSymbolicLink() {
    return (boolean) values.get("isSymbolicLink");
  }

  @Override
  public boolean isOther() {
    return !isRegularFile() && !isDirectory() && !isSymbolicLink();
  }

  @Override
  public long size() {
    return (long) values.get("size");
  }

  @Override
  public Object fileKey() {
    return List.of(values.get("dev"), values.get("ino"));
  }
}
