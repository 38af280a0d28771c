package dev.mosey.node.host.command;

import dev.mosey.node.files.wire.AttemptKey;
import dev.mosey.node.host.live.CriuCheckpointer;
import dev.mosey.node.host.workload.CommandLine;
import dev.mosey.node.host.workload.MountedFiles;
import dev.mosey.node.host.workload.WorkloadEvent;
import dev.mosey.node.host.workload.WorkloadRequest;
import dev.mosey.node.host.workload.WorkloadServices;
import dev.mosey.node.keeper.KeeperWorkload;
import dev.mosey.node.keeper.WorkloadSpec;
import dev.mosey.node.user.NativePrograms;
import dev.mosey.protocol.job.ByteText;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.NullMarked;
import org.jspecify.annotations.Nullable;

/** Prepares the process of a lane in the same way as a task, and encodes its commands. */
@NullMarked
public final class LaneCommand {
  /** The length of each line to a lane; see {@code node/keeper/lane/lane.c}. */
  private static final int HEADER_BYTES = 16;

  /** Leaves space for recalls in the keeper's input window. */
  private static final int BATCH_BYTES_MAX = KeeperWorkload.INPUT_WINDOW_BYTES / 2;

  /** The lane overwrites this argument with the name of its current attempt. */
  private static final String TITLE = ".".repeat(160);

  private final WorkloadRequest request;
  private final WorkloadServices services;
  private final CommandLauncher launcher;

  /** The request is that of the first task, with the lane's directory. */
  public LaneCommand(
      WorkloadRequest request, WorkloadServices services, @Nullable MountedFiles files) {
    this.request = request;
    this.services = services;
    CommandSignals signals = new CommandSignals(request.spec(), services.blockingExecutor());
    this.launcher =
        new CommandLauncher(
            request,
            services,
            new CommandStreams(request, services, _ -> {}, () -> 0, signals),
            request.spec().movesAsItIs() ? new CriuCheckpointer(request, services, _ -> {}) : null,
            /* workDirectory= */ null,
            files);
  }

  /** Creates the lane's directory, and returns the request for the keeper. Blocks. */
  public WorkloadSpec prepare(long leaseBootMillis) throws IOException {
    WorkloadEvent.Refused refusal =
        launcher.prepareDirectories(/* image= */ null, /* isFirstSpawn= */ true);
    if (refusal != null) {
      throw new IOException(refusal.reason());
    }
    services
        .files()
        .users()
        .runAs(request.spec().user(), () -> Files.createDirectories(request.directory()));
    launcher.prepareProgramFiles();
    return launcher.prepareSpawn(leaseBootMillis, /* isLane= */ true);
  }

  /** Turns the command line of a task, which may run {@code mosd-live}, into that of a lane. */
  static List<String> wrap(WorkloadRequest request, List<String> program) {
    List<String> command = new ArrayList<>(program);
    if (!request.spec().movesAsItIs()) {
      command.addFirst("--");
      if (request.files() != null) {
        command.addAll(0, List.of("-m", request.files().mount().anyExport()));
      }
      command.addFirst(request.visiblePath(NativePrograms.path("mosd-lane")).toString());
    }
    command.addAll(
        1, List.of("-a", TITLE, "-b", request.visiblePath(request.directory()).toString()));
    return command;
  }

  /** Encodes as many of the tasks as a lane can take. Without any, the lane ends. */
  public byte[] batch(List<WorkloadRequest> tasks) {
    ByteArrayOutputStream body = new ByteArrayOutputStream();
    for (WorkloadRequest task : tasks) {
      byte[] bytes = ByteText.bytes(encode(task));
      if (bytes.length == 0 || body.size() + bytes.length > BATCH_BYTES_MAX) {
        break;
      }
      body.writeBytes(bytes);
    }
    return ByteBuffer.allocate(HEADER_BYTES + body.size())
        .put(header("batch " + body.size()))
        .put(body.toByteArray())
        .array();
  }

  /** Returns "" for a task that must be started alone. */
  private String encode(WorkloadRequest task) {
    List<String> arguments =
        task.entry() == null && task.spec().command().equals(request.spec().command())
            ? List.of()
            : launcher.commandLineOf(task);
    if (!launcher.hasSameSetUp(task) || (task.entry() + arguments).indexOf(0) >= 0) {
      return "";
    }
    StringBuilder text = new StringBuilder();
    text.append(new AttemptKey(task.id().toString(), task.incarnation())).append('\0');
    Map<String, String> variables = CommandLine.taskVariables(task);
    text.append(variables.size()).append('\0');
    variables.forEach((name, value) -> text.append(name).append('=').append(value).append('\0'));

    text.append(arguments.size()).append('\0');
    arguments.forEach(argument -> text.append(argument).append('\0'));
    return text.toString();
  }

  public static byte[] recall() {
    return header("recall");
  }

  private static byte[] header(String line) {
    return (line + " ".repeat(HEADER_BYTES - 1 - line.length()) + "\n")
        .getBytes(StandardCharsets.US_ASCII);
  }
}
