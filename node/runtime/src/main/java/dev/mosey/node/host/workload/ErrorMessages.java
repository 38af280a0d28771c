package dev.mosey.node.host.workload;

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
}
