package dev.mosey.protocol.text;

import java.io.IOException;
import java.nio.file.AccessDeniedException;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.NoSuchFileException;

/** Describes file system errors for users. The JDK's messages often contain only the file name. */
public final class FileTrouble {
  private FileTrouble() {}

  /** Returns a user-facing description of the error. */
  public static String why(IOException error) {
    return switch (error) {
      case FileAlreadyExistsException e -> e.getFile() + " is not a directory";
      case AccessDeniedException e -> "permission denied for " + e.getFile();
      case NoSuchFileException e -> "no such file or directory: " + e.getFile();
      case IOException e -> e.getMessage();
    };
  }
}
