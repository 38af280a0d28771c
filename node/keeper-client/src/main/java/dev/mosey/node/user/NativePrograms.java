package dev.mosey.node.user;

import java.nio.file.Path;
import org.jspecify.annotations.NullMarked;

/** Locates the C programs of this installation. */
@NullMarked
public final class NativePrograms {
  private NativePrograms() {}

  /**
   * Returns {@code native} next to this jar (in the distribution) or class directory (in the build
   * tree).
   */
  public static Path directory() {
    return ClassLocation.of(NativePrograms.class).resolveSibling("native");
  }

  /** Returns the path of a program, which some platforms lack. */
  public static Path path(String name) {
    return directory().resolve(name);
  }
}
