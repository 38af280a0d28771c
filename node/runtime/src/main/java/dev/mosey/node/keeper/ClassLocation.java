package dev.mosey.node.keeper;

import java.net.URI;
import java.nio.file.Path;
import java.util.Objects;

/** Where the files of this installation are. */
public final class ClassLocation {
  private ClassLocation() {}

  /**
   * The jar or class folder that a class of the class path is read from. Not by its code source: a
   * JVM that starts from a cache of classes names the place where that cache was made, or none.
   */
  public static Path of(Class<?> type) {
    String file = type.getName().replace('.', '/') + ".class";
    String found = Objects.requireNonNull(type.getResource("/" + file), file).toString();
    String place = found.substring(0, found.length() - file.length());
    boolean jar = place.startsWith("jar:");
    return Path.of(URI.create(jar ? place.substring("jar:".length(), place.length() - 2) : place));
  }
}
