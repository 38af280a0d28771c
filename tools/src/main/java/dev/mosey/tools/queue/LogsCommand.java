package dev.mosey.tools.queue;

import dev.mosey.protocol.image.DirectoryImage;
import dev.mosey.protocol.option.Failure;
import dev.mosey.protocol.option.Option;
import dev.mosey.protocol.option.Values;
import dev.mosey.tools.CommandContext;
import dev.mosey.tools.client.Request;
import dev.mosey.tools.client.Response;
import dev.mosey.tools.json.JsonValue;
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
final class LogsCommand {
  static final Option FOLLOW =
      Option.flag("-f, --follow", "Keep printing new output until the job finishes.");
  static final Option STDERR = Option.flag("--stderr", "Print only the job's stderr, to stdout.");
  static final Option TAIL = Option.value("-n, --tail", "N", "Print only the last N lines.");
  static final Option ATTEMPT =
      Option.value(
          "--attempt",
          "N",
          "Print the output of attempt N, including output that a later attempt replaced.");
  static final Option TO =
      Option.value(
              "--to",
              "DIR",
              "Save the output in DIR as ID.out and ID.err, together with any --out files that the"
                  + " home node still holds. For a running job, fetch the --out files that are"
                  + " complete.")
          .of(Values.DIRECTORY);

  /** JSON output is held in memory in several copies. Larger output must be saved to files. */
  private static final int JSON_BYTES_MOST = 8 << 20;

  private static final int WAIT_SECONDS = 20;

  /** Generous, because the queried node may first have to fetch the whole blob from the home. */
  private static final Duration SILENCE = Duration.ofMinutes(10);

  private LogsCommand() {}

  static int run(CommandContext run) {
    checkCombination(run);
    String id = JobIds.one(run, run.in().operand());
    Long tail = run.in().number(TAIL, 0, Integer.MAX_VALUE);
    Long attempt = run.in().number(ATTEMPT, 1, Integer.MAX_VALUE);
    for (String process : processes(run, id)) {
      if (run.in().has(TO)) {
        toFiles(run, process);
        continue;
      }
      switch (run.mode()) {
        case JSON -> json(run, process, tail, attempt);
        case QUIET -> run.out().println(process);
        case TABLE, WIDE -> print(run, process, tail, attempt);
      }
    }
    return 0;
  }

  private static void checkCombination(CommandContext run) {
    for (Option other : List.of(FOLLOW, STDERR, TAIL, ATTEMPT)) {
      if (run.in().has(TO) && run.in().has(other)) {
        throw Failure.usage(
            "--to cannot be combined with " + other.name(),
            "--to always saves all stdout and stderr written so far");
      }
    }
  }

  /** Returns the tasks whose output to read: those of an array, or else the id itself. */
  private static List<String> processes(CommandContext run, String id) {
    // An id with two dots is already an array task, so only job ids need a lookup.
    if (id.indexOf('.') != id.lastIndexOf('.')) {
      return List.of(id);
    }
    JsonValue job = run.client().ask(Request.get("/jobs/" + id)).json();
    if (!new JobText(job).isArray()) {
      return List.of(id);
    }
    if (run.mode() == dev.mosey.tools.output.OutputFormat.JSON) {
      throw Failure.usage(id + " is an array", "specify one task, e.g. " + id + ".1");
    }
    return ArrayTasks.ids(job);
  }

  /**
   * Copies the job's stdout and stderr to the matching streams, so that a pipe receives only
   * stdout.
   */
  private static void print(CommandContext run, String id, Long tail, Long attempt) {
    if (run.in().has(STDERR)) {
      OutputFollower errors = reader(run, id, "stderr", tail, attempt, run.out());
      errors.read();
      if (run.in().has(FOLLOW)) {
        errors.patiently();
        while (errors.poll(WAIT_SECONDS) && !run.out().checkError()) {}
      }
      return;
    }
    OutputFollower output = reader(run, id, "stdout", tail, attempt, run.out());
    OutputFollower errors = reader(run, id, "stderr", tail, attempt, run.caller().err());
    output.read();
    errors.read();
    if (run.in().has(FOLLOW)) {
      follow(run, output, errors);
    } else if (output.isEmpty() && errors.isEmpty()) {
      sayWhyEmpty(run, id);
    }
  }

  /** Explains empty output if the job has not run normally or its output went to mosrun. */
  private static void sayWhyEmpty(CommandContext run, String id) {
    Response answer = run.client().ask(Request.get("/jobs/" + id));
    if (!answer.ok()) {
      return;
    }
    JobText job = new JobText(answer.json());
    if (job.json().has("started") && "attached".equals(job.json().text("cant_move"))) {
      run.note(
          id + ": the output went to mosrun and was not saved; use 'mosrun --keep' to save it");
    } else if (!job.state().equals("done") && !job.state().equals("running")) {
      run.note(run.local(WaitCommand.line(job)));
    }
  }

  private static OutputFollower reader(
      CommandContext run, String id, String stream, Long tail, Long attempt, OutputStream to) {
    OutputFollower reader =
        new OutputFollower(run, id, stream, attempt == null ? null : attempt.toString(), to);
    if (tail != null) {
      reader.tail(tail);
    }
    return reader;
  }

  private static void json(CommandContext run, String id, Long tail, Long attempt) {
    boolean errorsOnly = run.in().has(STDERR);
    String stream = errorsOnly ? "stderr" : "stdout";
    run.json(
        new JsonValue.Members()
            .put("id", id)
            .put("stream", stream)
            .put("text", text(run, id, stream, tail, attempt))
            .put("stderr", errorsOnly ? null : text(run, id, "stderr", tail, attempt)));
  }

  private static String text(
      CommandContext run, String id, String stream, Long tail, Long attempt) {
    Kept bytes = new Kept(id);
    OutputFollower reader = reader(run, id, stream, tail, attempt, bytes);
    reader.read();
    if (run.in().has(FOLLOW)) {
      reader.patiently();
      while (reader.poll(WAIT_SECONDS)) {}
    }
    return bytes.toString(StandardCharsets.UTF_8);
  }

  /** Buffers output for the JSON format and discards any part that is rolled back. */
  private static final class Kept extends ByteArrayOutputStream
      implements OutputFollower.Rewindable {
    private final String id;

    Kept(String id) {
      this.id = id;
    }

    @Override
    public synchronized void write(byte[] part, int from, int length) {
      if (count + length > JSON_BYTES_MOST) {
        throw Failure.refused(
            "the output of " + id + " is too large for JSON: more than 8 MiB",
            "use --tail N, or --to DIR to save all of it");
      }
      super.write(part, from, length);
    }

    @Override
    public synchronized void back(long bytes) {
      count = (int) Math.max(0, count - bytes);
    }
  }

  private static void toFiles(CommandContext run, String id) {
    Path directory = run.caller().file(run.in().text(TO));
    if (Files.exists(directory) && !Files.isDirectory(directory)) {
      throw Failure.refused("'" + run.in().text(TO) + "' is not a directory", null);
    }
    try {
      Files.createDirectories(directory);
      for (String stream : List.of("stdout", "stderr")) {
        Path file = directory.resolve(id + (stream.equals("stdout") ? ".out" : ".err"));
        try (OutputStream to = Files.newOutputStream(file)) {
          new OutputFollower(run, id, stream, null, to).read();
        }
      }
      filesTo(run, id, directory);
    } catch (IOException unwritable) {
      throw Failure.refused(
          "cannot write to '" + run.in().text(TO) + "'",
          "check the directory's permissions and free space");
    }
    if (run.mode() == dev.mosey.tools.output.OutputFormat.QUIET) {
      run.out().println(id);
    }
  }

  /**
   * Downloads the result files that could not be delivered to the submit directory or, for a
   * running job, those that are complete.
   */
  private static void filesTo(CommandContext run, String id, Path directory) throws IOException {
    JsonValue job = run.client().ask(Request.get("/jobs/" + id)).json();
    String node = job.text("home");
    if (!job.has("files") && !new JobText(job).ended()) {
      Response finished = run.client().ask(Request.get("/jobs/" + id + "/finished"));
      if (finished.ok()) { // older nodes lack this route
        job = finished.json();
        node = job.text("host");
      }
    }
    if (!job.has("files")) {
      return;
    }
    JsonValue files = job.get("files");
    Request request =
        Request.get(
            "/blobs/" + files.text("sha256") + "?home=" + node + "&bytes=" + files.text("bytes"));
    try (InputStream image = run.client().receive(request, SILENCE)) {
      DirectoryImage.unpackOver(image, directory, id);
    }
  }

  /**
   * Prints stdout and stderr of a newly submitted job until it finishes.
   *
   * @param look called with the job id before each request; may throw to abort
   */
  static void follow(CommandContext run, String id, Consumer<String> look) {
    follow(
        run,
        new OutputFollower(run, id, "stdout", null, run.out()).looking(look),
        new OutputFollower(run, id, "stderr", null, run.caller().err()).looking(look));
  }

  private static void follow(CommandContext run, OutputFollower output, OutputFollower errors) {
    output.patiently();
    errors.patiently();
    boolean more = true;
    while (more && !run.out().checkError()) {
      more = output.poll(1);
      errors.read();
    }
  }
}
