package dev.mosey.node.files.copy;

import java.io.IOException;
import java.nio.file.AccessDeniedException;
import java.nio.file.FileSystemException;
import java.nio.file.NoSuchFileException;
import java.nio.file.NotDirectoryException;
import java.util.Objects;

/** A failure that the user can act on. Any other one counts as an interruption. */
public final class CopyException extends IOException {
  private static final long serialVersionUID = 1;

  private final String hint;

  public CopyException(String reason, String hint) {
    super(reason);
    this.hint = hint;
  }

  public String reason() {
    return Objects.requireNonNull(getMessage());
  }

  public String hint() {
    return hint;
  }

  /** Returns the cause of a failed file operation, without the path. */
  static String causeOf(IOException failure) {
    return switch (failure) {
      case AccessDeniedException _ -> "permission denied";
      case NoSuchFileException _ -> "no such file or directory";
      case NotDirectoryException _ -> "not a directory";
      case FileSystemException e ->
          Objects.requireNonNullElse(e.getReason(), e.getClass().getSimpleName());
      case IOException e -> String.valueOf(e.getMessage());
    };
  }
}
