package dev.mosey.deploy;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.machines.Machine;
import dev.mosey.machines.SeparateMachines;
import dev.mosey.machines.Testbed;
import dev.mosey.node.keeper.SegmentUsers;
import dev.mosey.protocol.image.DirectoryImage;
import dev.mosey.protocol.image.Trees;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;

/**
 * Runs a shell script under the sanitized {@code mosd-live} on separate machines, and plays the
 * daemon's part. By convention the script prints "ready" and then waits for the file "go".
 */
final class LiveProcess implements AutoCloseable {
  /** Gives the scripts the commands {@code ready} and {@code py CODE}, where CODE has ready(). */
  private static final String PRELUDE =
      """
      ready() { echo ready; until [ -e go ]; do sleep 0.02; done; }
      py() { exec /usr/bin/python3 -uc "import os, sys, time
      def ready():
          print('ready')
          while not os.path.exists('go'): time.sleep(0.02)
      $1"; }
      """;

  private static final String REDIRECT = "exec \"$@\" 3<&0 4>&1 </dev/null >>../output 2>&1";

  private final Testbed testbed =
      new Testbed(Installation.DISTRIBUTION, Machine.named(TestMachines.NODES));
  private final Installation installation = new Installation(testbed);
  private final SeparateMachines machines = testbed.machines();
  private final Path sharedDirectory;
  private final Path folder;
  private final Path image;
  private final List<String> environment = new ArrayList<>();
  private boolean runsAsCaller;
  private boolean startsPlain = true;
  private boolean listsLeftovers = true;
  private List<String> launcher = List.of();
  private String host;
  private String script;
  private Path criuWrapper;
  private Process process;
  private BufferedReader replies;
  private Path stateDirectory;
  private int runCount;

  LiveProcess() {
    try {

      sharedDirectory = machines.share(installation.folder().resolve("shared"));
      folder = machines.chownToUser(Files.createDirectory(sharedDirectory.resolve("work")));
      image = installation.folder().resolve("image");
      machines.chownToUser(Files.createFile(sharedDirectory.resolve("output")));
      usePrograms(installation.root().resolve("node/keeper-client/target/sanitized"));
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /** Takes {@code mosd-live} and its guard from this directory for the following runs. */
  void usePrograms(Path programs) throws IOException {
    for (String name : List.of("mosd-live", "mosd-guard")) {
      Files.copy(
          programs.resolve(name),
          sharedDirectory.resolve(name),
          StandardCopyOption.REPLACE_EXISTING,
          StandardCopyOption.COPY_ATTRIBUTES);
    }
  }

  /** The job's working directory, which all machines share. */
  Path folder() {
    return folder;
  }

  /** Runs the job as the user of the tests, outside the machines. */
  LiveProcess asCaller() {
    runsAsCaller = true;
    return this;
  }

  /** Runs {@code mosd-live} through a command that executes its arguments. */
  LiveProcess through(String... command) {
    launcher = List.of(command);
    return this;
  }

  /** Starts the job as with {@code --move live}, instead of in the recommended mode. */
  LiveProcess sandboxed() {
    startsPlain = false;
    return this;
  }

  /** Omits the option that releases before 0.3 lack. */
  LiveProcess withoutLeftovers() {
    listsLeftovers = false;
    return this;
  }

  /** Does what the daemon does after the task has finished, and returns the note. */
  String keepLeftovers() {
    return runOn(host, "../mosd-live -l " + stateDirectory + "/leftovers -k").ok().out();
  }

  void deleteLeftovers() {
    runOn(host, "../mosd-live -l " + stateDirectory + "/leftovers -d").ok();
  }

  LiveProcess withEnvironment(String variable, String value) {
    environment.add(variable + "=" + value);
    return this;
  }

  /**
   * Runs shell commands before and after each of CRIU's dumps, in the job's namespaces. {@code
   * $guard} is the PID of the script's parent.
   */
  LiveProcess aroundDump(String before, String after) throws IOException {
    String text =
        """
        #!/bin/sh
        [ "$1" = dump ] || exec %1$s "$@"
        guard=$3
        %2$s
        %1$s "$@" || exit
        %3$s
        """
            .formatted(criu(), before, after);
    criuWrapper = Files.writeString(sharedDirectory.resolve("criu-wrapper"), text);
    Files.setPosixFilePermissions(criuWrapper, PosixFilePermissions.fromString("rwxr-xr-x"));
    return this;
  }

  /** Runs a separate shell command on a machine, in the job's working directory. */
  Installation.CommandResult runOn(String machine, String command) {
    return installation.run(
        machines.command(machine, folder, "sh", "-c", command).toArray(String[]::new));
  }

  /** Compiles a C file of the test resources into the job's directory, as {@code program}. */
  LiveProcess compile(String source) throws IOException {
    try (InputStream text = getClass().getResourceAsStream(source)) {
      Files.copy(text, folder.resolve(source));
    }
    // Bind symbols at startup, because lazy binding would overflow a small stack.
    runOn("alpha", "gcc -Wall -Wextra -pthread -Wl,-z,now -o program " + source).ok();
    return this;
  }

  /** Starts the script on alpha and waits until it is ready. */
  LiveProcess start(String text) throws IOException {
    script = PRELUDE + text;
    assertThat(launch("alpha", false)).as(this::output).isEqualTo("up");
    awaitOutput("ready\n");
    return this;
  }

  void awaitOutput(String text) {
    installation.await(text, this::output, output -> output.contains(text) || !process.isAlive());
    assertThat(output()).contains(text);
  }

  /** Sends commands to {@code mosd-live} and returns its reply. */
  String sendCommand(String lines) throws IOException {
    process.getOutputStream().write((lines + "\n").getBytes(StandardCharsets.UTF_8));
    process.getOutputStream().flush();
    String reply = replies.readLine();
    if (reply != null && reply.startsWith("segments ")) {
      return sendCommand(SegmentUsers.answer(process.pid(), reply.split(" ", 2)[1]));
    }
    if ("kept".equals(reply) || "saved".equals(reply)) {
      collectImage(reply.equals("saved"));
    }
    return reply;
  }

  /** Abandons a held job, and waits until {@code mosd-live} has exited. */
  void closeCommands() throws IOException {
    process.getOutputStream().close();
    process.onExit().join();
  }

  LiveProcess checkpoint() throws IOException {
    assertThat(sendCommand("keep")).as(this::output).isEqualTo("kept");
    return this;
  }

  /** Takes a checkpoint, and runs a script on alpha before the job resumes. */
  void checkpointWhile(String command) throws IOException {
    process.getOutputStream().write("keep\n".getBytes(StandardCharsets.UTF_8));
    process.getOutputStream().flush();
    installation.await(
        "the image", () -> Files.exists(stateDirectory.resolve("images/commit")), exists -> exists);
    runOn("alpha", command).ok();
    assertThat(replies.readLine()).isEqualTo("kept");
  }

  LiveProcess checkpointAndExit() throws IOException {
    assertThat(sendCommand("save")).as(this::output).isEqualTo("saved");
    return this;
  }

  LiveProcess migrate(String machine) throws IOException {
    checkpointAndExit();
    assertThat(restore(machine)).as(this::output).isEqualTo("up");
    return this;
  }

  /** Restores the last image on a machine and returns the reply of {@code mosd-live}. */
  String restore(String machine) throws IOException {
    return launch(machine, true);
  }

  void powerOff(String machine) {
    machines.powerOff(machine);
  }

  /** Lets the script finish, and returns what it has printed after "ready". */
  String finish() throws IOException {
    Files.writeString(folder.resolve("go"), "");
    assertThat(process.onExit().join().exitValue()).as(this::output).isZero();
    return output().substring(output().indexOf("ready\n") + "ready\n".length());
  }

  int finishWithStatus() throws IOException {
    Files.writeString(folder.resolve("go"), "");
    return process.onExit().join().exitValue();
  }

  /** The process of {@code mosd-live}, whose descendants are the job. */
  ProcessHandle handle() {
    return process.toHandle();
  }

  private String output() {
    try {
      return Files.readString(sharedDirectory.resolve("output"));
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private String launch(String machine, boolean isRestore) throws IOException {
    host = machine;
    stateDirectory = Files.createDirectory(sharedDirectory.resolve("state-" + ++runCount));
    Path images = Files.createDirectory(stateDirectory.resolve("images"));
    if (isRestore) {
      try (InputStream bytes = Files.newInputStream(image)) {
        DirectoryImage.unpack(bytes, images, DirectoryImage.Bounds.ANY);
      }
    } else {
      Files.createDirectories(stateDirectory.resolve("travels/tmp"));
    }
    try (Stream<Path> files = Files.walk(stateDirectory)) {
      for (Path file : runsAsCaller ? List.<Path>of() : files.toList()) {
        machines.chownToUser(file);
      }
    }
    List<String> command = new ArrayList<>(List.of("env"));
    command.addAll(environment);
    command.addAll(launcher);
    String criu = criuWrapper == null ? criu() : criuWrapper.toString();
    command.addAll(List.of("sh", "-c", REDIRECT, "sh", sharedDirectory + "/mosd-live", "-c", criu));
    command.addAll(startsPlain ? List.of("-n", machine) : List.of());
    command.addAll(listsLeftovers ? List.of("-l", stateDirectory + "/leftovers") : List.of());
    command.addAll(
        List.of(
            "-g",
            sharedDirectory + "/mosd-guard",
            "-t",
            stateDirectory + "/travels",
            images.toString()));
    command.addAll(List.of("sh", "-c", script));
    ProcessBuilder builder =
        new ProcessBuilder(
            runsAsCaller
                ? command
                : machines.command(machine, folder, command.toArray(String[]::new)));
    builder.environment().putAll(installation.environment());
    process = builder.directory(folder.toFile()).redirectErrorStream(true).start();
    replies = process.inputReader(StandardCharsets.UTF_8);
    return replies.readLine();
  }

  String criuVersion() {
    return installation.run(criu(), "--version").ok().out();
  }

  private String criu() {
    String bundledPath = "lib/node/native/criu/criu";
    Path builtCriu = installation.binDirectory().resolveSibling(bundledPath);
    return !Files.exists(builtCriu)
        ? "criu"
        : (runsAsCaller ? builtCriu : SeparateMachines.DISTRIBUTION.resolve(bundledPath))
            .toString();
  }

  private void collectImage(boolean expectsExit) throws IOException {
    if (expectsExit) {
      assertThat(process.onExit().join().exitValue()).as(this::output).isEqualTo(85);
    }
    Path commit = stateDirectory.resolve("images/commit");
    try (InputStream bytes = DirectoryImage.pack(commit, DirectoryImage.Bounds.ANY)) {
      Files.copy(bytes, image, StandardCopyOption.REPLACE_EXISTING);
    }
    Trees.delete(commit);
  }

  @Override
  public void close() {

    installation.close();
  }
}
