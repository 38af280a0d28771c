package dev.mosey.deploy;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assumptions.assumeThat;

import com.fasterxml.jackson.databind.JsonNode;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.stream.Gatherers;
import java.util.stream.Stream;
import org.assertj.core.api.SoftAssertions;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Runs real programs from a mounted home directory in three ways, and compares each with an
 * undisturbed run. Programs that are not installed are skipped. {@code -Dmosey.programs=REGEX}
 * selects by name. The outcomes are printed as a table, which docs/reference/live-migration.md
 * summarizes.
 */
@Tag("long")
@Timeout(value = 15, unit = TimeUnit.MINUTES)
class LiveProgramsIT {
  private static final int MIGRATIONS = 5;
  private static final int CHECKPOINTS = 2;
  private static final int MANY_MIGRATIONS = 200;
  private static final int PROGRAMS_PER_LOSS = 4;
  private static final Duration RUN_TIMEOUT = Duration.ofMinutes(5);
  private static final List<String> NODES = TestMachines.NODES;

  private static final Map<String, String> EXPECTED_OUTPUTS = new HashMap<>();
  private static final Map<String, String[]> OUTCOME_TABLE = new LinkedHashMap<>();
  private static TestMachines mosey;

  /** An entry of live-programs.txt. {@code refusal} is null for a program that must migrate. */
  record Program(String name, String installCheck, String refusal, boolean repeats, String script) {
    static Program parse(String entry) {
      String[] parts = entry.split("\n", 2);
      List<String> headerFields = List.of(parts[0].split(" \\| "));
      String refusal =
          headerFields.stream()
              .filter(field -> field.startsWith("refused: "))
              .map(field -> field.split(": ", 2)[1])
              .findFirst()
              .orElse(null);
      return new Program(
          headerFields.get(0),
          headerFields.get(1),
          refusal,
          headerFields.contains("repeats"),
          parts[1].strip());
    }

    @Override
    public String toString() {
      return name;
    }
  }

  /**
   * A job that runs its program in a loop, each time in a new directory, until {@link #stop()} is
   * called.
   */
  private record Job(Program program, String id, Path folder) {
    static Job submit(Program program, String... options) throws IOException {
      Path directory = Path.of(mosey.runOn("alpha", "mktemp -d -p $HOME").ok().line());
      Path folder = mosey.homeFile("alpha", directory.getFileName().toString());
      String loop =
          "until [ -e enough ]; do (cd \"$(mktemp -d ./run.XXXXXX)\"\n"
              + program.script()
              + "\n); done";
      Job job = new Job(program, LiveProgramsIT.submit(directory, loop, options), folder);
      mosey.await(
          "the program's first run", () -> folder.toFile().list().length, count -> count > 0);
      return job;
    }

    JsonNode view() {
      return mosey.json("mosq", "show", id);
    }

    String note() {
      return view().path("note").asText();
    }

    void stop() throws IOException {
      Files.writeString(folder.resolve("enough"), "");
    }

    /** Returns the output, with repetitions of the undisturbed run's output folded into one. */
    String output() {
      mosey.run(RUN_TIMEOUT, "mosq", "wait", id);
      String output = mosey.run("mosq", "logs", id).out();
      String expected = expectedOutput(program);
      boolean isRepeated =
          !output.isEmpty() && output.equals(expected.repeat(output.length() / expected.length()));
      return isRepeated
          ? expected
          : output
              + mosey.run("mosq", "show", id).out()
              + mosey.run("mosq", "logs", "--stderr", id).out();
    }
  }

  @BeforeAll
  static void start() {
    mosey = new TestMachines();
    mosey.assumeLiveMigration();
  }

  @AfterEach
  void cancelRemainingJobs() {
    mosey.run("mosq", "cancel", "all");
  }

  @AfterAll
  static void stop() {
    OUTCOME_TABLE.forEach(
        (name, row) -> System.out.println("| " + name + " | " + String.join(" | ", row) + " |"));
    mosey.close();
  }

  static Stream<Program> programs() throws IOException {
    try (InputStream text = LiveProgramsIT.class.getResourceAsStream("live-programs.txt")) {
      return Stream.of(new String(text.readAllBytes(), StandardCharsets.UTF_8).split("\n== "))
          .skip(1)
          .map(Program::parse)
          .filter(program -> program.name().matches(System.getProperty("mosey.programs", ".*")));
    }
  }

  static Stream<List<Program>> groups() throws IOException {
    return programs().gather(Gatherers.windowFixed(PROGRAMS_PER_LOSS));
  }

  private static boolean isInstalled(Program program) {
    return mosey.run("bash", "-c", program.installCheck()).status() == 0;
  }

  private static String expectedOutput(Program program) {
    return EXPECTED_OUTPUTS.computeIfAbsent(
        program.name(),
        name -> {
          String script = "cd \"$(mktemp -d ./plain.XXXXXX)\"\n" + program.script();
          String output = mosey.run(RUN_TIMEOUT, "bash", "-c", script).ok().out();
          assertThat(output).as("the undisturbed run of " + name).isNotEmpty();
          return output;
        });
  }

  private static void recordOutcome(Program program, int column, String outcome) {
    OUTCOME_TABLE.computeIfAbsent(program.name(), name -> new String[] {"-", "-", "-"})[column] =
        outcome;
  }

  @ParameterizedTest
  @MethodSource("programs")
  void checkpointsAndMigrationsDoNotChangeOutput(Program program) throws IOException {
    assumeThat(isInstalled(program)).as(program.name() + " is installed").isTrue();
    Job checkpointedJob = Job.submit(program, "-A", "3s", "--lock");
    Job migratedJob = Job.submit(program, "-A", "1h", "--lock");
    migrate(migratedJob);
    migratedJob.stop();
    for (int i = 0; i < CHECKPOINTS; i++) {
      awaitCheckpoint(checkpointedJob);
    }
    checkpointedJob.stop();

    assertThat(migratedJob.output()).as("migrated").isEqualTo(expectedOutput(program));
    assertThat(checkpointedJob.output()).as("checkpointed").isEqualTo(expectedOutput(program));
    assertThat(migratedJob.view().path("restarts").asInt()).isZero();
    String outcome = program.refusal() == null ? "same result" : "refused, same result";
    recordOutcome(program, 0, outcome);
    recordOutcome(program, 1, outcome);
  }

  /**
   * Migrates the job repeatedly. If a refusal is expected, only refusals count, because the program
   * may still migrate during startup.
   */
  private static void migrate(Job job) {
    String refusal = job.program().refusal();
    List<String> errors = new ArrayList<>();
    for (int count = 0; count < MIGRATIONS; ) {
      assertThat(errors).as("refused migrations").hasSizeLessThan(3 * MIGRATIONS);
      String target = NODES.get((NODES.indexOf(mosey.host(job.id())) + 1) % NODES.size());
      Installation.CommandResult result = mosey.run("migrate", job.id(), target);
      if (refusal == null ? result.status() == 0 : result.err().contains(refusal)) {
        count++;
      } else if (result.status() != 0) {
        errors.add(result.err());
        System.out.println(job.program() + ": " + result.err().strip());
      }
      mosey.run("sleep", "0.4");
    }
  }

  /** Waits for the next checkpoint, or for the expected refusal. */
  private static void awaitCheckpoint(Job job) {
    JsonNode previousCheckpoint = job.view().path("checkpoint");
    String refusal = job.program().refusal();
    mosey.await(
        "a checkpoint of " + job.program(),
        job::view,
        view ->
            refusal == null
                ? !view.path("checkpoint").equals(previousCheckpoint)
                : view.path("note").asText().contains(refusal));
  }

  @ParameterizedTest
  @MethodSource("groups")
  void programsResumeOrRestartAfterHostLoss(List<Program> group) throws IOException {
    List<Job> jobs = new ArrayList<>();
    mosey.run("mosctl", "block", "gamma").ok();
    for (Program program : group.stream().filter(LiveProgramsIT::isInstalled).toList()) {
      jobs.add(Job.submit(program, "-A", "3s", "--lock", "--lease", "8s", "--not", "alpha"));
    }
    mosey.run("mosctl", "noblock", "gamma").ok();
    jobs.forEach(LiveProgramsIT::awaitCheckpoint);
    mosey.run("sleep", "1");
    mosey.powerOff("beta");
    try {
      for (Job job : jobs) {
        mosey.await(
            job.program() + " to run again",
            job::view,
            view ->
                view.path("host").asText().equals("gamma")
                    && !view.path("state").asText().equals("starting"));
        job.stop();
      }
      SoftAssertions.assertSoftly(softly -> jobs.forEach(job -> checkAfterLoss(job, softly)));
    } finally {
      mosey.powerOn("beta");
    }
  }

  private static void checkAfterLoss(Job job, SoftAssertions softly) {
    String output = job.output();
    String note = job.note();
    boolean isSame = output.equals(expectedOutput(job.program()));
    softly
        .assertThat(note)
        .as(job.program().name())
        .containsAnyOf("resumed from its checkpoint", "restarted from the beginning");
    if (!job.program().repeats()) {
      softly.assertThat(output).as(job.program().name()).isEqualTo(expectedOutput(job.program()));
    }
    recordOutcome(
        job.program(),
        2,
        (note.startsWith("resumed") ? "resumed, " : "restarted, ")
            + (isSame ? "same result" : "different result, with a warning"));
  }

  @Test
  void survives200Migrations() throws IOException {
    Path gate = mosey.folder().resolve("go");
    String script =
        "i=0; until [ -e " + gate + " ]; do i=$((i+1)); echo $i; sleep 0.05; done; echo $i in all";
    String id = submit(mosey.folder(), script);
    for (int move = 0; move < MANY_MIGRATIONS; move++) {
      mosey.run("migrate", id, NODES.get(move % NODES.size()));
    }
    JsonNode job = mosey.json("mosq", "show", id);
    Files.createFile(gate);
    mosey.run("mosq", "wait", id).ok();
    List<String> lines = mosey.run("mosq", "logs", id).out().lines().toList();
    assertThat(lines.getLast()).isEqualTo(lines.size() - 1 + " in all");
    for (int i = 1; i < lines.size(); i++) {
      assertThat(lines.get(i - 1)).isEqualTo(Integer.toString(i));
    }
    assertThat(job.path("incarnation").asInt()).isGreaterThanOrEqualTo(MANY_MIGRATIONS);
    assertThat(job.path("restarts").asInt()).isZero();
  }

  private static String submit(Path directory, String script, String... options) {
    List<String> command = new ArrayList<>(List.of("mosq", "submit", "--move", "transparent"));
    command.addAll(List.of(options));
    command.addAll(List.of("--cwd", directory.toString(), "--", "bash", "-c", script));
    String id = mosey.run(command.toArray(String[]::new)).ok().line();
    mosey.await(id + " to run", () -> mosey.state(id), "running"::equals);
    return id;
  }
}
