package dev.mosey.deploy;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.machines.SeparateMachines;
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

  private final Installation outside = new Installation();
  private final SeparateMachines machines;
  private final Path shared;
  private final Path folder;
  private final Path image;
  private final List<String> environment = new ArrayList<>();
  private boolean runsAsCaller;
  private String script;
  private Path criuWrapper;
  private Process process;
  private BufferedReader answers;
  private Path state;
  private int runs;

  LiveProcess() {
    try {
      machines =
          new SeparateMachines(
              outside.folder().resolve("machines"),
              outside.programs().getParent(),
              TestMachines.NODES);
      shared = machines.share(outside.folder().resolve("shared"));
      folder = machines.give(Files.createDirectory(shared.resolve("work")));
      image = outside.folder().resolve("image");
      machines.give(Files.createFile(shared.resolve("output")));
      usePrograms(outside.root().resolve("node/runtime/target/sanitized"));
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /** Takes {@code mosd-live} and its guard from this directory for the following runs. */
  void usePrograms(Path programs) throws IOException {
    for (String name : List.of("mosd-live", "mosd-guard")) {
      Files.copy(
          programs.resolve(name),
          shared.resolve(name),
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

  LiveProcess with(String variable, String value) {
    environment.add(variable + "=" + value);
    return this;
  }

  /** Runs shell commands before and after each of CRIU's dumps, in the job's namespaces. */
  LiveProcess aroundDump(String before, String after) throws IOException {
    String text =
        """
        #!/bin/sh
        [ "$1" = dump ] || exec %1$s "$@"
        %2$s
        %1$s "$@" || exit
        %3$s
        """
            .formatted(criu(), before, after);
    criuWrapper = Files.writeString(shared.resolve("criu-wrapper"), text);
    Files.setPosixFilePermissions(criuWrapper, PosixFilePermissions.fromString("rwxr-xr-x"));
    return this;
  }

  /** Runs a script on a machine beside the job, in the job's directory. */
  Installation.Said on(String machine, String other) {
    return outside.run(machines.command(machine, folder, "sh", "-c", other).toArray(String[]::new));
  }

  /** Compiles a C file of the test resources into the job's directory, as {@code program}. */
  LiveProcess compile(String source) throws IOException {
    try (InputStream text = getClass().getResourceAsStream(source)) {
      Files.copy(text, folder.resolve(source));
    }
    // Bind symbols at startup, because lazy binding would overflow a small stack.
    on("alpha", "gcc -Wall -Wextra -Werror -pthread -Wl,-z,now -o program " + source).ok();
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
    outside.await(text, this::output, output -> output.contains(text) || !process.isAlive());
    assertThat(output()).contains(text);
  }

  /** Sends commands to {@code mosd-live} and returns its reply. */
  String order(String lines) throws IOException {
    process.getOutputStream().write((lines + "\n").getBytes(StandardCharsets.UTF_8));
    process.getOutputStream().flush();
    String answer = answers.readLine();
    if ("kept".equals(answer) || "saved".equals(answer)) {
      pack(answer.equals("saved"));
    }
    return answer;
  }

  LiveProcess checkpoint() throws IOException {
    assertThat(order("keep")).as(this::output).isEqualTo("kept");
    return this;
  }

  /** Takes a checkpoint, and runs a script on alpha before the job resumes. */
  void checkpointWhile(String other) throws IOException {
    process.getOutputStream().write("keep\n".getBytes(StandardCharsets.UTF_8));
    process.getOutputStream().flush();
    outside.await("the image", () -> Files.exists(state.resolve("images/commit")), is -> is);
    on("alpha", other).ok();
    assertThat(answers.readLine()).isEqualTo("kept");
  }

  LiveProcess save() throws IOException {
    assertThat(order("save")).as(this::output).isEqualTo("saved");
    return this;
  }

  LiveProcess migrate(String machine) throws IOException {
    save();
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

  /** The process of {@code mosd-live}, whose descendants are the job. */
  ProcessHandle handle() {
    return process.toHandle();
  }

  private String output() {
    try {
      return Files.readString(shared.resolve("output"));
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private String launch(String machine, boolean isRestore) throws IOException {
    state = Files.createDirectory(shared.resolve("state-" + ++runs));
    Path images = Files.createDirectory(state.resolve("images"));
    if (isRestore) {
      try (InputStream bytes = Files.newInputStream(image)) {
        DirectoryImage.unpack(bytes, images, DirectoryImage.Bounds.ANY);
      }
    } else {
      Files.createDirectories(state.resolve("travels/tmp"));
    }
    try (Stream<Path> files = Files.walk(state)) {
      for (Path file : runsAsCaller ? List.<Path>of() : files.toList()) {
        machines.give(file);
      }
    }
    List<String> words = new ArrayList<>(List.of("env"));
    words.addAll(environment);
    String criu = criuWrapper == null ? criu() : criuWrapper.toString();
    words.addAll(List.of("sh", "-c", REDIRECT, "sh", shared + "/mosd-live", "-c", criu));
    words.addAll(
        List.of("-g", shared + "/mosd-guard", "-t", state + "/travels", images.toString()));
    words.addAll(List.of("sh", "-c", script));
    ProcessBuilder builder =
        new ProcessBuilder(
            runsAsCaller ? words : machines.command(machine, folder, words.toArray(String[]::new)));
    builder.environment().putAll(outside.environment());
    process = builder.directory(folder.toFile()).redirectErrorStream(true).start();
    answers = process.inputReader(StandardCharsets.UTF_8);
    return answers.readLine();
  }

  String criuVersion() {
    return outside.run(criu(), "--version").ok().out();
  }

  private String criu() {
    String bundled = "lib/node/native/criu/criu";
    Path built = outside.programs().resolveSibling(bundled);
    return !Files.exists(built)
        ? "criu"
        : (runsAsCaller ? built : SeparateMachines.DISTRIBUTION.resolve(bundled)).toString();
  }

  private void pack(boolean hasEnded) throws IOException {
    if (hasEnded) {
      assertThat(process.onExit().join().exitValue()).as(this::output).isEqualTo(85);
    }
    Path commit = state.resolve("images/commit");
    try (InputStream bytes = DirectoryImage.pack(commit, DirectoryImage.Bounds.ANY)) {
      Files.copy(bytes, image, StandardCopyOption.REPLACE_EXISTING);
    }
    Trees.delete(commit);
  }

  @Override
  public void close() {
    machines.close();
    outside.close();
  }
}
