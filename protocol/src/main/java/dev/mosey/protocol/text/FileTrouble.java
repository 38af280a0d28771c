package dev.mosey.protocol.text;

import java.io.IOException;
import java.nio.file.AccessDeniedException;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.NoSuchFileException;

/** What stands in the way of a file, in words: Java's own are often its name and nothing else. */
public final class FileTrouble {
  private FileTrouble() {}

  /** The cause, for a message to people. */
  public static String why(IOException failed) {
    return switch (failed) {
      case FileAlreadyExistsException inTheWay -> inTheWay.getFile() + " is not a directory";
      case AccessDeniedException denied -> "permission denied for " + denied.getFile();
      case NoSuchFileException none -> "no such file or directory: " + none.getFile();
      case IOException other -> other.getMessage();
    };
  }
}
