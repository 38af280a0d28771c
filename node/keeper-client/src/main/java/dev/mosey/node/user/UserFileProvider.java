package dev.mosey.node.user;

import static dev.mosey.node.user.UserPath.unwrap;
import static dev.mosey.node.user.UserPath.wrap;

import dev.mosey.node.user.HelperMessage.Opcode;
import java.io.Closeable;
import java.io.IOException;
import java.net.URI;
import java.nio.channels.FileChannel;
import java.nio.channels.SeekableByteChannel;
import java.nio.file.AccessDeniedException;
import java.nio.file.AccessMode;
import java.nio.file.CopyOption;
import java.nio.file.DirectoryStream;
import java.nio.file.FileStore;
import java.nio.file.FileSystem;
import java.nio.file.FileSystems;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.OpenOption;
import java.nio.file.Path;
import java.nio.file.attribute.BasicFileAttributes;
import java.nio.file.attribute.FileAttribute;
import java.nio.file.attribute.FileAttributeView;
import java.nio.file.attribute.FileTime;
import java.nio.file.attribute.GroupPrincipal;
import java.nio.file.attribute.PosixFileAttributeView;
import java.nio.file.attribute.PosixFileAttributes;
import java.nio.file.attribute.PosixFilePermission;
import java.nio.file.attribute.PosixFilePermissions;
import java.nio.file.attribute.UserPrincipal;
import java.nio.file.spi.FileSystemProvider;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.StreamSupport;

/**
 * Implements the file operations of {@link UserPath}. Each operation runs in the calling thread
 * first. If the kernel denies it and the user has a private FUSE mount, the user's {@link
 * FileHelper} repeats it.
 */
final class UserFileProvider extends FileSystemProvider {
  private final FileSystemProvider plain = FileSystems.getDefault().provider();

  private static <T> T withFallback(Users.FileOperation<T> direct, Users.FileOperation<T> fallback)
      throws IOException {
    return withFallback(/* isInOtherNamespace= */ false, direct, fallback);
  }

  /** A path through a job's root can lead to a private mount that the daemon does not see. */
  private static boolean isInOtherNamespace(Path path) {
    return unwrap(path).startsWith("/proc")
        && path.getNameCount() > 3
        && path.getName(2).toString().equals("root");
  }

  private static <T> T withFallback(
      boolean isInOtherNamespace, Users.FileOperation<T> direct, Users.FileOperation<T> fallback)
      throws IOException {
    try {
      return direct.execute();
    } catch (AccessDeniedException e) {
      FileHelper helper = UserThreads.currentHelper();
      if (helper == null || !(isInOtherNamespace || helper.isNeeded())) {
        throw e;
      }
      return fallback.execute();
    }
  }

  private static void run(Users.FileAction direct, Opcode type, Object... arguments)
      throws IOException {
    withFallback(
        () -> {
          direct.execute();
          return null;
        },
        () -> call(type, arguments));
  }

  private static HelperMessage call(Opcode type, Object... arguments) throws IOException {
    return UserThreads.currentHelper().call(HelperMessage.of(type, arguments));
  }

  private static FileStatus status(Path path, LinkOption... options) throws IOException {
    return FileStatus.parse(call(Opcode.STAT, path, List.of(options)));
  }

  static Path realPath(Path path, LinkOption... options) throws IOException {
    return wrap(
        withFallback(
            () -> unwrap(path).toRealPath(options),
            () -> call(Opcode.REAL_PATH, path, List.of(options)).path(0).normalize()));
  }

  @SuppressWarnings("unchecked") // the direct call has rejected all other initial attributes
  private static String permissions(FileAttribute<?>... attributes) {
    return attributes.length == 0
        ? null
        : PosixFilePermissions.toString((Set<PosixFilePermission>) attributes[0].value());
  }

  @Override
  public DirectoryStream<Path> newDirectoryStream(
      Path directory, DirectoryStream.Filter<? super Path> filter) throws IOException {
    return withFallback(
        () -> {
          DirectoryStream<Path> entries =
              plain.newDirectoryStream(unwrap(directory), entry -> filter.accept(wrap(entry)));
          return new Listing(entries, entries);
        },
        () -> {
          List<Path> entries = new ArrayList<>();
          for (String name : call(Opcode.LIST, directory).words()) {
            if (filter.accept(directory.resolve(name))) {
              entries.add(directory.resolve(name));
            }
          }
          return new Listing(entries, () -> {});
        });
  }

  @Override
  public void setAttribute(Path path, String name, Object value, LinkOption... options)
      throws IOException {
    Users.FileAction direct = () -> plain.setAttribute(unwrap(path), name, value, options);
    if (value instanceof FileTime time) {
      run(direct, Opcode.TOUCH, path, name, time.toInstant(), List.of(options));
    } else if (name.equals("unix:mode")) {
      run(direct, Opcode.CHMOD, path, value, List.of(options));
    } else {
      direct.execute();
    }
  }

  @Override
  public FileChannel newFileChannel(
      Path path, Set<? extends OpenOption> options, FileAttribute<?>... attributes)
      throws IOException {
    return withFallback(
        isInOtherNamespace(path),
        () -> plain.newFileChannel(unwrap(path), options, attributes),
        () ->
            new HelperChannel(UserThreads.currentHelper(), path, permissions(attributes), options));
  }

  @Override
  public SeekableByteChannel newByteChannel(
      Path path, Set<? extends OpenOption> options, FileAttribute<?>... attributes)
      throws IOException {
    return newFileChannel(path, options, attributes);
  }

  @Override
  public void createDirectory(Path path, FileAttribute<?>... attributes) throws IOException {
    run(
        () -> plain.createDirectory(unwrap(path), attributes),
        Opcode.MKDIR,
        path,
        permissions(attributes));
  }

  @Override
  public void createSymbolicLink(Path link, Path target, FileAttribute<?>... attributes)
      throws IOException {
    run(
        () -> plain.createSymbolicLink(unwrap(link), unwrap(target), attributes),
        Opcode.SYMLINK,
        link,
        target);
  }

  @Override
  public void createLink(Path link, Path existing) throws IOException {
    run(() -> plain.createLink(unwrap(link), unwrap(existing)), Opcode.LINK, link, existing);
  }

  @Override
  public Path readSymbolicLink(Path link) throws IOException {
    return wrap(
        withFallback(
            () -> plain.readSymbolicLink(unwrap(link)),
            () -> call(Opcode.READ_LINK, link).path(0)));
  }

  @Override
  public void delete(Path path) throws IOException {
    run(() -> plain.delete(unwrap(path)), Opcode.DELETE, path);
  }

  @Override
  public void copy(Path source, Path target, CopyOption... options) throws IOException {
    run(
        () -> plain.copy(unwrap(source), unwrap(target), options),
        Opcode.COPY,
        source,
        target,
        List.of(options));
  }

  @Override
  public void move(Path source, Path target, CopyOption... options) throws IOException {
    run(
        () -> plain.move(unwrap(source), unwrap(target), options),
        Opcode.MOVE,
        source,
        target,
        List.of(options));
  }

  @Override
  public void checkAccess(Path path, AccessMode... modes) throws IOException {
    run(() -> plain.checkAccess(unwrap(path), modes), Opcode.ACCESS, path, List.of(modes));
  }

  @Override
  public boolean isSameFile(Path path, Path other) throws IOException {
    return withFallback(
        () -> plain.isSameFile(unwrap(path), unwrap(other)),
        () -> status(path).fileKey().equals(status(other).fileKey()));
  }

  @Override
  public <A extends BasicFileAttributes> A readAttributes(
      Path path, Class<A> type, LinkOption... options) throws IOException {
    return withFallback(
        () -> plain.readAttributes(unwrap(path), type, options),
        () -> type.cast(status(path, options)));
  }

  @Override
  public Map<String, Object> readAttributes(Path path, String names, LinkOption... options)
      throws IOException {
    return withFallback(
        isInOtherNamespace(path),
        () -> plain.readAttributes(unwrap(path), names, options),
        () -> {
          Map<String, Object> values = status(path, options).values();
          values.keySet().retainAll(List.of(names.split("[:,]")));
          return values;
        });
  }

  @Override
  public <V extends FileAttributeView> V getFileAttributeView(
      Path path, Class<V> type, LinkOption... options) {
    return type.isAssignableFrom(View.class) ? type.cast(new View(path, options)) : null;
  }

  @Override
  public FileStore getFileStore(Path path) throws IOException {
    return plain.getFileStore(unwrap(path));
  }

  @Override
  public boolean isHidden(Path path) throws IOException {
    return plain.isHidden(unwrap(path));
  }

  @Override
  public String getScheme() {
    return plain.getScheme();
  }

  @Override
  public FileSystem newFileSystem(URI uri, Map<String, ?> environment) throws IOException {
    return plain.newFileSystem(uri, environment);
  }

  @Override
  public FileSystem getFileSystem(URI uri) {
    return UserFileSystem.INSTANCE;
  }

  @Override
  public Path getPath(URI uri) {
    return wrap(plain.getPath(uri));
  }

  private record Listing(Iterable<Path> entries, Closeable resource)
      implements DirectoryStream<Path> {
    @Override
    public Iterator<Path> iterator() {
      return StreamSupport.stream(entries.spliterator(), /* parallel= */ false)
          .map(UserPath::wrap)
          .iterator();
    }

    @Override
    public void close() throws IOException {
      resource.close();
    }
  }

  private record View(Path path, LinkOption[] options) implements PosixFileAttributeView {
    @Override
    public void setTimes(FileTime modified, FileTime accessed, FileTime created)
        throws IOException {
      if (modified != null) {
        Files.setAttribute(path, "lastModifiedTime", modified, options);
      }
      if (accessed != null) {
        Files.setAttribute(path, "lastAccessTime", accessed, options);
      }
    }

    @Override
    public String name() {
      return "posix";
    }

    @Override
    public PosixFileAttributes readAttributes() throws IOException {
      return Files.readAttributes(path, PosixFileAttributes.class, options);
    }

    @Override
    public void setPermissions(Set<PosixFilePermission> permissions) throws IOException {
      Files.setAttribute(path, "unix:mode", FileStatus.modeOf(permissions), options);
    }

    @Override
    public UserPrincipal getOwner() throws IOException {
      return readAttributes().owner();
    }

    @Override
    public void setOwner(UserPrincipal owner) throws IOException {
      Files.setAttribute(path, "posix:owner", owner, options);
    }

    @Override
    public void setGroup(GroupPrincipal group) throws IOException {
      Files.setAttribute(path, "posix:group", group, options);
    }
  }
}
