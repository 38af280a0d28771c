package dev.mosey.tools.submit;

import dev.mosey.protocol.job.DirectoryId;
import dev.mosey.protocol.job.DirectoryMarker;
import dev.mosey.protocol.job.JobOptions;
import dev.mosey.protocol.option.Failure;
import dev.mosey.protocol.option.Option;
import dev.mosey.tools.caller.Caller;
import dev.mosey.tools.caller.HomeMount;
import dev.mosey.tools.client.Response;
import dev.mosey.tools.json.JsonValue;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Supplier;
import java.util.stream.Stream;

/**
 * Describes the caller's working directory in a submit request, so that the nodes can recognize the
 * directory.
 */
public final class WorkingDirectory {
  /** Shared by {@code mosq submit} and {@code mosrun}. */
  public static final Option FILES =
      Option.value(
              "--files",
              "DIR",
              "Export this directory to the job's nodes, in addition to your home directory. Use"
                  + " 'shared' to run only on nodes that share your working directory, or 'local'"
                  + " to use each node's own files. $MOSEY_FILES sets the default.")
          .many();

  private static final List<String> MODES = List.of("export", "shared", "local");

  private static final String FILES_VARIABLE = "MOSEY_FILES";
  private static final String ID_FIELD = "cwd_id";
  static final int BAD_REQUEST = 400;
  private static final int MARKER_NEEDED = 428;

  private WorkingDirectory() {}

  /**
   * Adds the fields that describe the directory to a request.
   *
   * @param isExplicit true if the caller named the directory. An explicit path outside the caller's
   *     home directory refers to each node's local directory.
   * @param files the values of {@link #FILES}
   */
  public static void describe(
      JsonValue.Members body,
      Caller caller,
      Path directory,
      boolean isExplicit,
      List<String> files) {
    String variable = caller.variable(FILES_VARIABLE);
    boolean usesVariable = files.isEmpty() && variable != null && !variable.isEmpty();
    String mode =
        usesVariable
            ? describeFiles(body, caller, List.of(variable.split(":")), FILES_VARIABLE)
            : describeFiles(body, caller, files);
    boolean requiresSameDirectory =
        !isExplicit || "shared".equals(mode) || isInHome(caller, directory);
    body.put("cwd", directory.toString())
        .put(ID_FIELD, requiresSameDirectory ? DirectoryId.of(directory) : null);
    describeMount(body, caller);
  }

  /** Directs a job to the enclosing job's home if its paths refer to that node's files. */
  static void describeMount(JsonValue.Members body, Caller caller) {
    boolean isInMount = HomeMount.contains(Path.of(body.text("cwd")));
    if (isInMount && body.has(ID_FIELD)) {
      body.put(ID_FIELD, DirectoryId.MOUNTED);
    }
    if (isInMount
        || Stream.concat(
                body.texts("exports").stream(),
                Stream.of("stdout_file", "stderr_file").filter(body::has).map(body::text))
            .map(Path::of)
            .anyMatch(HomeMount::contains)) {
      body.put("files_home", HomeMount.home(caller));
      String copy = caller.variable("MOSEY_COPY");
      if (copy != null) {
        JsonValue.Members options = new JsonValue.Members().put(JobOptions.COPY_OF, copy);
        options.entries().putAll(body.get("options").members());
        body.put("options", options);
      }
    }
  }

  /** Adds the fields for the values of {@link #FILES}, and returns the mode among them or null. */
  static String describeFiles(JsonValue.Members body, Caller caller, List<String> files) {
    return describeFiles(body, caller, files, "--files");
  }

  private static String describeFiles(
      JsonValue.Members body, Caller caller, List<String> files, String source) {
    List<String> modes = files.stream().filter(MODES::contains).distinct().toList();
    if (modes.size() > 1) {
      throw Failure.refused(
          source + " cannot be both " + String.join(" and ", modes), /* hint= */ null);
    }
    List<String> paths = new ArrayList<>();
    for (String path : files) {
      if (MODES.contains(path)) {
        continue;
      }
      if (path.isEmpty() || !java.nio.file.Files.exists(caller.resolveDirectory(path))) {
        throw Failure.refused(
            source + ": no such directory: '" + path + "'",
            "give a directory, 'shared' or 'local'");
      }
      paths.add(caller.resolveDirectory(path).toString());
    }
    String mode = modes.isEmpty() ? null : modes.getFirst();
    body.put("files", mode).put("exports", paths.isEmpty() ? null : paths);
    return mode;
  }

  /**
   * Submits a job, and creates a marker in its directory if the node asks for one.
   *
   * @param send sends the current content of {@code body}
   */
  public static Response submit(JsonValue.Members body, Supplier<Response> send) {
    Response response = send.get();
    if (response.status() == BAD_REQUEST && body.entries().remove(ID_FIELD) != null) {
      // An older node rejects the field, and cannot check directories.
      return send.get();
    }
    if (response.status() != MARKER_NEEDED) {
      return response;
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
    } catch (IOException e) {
      return false;
    }
  }
}
