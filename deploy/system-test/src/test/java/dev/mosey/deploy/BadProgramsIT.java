package dev.mosey.deploy;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.deploy.Installation.CommandResult;
import dev.mosey.program.Context;
import dev.mosey.program.Program;
import dev.mosey.program.Step;
import java.io.IOException;
import java.io.InputStream;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.jar.JarEntry;
import java.util.jar.JarOutputStream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;

/** Checks that invalid programs, files and ports produce a clear error and have no other effect. */
class BadProgramsIT {
  private static Installation mosey;
  private static Path jar;

  @BeforeAll
  static void start() throws IOException {
    mosey = new Installation();
    mosey.run("mosixd", "start", "--name", "alpha").ok();
    jar = mosey.folder().resolve("bad.jar");
    try (JarOutputStream out = new JarOutputStream(Files.newOutputStream(jar))) {
      for (Class<?> type :
          List.of(
              FailingProgram.class,
              FailingProgram.StepCount.class,
              UnserializableProgram.class,
              UnserializableProgram.ThreadState.class,
              NotAProgram.class)) {
        String name = type.getName().replace('.', '/') + ".class";
        out.putNextEntry(new JarEntry(name));
        try (InputStream code = type.getClassLoader().getResourceAsStream(name)) {
          code.transferTo(out);
        }
      }
    }
  }

  @AfterAll
  static void stop() {
    mosey.close();
  }

  /** Fails in its third step. */
  public static final class FailingProgram implements Program<FailingProgram.StepCount> {
    /** The number of completed steps. */
    public record StepCount(int steps) {}

    @Override
    public Class<StepCount> stateType() {
      return StepCount.class;
    }

    @Override
    public StepCount start(List<String> arguments, Context context) {
      context.println("begins");
      return new StepCount(0);
    }

    @Override
    public Step<StepCount> step(StepCount state, Context context) {
      if (state.steps() == 2) {
        throw new IllegalStateException("the third step fails");
      }
      return Step.next(new StepCount(state.steps() + 1));
    }
  }

  /**
   * Has a state that cannot be serialized. Runs until the file "stop" exists in the working
   * directory.
   */
  public static final class UnserializableProgram
      implements Program<UnserializableProgram.ThreadState> {
    /** Holds a thread, which cannot be serialized. */
    public record ThreadState(Thread thread) {}

    @Override
    public Class<ThreadState> stateType() {
      return ThreadState.class;
    }

    @Override
    public ThreadState start(List<String> arguments, Context context) {
      return new ThreadState(Thread.currentThread());
    }

    @Override
    public Step<ThreadState> step(ThreadState state, Context context) throws Exception {
      // sleeps because a program that only waits should not burn a core
      Thread.sleep(20);
      return Files.exists(Path.of("stop")) ? Step.done(0) : Step.next(state);
    }
  }

  /** Does not implement {@link Program}. */
  public static final class NotAProgram {}

  private static CommandResult submit(String className) {
    return mosey.run("mosq", "submit", "--wait", "--jar", jar.toString(), "--class", className);
  }

  @Test
  void missingClassExits126AndIsNamedInError() {
    CommandResult result = submit("no.such.Program");
    assertThat(result.status()).isEqualTo(126);
    String id = result.out().strip();
    assertThat(mosey.run("mosq", "logs", "--stderr", id).ok().out())
        .contains("no.such.Program is not in the jar");
  }

  @Test
  void classThatIsNotProgramExits126() {
    CommandResult result = submit(NotAProgram.class.getName());
    assertThat(result.status()).isEqualTo(126);
    assertThat(mosey.run("mosq", "logs", "--stderr", result.out().strip()).ok().out())
        .contains("does not implement dev.mosey.program.Program");
  }

  @Test
  void throwingProgramFailsWithOwnStackTrace() {
    CommandResult result = submit(FailingProgram.class.getName());
    assertThat(result.status()).isEqualTo(1);
    String id = result.out().strip();
    assertThat(mosey.state(id)).isEqualTo("failed");
    assertThat(mosey.run("mosq", "logs", id).ok().out()).isEqualTo("begins\n");
    assertThat(mosey.run("mosq", "logs", "--stderr", id).ok().out())
        .startsWith("java.lang.IllegalStateException: the third step fails")
        .doesNotContain("dev.mosey.program.worker");
  }

  @Test
  void unserializableStateFailsMigrationButKeepsRunning() throws IOException {
    Path folder = Files.createDirectories(mosey.folder().resolve("secret"));
    String id =
        mosey
            .run(
                "mosq",
                "submit",
                "--cwd",
                folder.toString(),
                "--jar",
                jar.toString(),
                "--class",
                UnserializableProgram.class.getName())
            .ok()
            .line();
    mosey.await("the job to run", () -> mosey.state(id), "running"::equals);
    CommandResult result = mosey.run("migrate", id, "out");
    assertThat(result.status()).isEqualTo(1);
    assertThat(result.err()).startsWith("migrate: ").doesNotContain("Exception");
    assertThat(mosey.state(id)).isEqualTo("running");
    Files.createFile(folder.resolve("stop"));
    assertThat(mosey.run("mosq", "wait", id).status()).isZero();
  }

  @Test
  void rejectsInvalidJarBeforeSubmitting() throws IOException {
    Path text = Files.writeString(mosey.folder().resolve("text.jar"), "no jar");
    CommandResult result = mosey.run("mosq", "submit", "--jar", text.toString(), "--class", "a.B");
    assertThat(result.status()).isIn(1, 2);
    assertThat(result.out()).isEmpty();
    assertThat(result.err()).startsWith("mosq: ").contains("text.jar");
  }

  @Test
  void portInUsePrintsOneErrorAndHint() throws IOException {
    try (ServerSocket socket = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
      String usedPort = Integer.toString(socket.getLocalPort());
      CommandResult result =
          mosey.run(
              "mosd",
              "--name",
              "beta",
              "--port",
              "0",
              "--http-port",
              usedPort,
              "--data",
              mosey.folder().resolve("beta").toString());
      assertThat(result.status()).isEqualTo(1);
      assertThat(result.err().lines().filter(line -> line.startsWith("mosd: "))).hasSize(1);
      assertThat(result.err()).contains(usedPort).contains("hint: ").doesNotContain("\tat ");
    }
  }
}
