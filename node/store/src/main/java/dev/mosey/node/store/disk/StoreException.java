package dev.mosey.node.store.disk;

import dev.mosey.protocol.text.FileTrouble;
import java.io.IOException;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.Path;
import java.util.Locale;

/**
 * A store operation failed. The message is a single line for the operator, and {@link #hint()}
 * suggests a remedy.
 */
public final class StoreException extends RuntimeException {
  private static final long serialVersionUID = 1L;

  /** The category of the failure. */
  public enum Kind {
    /** Another process holds the data directory or the writer lease. */
    IN_USE,
    /**
     * The store is unusable, for example because it is on a network file system or belongs to
     * another node.
     */
    UNSUITABLE,
    /** The disk is full. Nothing was written, and acknowledged data is safe. */
    FULL,
    /** Stored data is corrupt or missing. */
    CORRUPT,
    /**
     * The store is closed, or an earlier write failed with an unknown outcome. A restart is
     * required.
     */
    BROKEN,
    /** Another daemon has taken over the job records, so this one can no longer write. */
    FENCED,
    /** The request was rejected, usually because of a configured limit. Nothing was written. */
    REFUSED,
    /** The database did not respond in time. It may respond later. */
    UNAVAILABLE,
    /** Any other I/O failure. */
    FAILED
  }

  private final Kind kind;
  private final String hint;

  /**
   * Creates an exception.
   *
   * @param message the operation and path that failed; only the first line is used
   * @param hint a one-line remedy, or null
   * @param cause the cause, or null
   */
  public StoreException(Kind kind, String message, String hint, Throwable cause) {
    super(message.lines().findFirst().orElse(kind.name()), cause);
    this.kind = kind;
    this.hint = hint;
  }

  public StoreException(Kind kind, String message, String hint) {
    this(kind, message, hint, /* cause= */ null);
  }

  public Kind kind() {
    return kind;
  }

  /** Returns a one-line remedy, or null. */
  public String hint() {
    return hint;
  }

  /** Returns a BROKEN exception for an operation on a closed store. */
  public static StoreException closed(String message) {
    return new StoreException(Kind.BROKEN, message, /* hint= */ null);
  }

  public static StoreException corrupt(String location, String problem) {
    return corrupt(location, problem, /* cause= */ null);
  }

  public static StoreException corrupt(String location, String problem, Throwable cause) {
    return new StoreException(
        Kind.CORRUPT,
        "corrupt record in " + location + ": " + problem,
        "nothing was skipped or changed; restore a backup with --restore-from DIR",
        cause);
  }

  /** Returns a CORRUPT exception for a missing part of the job records. */
  public static StoreException missing(String item) {
    return corrupt("the job records", item + " is missing");
  }

  public static StoreException refused(String message, String hint) {
    return new StoreException(Kind.REFUSED, message, hint);
  }

  public static StoreException full(String location) {
    return full(location, /* cause= */ null);
  }

  public static StoreException full(String location, Throwable cause) {
    return new StoreException(
        Kind.FULL,
        "disk full: cannot write to " + location,
        "free some space on this disk, then restart the node (with --restore-from DIR if files are"
            + " corrupt); no acknowledged data was lost",
        cause);
  }

  /** Wraps an I/O error as FULL if the disk is full, or else as FAILED. */
  public static StoreException io(String action, Path path, IOException cause) {
    if (isDiskFullMessage(cause.getMessage())) {
      return full(path.toString(), cause);
    }
    String reason =
        cause instanceof FileAlreadyExistsException existing
            ? existing.getFile() + " already exists"
            : FileTrouble.why(cause);
    return new StoreException(
        Kind.FAILED,
        "cannot " + action + " " + path + ": " + reason,
        "check the disk and the file permissions",
        cause);
  }

  /** True if nothing was written and a retry may succeed, because the disk or a queue is full. */
  public boolean isRetriable() {
    return kind == Kind.FULL || kind == Kind.REFUSED;
  }

  /** True if the exception, of any type, indicates a full disk. */
  public static boolean isDiskFull(Throwable failure) {
    return failure instanceof StoreException e && e.kind == Kind.FULL
        || isDiskFullMessage(failure.getMessage());
  }

  public static boolean isDiskFullMessage(String message) {
    if (message == null) {
      return false;
    }
    String text = message.toLowerCase(Locale.ROOT);
    return text.contains("no space left")
        || text.contains("quota exceeded")
        || text.contains("file too large");
  }
}
