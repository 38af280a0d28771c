package dev.mosey.node.host.workload;

import java.util.concurrent.CompletionException;

/** Formats an exception as a single line. */
public final class ErrorMessages {
  private ErrorMessages() {}

  public static String of(Throwable failure) {
    String message = failure.getMessage();
    String typeName = failure.getClass().getSimpleName();
    boolean needsTypeName = message == null || failure instanceof java.nio.file.FileSystemException;
    String text = message == null ? typeName : needsTypeName ? typeName + ": " + message : message;
    return text.replaceAll("\\s*\\R\\s*", " ");
  }

  /** Removes the {@link CompletionException} wrapper, if any. */
  public static Throwable unwrap(Throwable failure) {
    return failure instanceof CompletionException && failure.getCause() != null
        ? failure.getCause()
        : failure;
  }
}
