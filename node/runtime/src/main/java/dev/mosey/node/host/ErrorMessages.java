package dev.mosey.node.host;

/** Formats an exception as a single line. */
final class ErrorMessages {
  private ErrorMessages() {}

  static String of(Throwable failure) {
    String message = failure.getMessage();
    String typeName = failure.getClass().getSimpleName();
    boolean needsTypeName = message == null || failure instanceof java.nio.file.FileSystemException;
    String text = message == null ? typeName : needsTypeName ? typeName + ": " + message : message;
    return text.replaceAll("\\s*\\R\\s*", " ");
  }
}
