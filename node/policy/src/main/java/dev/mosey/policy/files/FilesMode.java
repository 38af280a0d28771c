package dev.mosey.policy.files;

/** The values of {@code --files} and of the setting {@code mosd.gateway.files}. */
public enum FilesMode {
  /** Nodes that do not share the working directory mount it, if it can be exported. */
  EXPORT,
  /** The job runs only on nodes that see the submitter's working directory. */
  SHARED,
  /** The job runs in whatever directory a node has under that path. */
  LOCAL;

  /**
   * Parses the value of the option or setting.
   *
   * @throws IllegalArgumentException if the value is not a known mode
   */
  public static FilesMode parse(String value) {
    return switch (value) {
      case "export" -> EXPORT;
      case "shared" -> SHARED;
      case "local" -> LOCAL;
      default ->
          throw new IllegalArgumentException(
              "invalid files mode '" + value + "': expected export, shared or local");
    };
  }
}
