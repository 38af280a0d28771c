package dev.mosey.node.keeper;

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
    String found = Objects.requireNonNull(type.getResource("/" + file), file).toString();
    String place = found.substring(0, found.length() - file.length());
    boolean jar = place.startsWith("jar:");
    return Path.of(URI.create(jar ? place.substring("jar:".length(), place.length() - 2) : place));
  }
}
