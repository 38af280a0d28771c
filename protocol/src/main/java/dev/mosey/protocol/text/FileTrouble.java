package dev.mosey.protocol.text;

import java.io.IOException;
import java.nio.file.AccessDeniedException;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.NoSuchFileException;

/** Describes file system errors for users. The JDK's messages often contain only the file name. */
public final class FileTrouble {
  private FileTrouble() {}

  /** Returns a user-facing description of the error. */
  public static String why(IOException failed) {
    return switch (failed) {
      case FileAlreadyExistsException inTheWay -> inTheWay.getFile() + " is not a directory";
      case AccessDeniedException denied -> "permission denied for " + denied.getFile();
      case NoSuchFileException none -> "no such file or directory: " + none.getFile();
      case IOException other -> other.getMessage();
    };
  }
}
