package dev.mosey.node.host;

/** Formats an exception as a single line. */
final class ErrorMessages {
  private ErrorMessages() {}

  static String of(Throwable failure) {
    String message = failure.getMessage();
    String kind = failure.getClass().getSimpleName();
    boolean bare = message == null || failure instanceof java.nio.file.FileSystemException;
    String text = message == null ? kind : bare ? kind + ": " + message : message;
    return text.replaceAll("\\s*\\R\\s*", " ");
  }
}
