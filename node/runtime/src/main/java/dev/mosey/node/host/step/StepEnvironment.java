package dev.mosey.node.host.step;

import dev.mosey.node.host.workload.WorkloadRequest;
import dev.mosey.policy.files.CopyLayout;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.NodeLayout;
import dev.mosey.protocol.job.OptionKey;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;

/** Sets the variables through which a job finds this host's {@code srun} and its other steps. */
public final class StepEnvironment {
  /** Beside a task, names the process with which {@code mosd-step} must end. */
  public static final String JOB_PID = "MOSEY_STEP_JOB_PID";

  private static final String SOCKET = "MOSEY_STEP_SOCKET";
  private static final String DIRECTORY = "MOSEY_STEP_DIR";
  private static final String NODES = "MOSEY_NODES";
  private static final String ATTEMPT = "MOSEY_STEP_ATTEMPT";
  private static final String COMMANDS = "share/slurm/bin";

  private StepEnvironment() {}

  /** Updates a task's environment. */
  public static void addTo(Map<String, String> environment, WorkloadRequest request, Path socket) {
    JobSpec spec = request.spec();
    if (spec.attached() == null || spec.attached().beside() == null) {
      // A job that was submitted from a Slurm job must not use that job's step queue or nodes.
      environment
          .keySet()
          .removeAll(List.of(SOCKET, DIRECTORY, NODES, ATTEMPT, JOB_PID, NodeLayout.VARIABLE));
    }
    if (spec.slurm() != null) {
      addJob(environment, request, socket);
    }
    String installation = System.getProperty("mosey.home");
    if (installation == null) {
      return;
    }
    // A copy of the submitter's files lacks Mosey's own directory.
    boolean hasCopy = spec.options().has(OptionKey.COPY_VIEW);
    Path visible =
        CopyLayout.installationLinks(spec).stream()
            .findFirst()
            .map(Path::of)
            .orElseGet(() -> request.visiblePath(Path.of(installation)));
    if (environment.containsKey(SOCKET)
        || (hasCopy && environment.get("PATH").contains(COMMANDS))) {
      environment.put(
          "PATH", withCommands(environment.get("PATH"), visible.resolve(COMMANDS).toString()));
    }
    if (hasCopy) {
      environment.put("PATH", environment.get("PATH") + ":" + visible.resolve("bin"));
    }
  }

  private static void addJob(
      Map<String, String> environment, WorkloadRequest request, Path socket) {
    JobSpec spec = request.spec();
    environment.put(SOCKET, request.visiblePath(socket).toString());
    environment.put(DIRECTORY, request.visiblePath(request.directory()).toString());

    NodeLayout layout = spec.options().layout();
    if (layout != null) {
      environment.put(ATTEMPT, request.directory().getFileName().toString());
      environment.put(NODES, String.join(",", layout.names()));
      if (!spec.options().isSecondary()) {
        environment.put(NodeLayout.VARIABLE, layout.toString());
      }
    }
  }

  /**
   * Inserts this host's Slurm commands before the submitter's, which may not exist here. The user's
   * own wrappers keep their precedence.
   */
  static String withCommands(String path, String commands) {
    List<String> directories = new ArrayList<>(List.of(path.split(":", -1)));
    int index =
        IntStream.range(0, directories.size())
            .filter(i -> directories.get(i).endsWith(COMMANDS))
            .findFirst()
            .orElse(0);
    if (!directories.get(index).equals(commands)) {
      directories.add(index, commands);
    }
    return String.join(":", directories);
  }

  /** Returns the main process of a secondary node, which starts the tasks of job steps. */
  public static List<String> agentCommand(WorkloadRequest request) {
    Path program = Path.of(System.getProperty("mosey.home", ""), "lib/node/native/mosd-step");
    return List.of(request.visiblePath(program).toString(), "--mosey-agent");
  }

  /**
   * Returns the directory with the {@link JobNetwork} files of the task, or of the task that {@code
   * mosq exec} joins; null if that task has a single node.
   */
  public static String networkDirectory(WorkloadRequest request) {
    JobSpec spec = request.spec();
    if (spec.attached() != null && spec.attached().beside() != null) {
      return request.environment().containsKey(ATTEMPT)
          ? request.environment().get(DIRECTORY)
          : null;
    }
    return spec.options().layout() == null
        ? null
        : request.visiblePath(request.directory()).toString();
  }
}
