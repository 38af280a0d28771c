package dev.mosey.tools.queue;

import dev.mosey.protocol.job.DirectoryId;
import dev.mosey.protocol.job.DirectoryMarker;
import dev.mosey.protocol.option.Option;
import dev.mosey.protocol.option.Values;
import dev.mosey.tools.Caller;
import dev.mosey.tools.client.Answer;
import dev.mosey.tools.json.JsonValue;
import java.io.IOException;
import java.nio.file.Path;
import java.util.function.Supplier;

/** Describes the caller's working directory in a submit, so that the nodes can recognize it. */
public final class WorkingDirectory {
  /** The option of {@code mosq submit} and {@code mosrun}. */
  public static final Option FILES =
      Option.value(
              "--files",
              "WHICH",
              "Run only on nodes that share your working directory (shared), or in whatever"
                  + " directory a node has under that path (local). $MOSEY_FILES sets the default.")
          .of(Values.words("shared", "local"));

  private static final String FILES_VARIABLE = "MOSEY_FILES";
  private static final String ID = "cwd_id";
  private static final int BAD_REQUEST = 400;
  private static final int MARKER_NEEDED = 428;

  private WorkingDirectory() {}

  /**
   * Adds the fields that describe the directory to a request.
   *
   * @param isExplicit whether the caller named the directory. Outside their home directory, that
   *     means a directory of each node.
   * @param files the value of {@link #FILES}, or null
   */
  public static void describe(
      JsonValue.Members body, Caller caller, Path directory, boolean isExplicit, String files) {
    String mode = files == null ? caller.variable(FILES_VARIABLE) : files;
    boolean isOwn = !isExplicit || "shared".equals(mode) || isInHome(caller, directory);
    body.put("cwd", directory.toString()).put("files", mode);
    body.put(ID, isOwn ? DirectoryId.of(directory) : null);
  }

  /**
   * Submits a job, and creates a marker in its directory if the node asks for one.
   *
   * @param send sends the current content of {@code body}
   */
  public static Answer submit(JsonValue.Members body, Supplier<Answer> send) {
    Answer answer = send.get();
    if (answer.status() == BAD_REQUEST && body.all().remove(ID) != null) {
      // An older node rejects the field, and cannot check directories.
      return send.get();
    }
    if (answer.status() != MARKER_NEEDED) {
      return answer;
    }
    Path directory = Path.of(body.text("cwd"));
    String marker = DirectoryMarker.create(directory);
    try {
      body.put("cwd_marker", marker == null ? "" : marker);
      return send.get();
    } finally {
      if (marker != null) {
        DirectoryMarker.delete(directory, marker);
      }
    }
  }

  private static boolean isInHome(Caller caller, Path directory) {
    String home = caller.variable("HOME");
    try {
      return home != null
          && (directory.startsWith(home)
              || directory.toRealPath().startsWith(Path.of(home).toRealPath()));
    } catch (IOException missing) {
      return false;
    }
  }
}
