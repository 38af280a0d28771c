package dev.mosey.tools.follow;

import dev.mosey.protocol.image.DirectoryImage;
import dev.mosey.protocol.job.Cause;
import dev.mosey.protocol.option.Failure;
import dev.mosey.protocol.option.Option;
import dev.mosey.protocol.option.Values;
import dev.mosey.tools.client.Request;
import dev.mosey.tools.client.Response;
import dev.mosey.tools.command.CommandContext;
import dev.mosey.tools.job.ArrayTasks;
import dev.mosey.tools.job.JobIds;
import dev.mosey.tools.job.JobText;
import dev.mosey.tools.json.JobKey;
import dev.mosey.tools.json.JsonValue;
import dev.mosey.tools.output.OutputFormat;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.function.Consumer;

/** Implements {@code mosq logs}, which prints or saves a job's output. */
public final class LogsCommand {
  public static final Option FOLLOW =
      Option.flag("-f, --follow", "Keep printing new output until the job finishes.");
  public static final Option STDERR =
      Option.flag("--stderr", "Print only the job's stderr, to stdout.");
  public static final Option TAIL = Option.value("-n, --tail", "N", "Print only the last N lines.");
  public static final Option ATTEMPT =
      Option.value(
          "--attempt",
          "N",
          "Print the output of attempt N, including output that a later attempt replaced.");
  public static final Option TO =
      Option.value(
              "--to",
              "DIR",
              "Save the output in DIR as ID.out and ID.err, together with any --out files that the"
                  + " home node still holds. For a running job, fetch the --out files that are"
                  + " complete.")
          .of(Values.DIRECTORY);

  /** JSON output is held in memory in several copies. Larger output must be saved to files. */
  private static final int JSON_BYTES_MAX = 8 << 20;

  private static final int POLL_SECONDS = 20;

  /** Generous, because the queried node may first have to fetch the whole blob from the home. */
  private static final Duration DOWNLOAD_IDLE_TIMEOUT = Duration.ofMinutes(10);

  private LogsCommand() {}

  public static int run(CommandContext context) {
    checkOptionConflicts(context);
    if (context.format() == OutputFormat.QUIET) {
      context.reportIgnored("-o quiet prints only IDs", FOLLOW, STDERR, TAIL, ATTEMPT);
    }
    String id = JobIds.resolveOne(context, context.arguments().operand());
    Long tailLines = context.arguments().number(TAIL, 0, Integer.MAX_VALUE);
    Long attempt = context.arguments().number(ATTEMPT, 1, Integer.MAX_VALUE);
    for (String taskId : taskIds(context, id)) {
      if (context.arguments().has(TO)) {
        saveToFiles(context, taskId);
        continue;
      }
      switch (context.format()) {
        case JSON -> printJson(context, taskId, tailLines, attempt);
        case QUIET -> context.out().println(taskId);
        case TABLE, WIDE -> print(context, taskId, tailLines, attempt);
      }
    }
    return 0;
  }

  private static void checkOptionConflicts(CommandContext context) {
    for (Option option : List.of(FOLLOW, STDERR, TAIL, ATTEMPT)) {
      if (context.arguments().has(TO) && context.arguments().has(option)) {
        throw Failure.usage(
            "--to cannot be combined with " + option.name(),
            "--to always saves all stdout and stderr written so far");
      }
    }
  }

  /** Returns the tasks whose output to read: those of an array, or else the id itself. */
  private static List<String> taskIds(CommandContext context, String id) {
    // An id with two dots is already an array task, so only job ids need a lookup.
    if (id.indexOf('.') != id.lastIndexOf('.')) {
      return List.of(id);
    }
    JsonValue job = context.client().execute(Request.get("/jobs/" + id)).json();
    if (!new JobText(job).isArray()) {
      return List.of(id);
    }
    if (context.format() == OutputFormat.JSON) {
      throw Failure.usage(id + " is an array", "specify one task, e.g. " + id + ".1");
    }
    if (Cause.HOME_UNREACHABLE.word().equals(job.text(JobKey.CAUSE))) {
      context.printNoteIfAny(job.text(JobKey.NOTE));
    }
    return ArrayTasks.taskIds(job);
  }

  /**
   * Copies the job's stdout and stderr to the matching streams, so that a pipe receives only
   * stdout.
   */
  private static void print(CommandContext context, String id, Long tailLines, Long attempt) {
    if (context.arguments().has(STDERR)) {
      OutputFollower stderr =
          createFollower(context, id, "stderr", tailLines, attempt, context.out());
      stderr.read();
      if (context.arguments().has(FOLLOW)) {
        stderr.tolerateOutages();
        while (stderr.poll(POLL_SECONDS) && !context.out().checkError()) {}
      }
      return;
    }
    OutputFollower stdout =
        createFollower(context, id, "stdout", tailLines, attempt, context.out());
    OutputFollower stderr =
        createFollower(context, id, "stderr", tailLines, attempt, context.caller().err());
    stdout.read();
    stderr.read();
    if (context.arguments().has(FOLLOW)) {
      follow(context, stdout, stderr);
    } else if (stdout.isEmpty() && stderr.isEmpty()) {
      explainEmptyOutput(context, id);
    }
  }

  /**
   * Explains why the output is empty if it went to mosrun, or if the job is neither running nor has
   * succeeded.
   */
  private static void explainEmptyOutput(CommandContext context, String id) {
    Response response = context.client().execute(Request.get("/jobs/" + id));
    if (!response.isOk()) {
      return;
    }
    JobText job = new JobText(response.json());
    if (job.json().has(JobKey.STARTED) && "attached".equals(job.json().text(JobKey.CANT_MOVE))) {
      context.printNote(
          id + ": the output went to mosrun and was not saved; use 'mosrun --keep' to save it");
    } else if (!job.state().equals("done") && !job.state().equals("running")) {
      context.printNote(context.localizeTimes(WaitCommand.summaryLine(job)));
    }
  }

  private static OutputFollower createFollower(
      CommandContext context,
      String id,
      String stream,
      Long tailLines,
      Long attempt,
      OutputStream out) {
    OutputFollower follower =
        new OutputFollower(context, id, stream, attempt == null ? null : attempt.toString(), out)
            .withHostFallback();
    if (tailLines != null) {
      follower.tail(tailLines);
    }
    return follower;
  }

  private static void printJson(CommandContext context, String id, Long tailLines, Long attempt) {
    boolean stderrOnly = context.arguments().has(STDERR);
    String stream = stderrOnly ? "stderr" : "stdout";
    context.printJson(
        new JsonValue.Members()
            .put("id", id)
            .put("stream", stream)
            .put("text", readText(context, id, stream, tailLines, attempt))
            .put(
                "stderr", stderrOnly ? null : readText(context, id, "stderr", tailLines, attempt)));
  }

  private static String readText(
      CommandContext context, String id, String stream, Long tailLines, Long attempt) {
    JsonOutputBuffer buffer = new JsonOutputBuffer(id);
    OutputFollower follower = createFollower(context, id, stream, tailLines, attempt, buffer);
    follower.read();
    if (context.arguments().has(FOLLOW)) {
      follower.tolerateOutages();
      while (follower.poll(POLL_SECONDS)) {}
    }
    return buffer.toString(StandardCharsets.UTF_8);
  }

  /** Buffers output for the JSON format and discards any part that is rolled back. */
  private static final class JsonOutputBuffer extends ByteArrayOutputStream
      implements OutputFollower.Rewindable {
    private final String id;

    JsonOutputBuffer(String id) {
      this.id = id;
    }

    @Override
    public synchronized void write(byte[] chunk, int offset, int length) {
      if (count + length > JSON_BYTES_MAX) {
        throw Failure.refused(
            "the output of " + id + " is too large for JSON: more than 8 MiB",
            "use --tail N, or --to DIR to save all of it");
      }
      super.write(chunk, offset, length);
    }

    @Override
    public synchronized void rewind(long bytes) {
      count = (int) Math.max(0, count - bytes);
    }
  }

  private static void saveToFiles(CommandContext context, String id) {
    Path directory = context.caller().resolveFile(context.arguments().text(TO));
    if (Files.exists(directory) && !Files.isDirectory(directory)) {
      throw Failure.refused(
          "'" + context.arguments().text(TO) + "' is not a directory", /* hint= */ null);
    }
    try {
      Files.createDirectories(directory);
      for (String stream : List.of("stdout", "stderr")) {
        Path file = directory.resolve(id + (stream.equals("stdout") ? ".out" : ".err"));
        try (OutputStream out = Files.newOutputStream(file)) {
          new OutputFollower(context, id, stream, out).read();
        }
      }
      downloadResultFiles(context, id, directory);
    } catch (IOException e) {
      throw Failure.refused(
          "cannot write to '" + context.arguments().text(TO) + "'",
          "check the directory's permissions and free space");
    }
    if (context.format() == OutputFormat.QUIET) {
      context.out().println(id);
    }
  }

  /**
   * Downloads the result files that could not be delivered to the submit directory or, for a
   * running job, those that are complete.
   */
  private static void downloadResultFiles(CommandContext context, String id, Path directory)
      throws IOException {
    JsonValue job = context.client().execute(Request.get("/jobs/" + id)).json();
    String node = job.text(JobKey.HOME);
    if (!job.has(JobKey.FILES) && !new JobText(job).isFinished()) {
      Response response = context.client().execute(Request.get("/jobs/" + id + "/finished"));
      if (response.isOk()) { // older nodes lack this route
        job = response.json();
        node = job.text(JobKey.HOST);
      }
    }
    if (!job.has(JobKey.FILES)) {
      return;
    }
    JsonValue files = job.get(JobKey.FILES);
    Request request =
        Request.get(
            "/blobs/" + files.text("sha256") + "?home=" + node + "&bytes=" + files.text("bytes"));
    try (InputStream image = context.client().openResponseStream(request, DOWNLOAD_IDLE_TIMEOUT)) {
      DirectoryImage.unpackOver(image, directory, id);
    }
  }

  /**
   * Prints stdout and stderr of a newly submitted job until it finishes.
   *
   * @param beforeRequest called with the job id before each request; may throw to abort
   */
  static void follow(CommandContext context, String id, Consumer<String> beforeRequest) {
    follow(
        context,
        new OutputFollower(context, id, "stdout", context.out()).withBeforeRequest(beforeRequest),
        new OutputFollower(context, id, "stderr", context.caller().err())
            .withBeforeRequest(beforeRequest));
  }

  private static void follow(CommandContext context, OutputFollower stdout, OutputFollower stderr) {
    stdout.tolerateOutages();
    stderr.tolerateOutages();
    boolean hasMore = true;
    while (hasMore && !context.out().checkError()) {
      hasMore = stdout.poll(1);
      stderr.read();
    }
  }
}
