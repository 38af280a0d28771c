package dev.mosey.node.user;

import java.io.IOException;
import java.net.URI;
import java.nio.file.FileSystem;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.WatchEvent;
import java.nio.file.WatchKey;
import java.nio.file.WatchService;

/**
 * A path that also reaches into the private FUSE mounts of the user for whom the thread acts. Use
 * it inside {@link Users#callAs} for every path that a user has named. See {@link FileHelper} for
 * the reason.
 */
public final class UserPath implements Path {
  private final Path plain;

  private UserPath(Path plain) {
    this.plain = plain;
  }

  /** Returns the path unchanged unless the thread has another user's credentials. */
  public static Path of(Path path) {
    return UserThreads.currentHelper() == null ? path : wrap(path);
  }

  public static Path of(String path) {
    return of(Path.of(path));
  }

  static Path wrap(Path path) {
    return path == null ? null : new UserPath(unwrap(path));
  }

  static Path unwrap(Path path) {
    return path instanceof UserPath userPath ? userPath.plain : path;
  }

  @Override
  public FileSystem getFileSystem() {
    return UserFileSystem.INSTANCE;
  }

  @Override
  public boolean isAbsolute() {
    return plain.isAbsolute();
  }

  @Override
  public Path getRoot() {
    return wrap(plain.getRoot());
  }

  @Override
  public Path getFileName() {
    return wrap(plain.getFileName());
  }

  @Override
  public Path getParent() {
    return wrap(plain.getParent());
  }

  @Override
  public int getNameCount() {
    return plain.getNameCount();
  }

  @Override
  public Path getName(int index) {
    return wrap(plain.getName(index));
  }

  @Override
  public Path subpath(int beginIndex, int endIndex) {
    return wrap(plain.subpath(beginIndex, endIndex));
  }

  @Override
  public boolean startsWith(Path other) {
    return plain.startsWith(unwrap(other));
  }

  @Override
  public boolean endsWith(Path other) {
    return plain.endsWith(unwrap(other));
  }

  @Override
  public Path normalize() {
    return wrap(plain.normalize());
  }

  @Override
  public Path resolve(Path other) {
    return wrap(plain.resolve(unwrap(other)));
  }

  @Override
  public Path relativize(Path other) {
    return wrap(plain.relativize(unwrap(other)));
  }

  @Override
  public URI toUri() {
    return plain.toUri();
  }

  @Override
  public Path toAbsolutePath() {
    return wrap(plain.toAbsolutePath());
  }

  @Override
  public Path toRealPath(LinkOption... options) throws IOException {
    return UserFileProvider.realPath(this, options);
  }

  @Override
  public WatchKey register(
      WatchService watcher, WatchEvent.Kind<?>[] events, WatchEvent.Modifier... modifiers)
      throws IOException {
    return plain.register(watcher, events, modifiers);
  }

  @Override
  public int compareTo(Path other) {
    return plain.compareTo(unwrap(other));
  }

  @Override
  public boolean equals(Object other) {
    return other instanceof UserPath path && plain.equals(path.plain);
  }

  @Override
  public int hashCode() {
    return plain.hashCode();
  }

  @Override
  public String toString() {
    return plain.toString();
  }
}
