package dev.mosey.node.host.command;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import dev.mosey.linux.MountTable;
import dev.mosey.node.files.daemon.HostMount;
import dev.mosey.node.host.checkpoint.Checkpointer;
import dev.mosey.node.host.live.CriuCheckpointer;
import dev.mosey.node.host.step.JobNetwork;
import dev.mosey.node.host.step.MpiBinding;
import dev.mosey.node.host.step.MpiSettings;
import dev.mosey.node.host.step.StepEnvironment;
import dev.mosey.node.host.workload.CommandLine;
import dev.mosey.node.host.workload.DeviceVariables;
import dev.mosey.node.host.workload.GpuInventory;
import dev.mosey.node.host.workload.GpuNumbering;
import dev.mosey.node.host.workload.MountedFiles;
import dev.mosey.node.host.workload.WorkloadEvent;
import dev.mosey.node.host.workload.WorkloadRequest;
import dev.mosey.node.host.workload.WorkloadServices;
import dev.mosey.node.keeper.WorkloadCgroups;
import dev.mosey.node.keeper.WorkloadSpec;
import dev.mosey.node.software.JobSoftware;
import dev.mosey.node.user.Account;
import dev.mosey.protocol.job.Blob;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.OptionKey;
import dev.mosey.protocol.wire.Report.RefusalCode;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;

/**
 * Prepares each spawn of a command: its directories, cgroup, environment and command line. Guarded
 * by the lock of {@link CommandWorkload} unless noted otherwise.
 */
final class CommandLauncher {
  private static final int SCANNED_BYTES_MAX = 1 << 20;

  private final WorkloadRequest request;
  private final WorkloadServices services;
  private final CommandStreams streams;
  private final Checkpointer checkpointer;
  private final WorkDirectory workDirectory;
  private final MountedFiles mountedFiles;

  /** The workload's cgroup directory, or null. */
  private Path cgroup;

  /** Null unless the task has several nodes. */
  private volatile JobNetwork network;

  private volatile boolean choosesInterfaces;
  private volatile boolean scriptChoosesBinding;

  /** Empty unless {@link GpuNumbering} applies. */
  private volatile GpuInventory gpus = GpuInventory.NONE;

  /**
   * The results of the disk access that precedes a spawn.
   *
   * @param scriptCommand the interpreter and the path of the job's script, or null
   * @param input the file for stdin, or null
   */
  private record ProgramFiles(List<String> scriptCommand, Path input, boolean hasWorkDirectory) {}

  private volatile ProgramFiles programFiles =
      new ProgramFiles(/* scriptCommand= */ null, /* input= */ null, /* hasWorkDirectory= */ false);

  /** Each of the last three arguments is null if the job does not use that feature. */
  CommandLauncher(
      WorkloadRequest request,
      WorkloadServices services,
      CommandStreams streams,
      Checkpointer checkpointer,
      WorkDirectory workDirectory,
      MountedFiles mountedFiles) {
    this.request = request;
    this.services = services;
    this.streams = streams;
    this.checkpointer = checkpointer;
    this.workDirectory = workDirectory;
    this.mountedFiles = mountedFiles;
    // A task without a directory is not prepared.
    this.scriptChoosesBinding =
        request
            .spec()
            .options()
            .get(OptionKey.MPI_CHOICES)
            .map(OptionKey.MpiChoices::hasBinding)
            .orElse(false);
  }

  boolean needsDirectory() {
    return checkpointer != null
        || request.hasLaneDirectory()
        || workDirectory != null
        || request.spec().script() != null
        || request.spec().slurm() != null
        || GpuNumbering.appliesTo(request);
  }

  /** Whether the program is started by a helper, which reports on the control channel. */
  boolean usesHelper() {
    return usesView() || (checkpointer != null && checkpointer.usesControlChannel());
  }

  /**
   * Prepares the directories. Input files are staged only for the first spawn, so that a program
   * resumed on this node keeps its changes to them. Blocks on disk I/O and needs no lock.
   *
   * @return why the command must not be spawned, or null
   */
  WorkloadEvent.Refused prepareDirectories(Blob image, boolean isFirstSpawn) {
    try {
      services.files().createGuestDirectory(request);
      findMpiChoices();
      if (request.spec().options().layout() != null) {
        prepareNetwork();
      }
      if (GpuNumbering.appliesTo(request)) {
        gpus = services.gpus().get();
      }
      boolean imageHasFiles =
          checkpointer != null && checkpointer.includesWorkDirectory() && image != null;
      if (checkpointer != null) {
        checkpointer.prepareDirectory(image);
        streams.restoreDetachedState(image == null ? null : checkpointer.takeStreamState());
        WorkloadEvent.Refused refusal = checkpointer.prepareFiles(image);
        if (refusal != null) {
          return refusal;
        }
      }
      if (workDirectory != null && isFirstSpawn && !imageHasFiles) {
        workDirectory.stageInputs();
      }
      return null;
    } catch (IOException | RuntimeException e) {
      return WorkloadEvent.Refused.ofPreparation(e);
    }
  }

  private void findMpiChoices() throws IOException {
    JobSpec spec = request.spec();
    String script = "";
    Optional<OptionKey.MpiChoices> recorded = spec.options().get(OptionKey.MPI_CHOICES);
    // A job that an older node has accepted lacks the finding.
    if (recorded.isEmpty() && spec.script() != null) {
      try (InputStream in = Files.newInputStream(services.blobs().path(spec.script().sha256()))) {
        script = new String(in.readNBytes(SCANNED_BYTES_MAX), ISO_8859_1);
      }
    }
    OptionKey.MpiChoices choices = recorded.orElse(MpiSettings.chosenIn(script));
    choosesInterfaces =
        choices.hasInterfaces() || JobNetwork.choosesInterfaces(spec.command().toString());
    scriptChoosesBinding = choices.hasBinding();
  }

  private void prepareNetwork() throws IOException {
    JobSpec spec = request.spec();
    network =
        JobNetwork.resolve(services.node(), spec.options().layout(), services.nodeAddresses());
    Path hosts = JobSoftware.View.hostsFileOf(request.snapshot());
    services
        .files()
        .users()
        .runAs(spec.user(), () -> network.writeFiles(request.directory(), hosts));
  }

  boolean hasInputFile() {
    return request.spec().attached() == null && request.spec().stdin() != null;
  }

  /** Prepares the script and the input file. Blocks on disk I/O and needs no lock. */
  void prepareProgramFiles() throws IOException {
    JobSpec spec = request.spec();
    programFiles =
        new ProgramFiles(
            spec.script() == null ? null : scriptCommand(spec.script()),
            hasInputFile() ? services.files().exposeBlob(spec.user(), spec.stdin().sha256()) : null,
            // The working directory may not exist until the image is restored.
            workDirectory != null && Files.isDirectory(workDirectory.path()));
  }

  /** Creates the cgroup and returns the request for the keeper. */
  WorkloadSpec prepareSpawn(long leaseBootMillis) throws IOException {
    return prepareSpawn(leaseBootMillis, /* isLane= */ false);
  }

  /** Like {@link #prepareSpawn(long)}. A lane is started without its first task's own variables. */
  WorkloadSpec prepareSpawn(long leaseBootMillis, boolean isLane) throws IOException {
    JobSpec spec = request.spec();
    Path checkpointDirectory = checkpointer == null ? null : checkpointer.exposedDirectory();
    Account account = services.files().users().account(spec.user());
    Map<String, String> environment =
        CommandLine.environment(request, services.node().toString(), checkpointDirectory, account);
    StepEnvironment.addTo(environment, request, services.files().stepSocket());
    if (network != null) {
      network.addTo(environment, choosesInterfaces);
      if (request.spec().exports() != null) {
        // MPICH takes a FUSE mount for a local disk, and would read stale data without locks.
        environment.putIfAbsent("ROMIO_FSTYPE_FORCE", "nfs:");
      }
    }
    MpiBinding.addTo(environment, choosesBinding(request));
    GpuNumbering.apply(environment, gpus, hasNamespace());
    if (services.settings().gpus().hidesUnrequested()) {
      DeviceVariables.hideUnrequestedGpus(environment, spec);
    }
    if (checkpointer != null) {
      checkpointer.addEnvironmentDefaults(environment);
    }
    Path taskDirectory =
        programFiles.hasWorkDirectory() ? workDirectory.path() : request.directory();
    Path directory = workDirectory == null ? request.cwd() : request.visiblePath(taskDirectory);
    cgroup = services.keeper().cgroups().create(cgroupName(), spec.resources());
    if (cgroup != null) {
      environment.put(WorkloadSpec.CGROUP, cgroup.toString());
    }
    // The submitted PWD still names the submitter's directory.
    environment.replace("PWD", directory.toString());
    if (isLane) {
      environment.keySet().removeAll(CommandLine.taskVariables(request).keySet());
    }
    Path input = programFiles.input();
    WorkloadSpec.Builder builder =
        WorkloadSpec.of(command(directory, input, isLane))
            .environment(environment)
            .directory(usesView() ? Path.of("/") : directory)
            .runAs(account)
            .nice(services.settings().nice())
            .leaseBootMillis(leaseBootMillis)
            .outputCreditBytes(isLane ? 0 : services.settings().outputWindowBytes());
    if (isLane || usesHelper()) {
      builder.control();
    }
    if (spec.attached() != null) {
      streams.configureAttached(builder, environment);
    } else if (input != null) {
      builder.stdinFile(input);
    }
    return builder.build();
  }

  private boolean choosesBinding(WorkloadRequest task) {
    return task.spec().resources().exclusive()
        || scriptChoosesBinding
        || MpiBinding.isChosenIn(task.spec().command() + " " + task.entry());
  }

  /** True if another task of the array needs nothing but its own command line and variables. */
  boolean hasSameSetUp(WorkloadRequest task) {
    return choosesBinding(task) == choosesBinding(request)
        && (task.spec().script() == null
            || task.spec().command().getFirst().equals(request.spec().command().getFirst()));
  }

  /** Returns the command line of this task, or of another task of its array. */
  List<String> commandLineOf(WorkloadRequest task) {
    List<String> submitted = CommandLine.of(task);
    if (task.spec().script() == null) {
      return submitted;
    }
    List<String> command = new ArrayList<>(programFiles.scriptCommand());
    command.addAll(submitted.subList(1, submitted.size()));
    return command;
  }

  private List<String> command(Path directory, Path input, boolean isLane) throws IOException {
    List<String> commandLine = commandLineOf(request);
    if (request.spec().options().isSecondary()) {
      commandLine = StepEnvironment.agentCommand(request);
    }
    List<String> program = checkpointer == null ? commandLine : checkpointer.command(commandLine);
    if (isLane) {
      program = LaneCommand.wrap(request, program);
    }
    if (!usesView()) {
      return program;
    }
    // Like mosd-live, mosd-lane reports on the control channel itself.
    boolean isLive = isLane || checkpointer instanceof CriuCheckpointer;
    List<String> command =
        new ArrayList<>(
            mountedFiles != null
                ? mountedFiles.command(directory, input, isLive, program)
                : HostMount.commandWithoutMount(directory, isLive ? input : null, isLive, program));
    command.addAll(1, snapshotOptions());
    String networkDirectory = StepEnvironment.networkDirectory(request);
    if (networkDirectory != null) {
      command.add(1, "-n" + services.node() + ":" + networkDirectory);
    }
    return command;
  }

  private boolean usesView() {
    return hasNamespace() || mayLackTemporaryDirectory();
  }

  private boolean hasNamespace() {
    return mountedFiles != null
        || request.snapshot() != null
        || StepEnvironment.networkDirectory(request) != null;
  }

  /** {@code mosd-view} creates a missing {@code $TMPDIR}, as {@code mosd-live} does. */
  private boolean mayLackTemporaryDirectory() {
    return !request.spec().movesAsItIs()
        && !request.environment().getOrDefault("TMPDIR", "/tmp").equals("/tmp")
        && HostMount.isHelperInstalled();
  }

  private List<String> snapshotOptions() {
    JobSoftware.View snapshot = request.snapshot();
    if (snapshot == null) {
      return List.of();
    }
    List<String> options = new ArrayList<>(List.of("-s" + request.visiblePath(snapshot.root())));
    snapshot.covered().forEach(path -> options.add("-c" + path));
    snapshot.kept().forEach(path -> options.add("-k" + path));
    snapshot
        .substitutes()
        .forEach((path, source) ->
            options.addAll(List.of("-f" + request.visiblePath(Path.of(source)), "-k" + path)));
    return options;
  }

  private List<String> scriptCommand(Blob script) throws IOException {
    String user = request.spec().user();
    Path storedScript = services.files().exposeBlob(user, script.sha256());
    return services.files().users().callAs(user, () -> CommandLine.ofScript(request, storedScript));
  }

  /** Names the mount if the command was refused because of {@code noexec}. Needs no lock. */
  WorkloadEvent.Refused explain(WorkloadEvent.Refused refusal) {
    if (refusal.code() != RefusalCode.NOT_EXECUTABLE || request.spec().script() != null) {
      return refusal;
    }
    try {
      String command = CommandLine.of(request).getFirst();
      boolean isStaged = workDirectory != null && !command.startsWith("/");
      // This host's mount table does not describe the home's files.
      if (!command.contains("/") || (mountedFiles != null && !isStaged)) {
        return refusal;
      }
      Path directory = isStaged ? workDirectory.path().toRealPath() : request.cwd();
      return MountTable.read()
          .noexecMountOf(directory.resolve(command))
          .map(mount -> new WorkloadEvent.Refused(refusal.code(), mount + " is mounted noexec"))
          .orElse(refusal);
    } catch (IOException | InvalidPathException e) {
      return refusal;
    }
  }

  private String cgroupName() {
    return request.id() + "-" + request.incarnation();
  }

  /** Finds the cgroup that the previous daemon created. */
  void adoptCgroup() {
    cgroup = services.keeper().cgroups().adopt(cgroupName(), request.spec().resources());
  }

  /** Whether the kernel killed the workload at its own memory limit. */
  boolean wasOomKilled() {
    return cgroup != null && WorkloadCgroups.wasKilledAtLimit(cgroup);
  }

  /** Deletes the directory and the cgroup in the background. */
  CompletableFuture<Void> cleanUp() {
    if (!needsDirectory() && cgroup == null) {
      return CompletableFuture.completedFuture(null);
    }
    return CompletableFuture.runAsync(
        () -> {
          if (needsDirectory()) {
            services.files().delete(request.directory());
          }
          if (cgroup != null) {
            services.keeper().cgroups().remove(cgroup);
          }
        },
        services.blockingExecutor());
  }
}
