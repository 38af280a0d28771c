package dev.mosey.protocol.id;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;

/** Determines the name of the current operating system user. */
public final class UserName {
  /**
   * The JVM's {@code user.name} for a uid without a passwd entry, which is common in containers.
   */
  private static final String UNKNOWN = "?";

  private UserName() {}

  /** Returns the name of this process's user, or the uid if the user has no name. */
  public static String ofThisProcess() {
    return of(System.getProperty("user.name", UNKNOWN));
  }

  static String of(String name) {
    try {
      return name.equals(UNKNOWN)
          ? Files.getAttribute(Path.of("/proc/self"), "unix:uid").toString()
          : name;
    } catch (IOException e) {
      return name;
    }
  }
}
