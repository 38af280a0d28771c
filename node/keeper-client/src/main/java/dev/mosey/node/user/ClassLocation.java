package dev.mosey.node.user;

import java.net.URI;
import java.nio.file.Path;
import java.util.Objects;

/** Locates the files of this installation. */
public final class ClassLocation {
  private ClassLocation() {}

  /**
   * Returns the jar or class directory that contains a class. The code source is not used, because
   * a JVM started from a class cache reports the location where the cache was built, or none.
   */
  public static Path of(Class<?> type) {
    String file = type.getName().replace('.', '/') + ".class";
    String url = Objects.requireNonNull(type.getResource("/" + file), file).toString();
    String location = url.substring(0, url.length() - file.length());
    boolean isJar = location.startsWith("jar:");
    return Path.of(
        URI.create(isJar ? location.substring("jar:".length(), location.length() - 2) : location));
  }
}
