package dev.mosey.deploy;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import dev.mosey.machines.SeparateMachines;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.ResourceLock;

/** Checks that unmodified programs migrate live and behave as they do without migration. */
@Order(1) // This class mostly waits, so it should overlap with other classes.
@ResourceLock(TestMachines.SHARED_MACHINES_LOCK)
class LiveIT {
  private static final List<String> ROUTE = List.of("beta", "gamma", "alpha");

  /** Scripts by description. Each runs for a few seconds and prints its result. */
  private static final Map<String, String> PROGRAMS = new LinkedHashMap<>();

  static {
    PROGRAMS.put(
        "a pipeline",
        "for i in 1 2 3 4 5 6 7 8; do seq 1 60000 | xz -1 | xz -d | sha256sum; sleep 0.3; done");
    PROGRAMS.put("waits of every kind", "gcc -pthread -o waits ../waits.c && exec ./waits");
    PROGRAMS.put(
        "an orphan",
        "sh -c '(sleep 1.5; echo orphan; : >one) &'; setsid sh -c '(sleep 3;"
            + " until [ -e one ]; do sleep 0.1; done; echo daemon; : >two) &';"
            + " sleep 3; until [ -e two ]; do sleep 0.1; done");
    PROGRAMS.put(
        "children with shared memory and locks",
        """
        exec python3 -c '
        import multiprocessing as m, subprocess, time
        ended = subprocess.Popen(["true"])
        def f(n):
          time.sleep(0.1)
          return n * n
        p = m.Pool(3)
        print(sum(p.map(f, range(90), 1)))'
        """);
    PROGRAMS.put(
        "large memory with scattered writes",
        """
        exec python3 -c '
        import hashlib, mmap, os, random, time
        r = random.Random(1)
        m = [mmap.mmap(-1, 20 << 20, mmap.MAP_PRIVATE), bytearray(r.randbytes(12 << 20))]
        for i in range(400):
          for k in range(9):
            n = r.choice(m)
            n[r.randrange(len(n))] = r.randrange(256)
          if i % 50 == 0: m.append(bytearray(r.randbytes(999999)))
          time.sleep(0.01)
        while not os.path.exists("finish"): time.sleep(0.05)
        print([hashlib.sha256(n).hexdigest() for n in m])'
        """);
    PROGRAMS.put(
        "memfd mapping",
        """
        exec python3 -c '
        import hashlib, mmap, os, random, time
        f = os.memfd_create("m")
        os.ftruncate(f, 3 << 20)
        m = [mmap.mmap(f, 3 << 20), bytearray(3 << 20)]
        for i in range(300):
          for n in m: n[i * 9999 % len(n)] = i % 256
          time.sleep(0.01)
        while not os.path.exists("finish"): time.sleep(0.05)
        print([hashlib.sha256(n).hexdigest() for n in m])'
        """);
  }

  private static TestMachines mosey;

  @BeforeAll
  static void install() throws IOException {
    mosey = TestMachines.shared();
    copyResource("waits.c");
  }

  private static Path copyResource(String resource) throws IOException {
    try (InputStream text = LiveIT.class.getResourceAsStream(resource)) {
      return Files.write(mosey.folder().resolve(resource), text.readAllBytes());
    }
  }

  private static String submit(String... arguments) {
    List<String> command = new ArrayList<>(List.of("mosq", "submit", "--move", "transparent"));
    command.addAll(List.of(arguments));
    return awaitRunning(mosey.run(command.toArray(String[]::new)).ok().line());
  }

  private static String submitIn(Path folder, String moveMode, String script) {
    String directory = folder.toString();
    return awaitRunning(
        mosey
            .run("mosq", "submit", "--move", moveMode, "--cwd", directory, "--", "sh", "-c", script)
            .ok()
            .line());
  }

  private static Path newFolder() throws IOException {
    return mosey.newFolder();
  }

  private static String awaitRunning(String id) {
    mosey.await(id + " to run", () -> mosey.state(id), List.of("running", "done")::contains);
    return id;
  }

  /** Returns the errors of the migrations that failed. */
  private static String migrateAlong(String id, List<String> route) {
    StringBuilder errors = new StringBuilder();
    for (String node : route) {
      errors.append(mosey.run("migrate", id, node).err());
    }
    return errors.toString();
  }

  private static int migrationCount(String id) {
    return mosey.json("mosq", "show", id).path("moves").size();
  }

  @Test
  void migratedProgramsProduceSameOutputAsBaseline() throws IOException {
    Map<String, String> baselineJobs = new LinkedHashMap<>();
    Map<String, String> jobs = new LinkedHashMap<>();
    for (Map.Entry<String, String> program : PROGRAMS.entrySet()) {
      Path folder = newFolder();
      Files.createFile(folder.resolve("finish"));
      baselineJobs.put(program.getKey(), submitIn(folder, "never", program.getValue()));
    }
    for (Map.Entry<String, String> program : PROGRAMS.entrySet()) {
      String id;
      int tries = 0;
      StringBuilder errors = new StringBuilder();
      // Retry if the job finished before it could be migrated, because such a run proves nothing.
      do {
        Path folder = newFolder();
        id = submitIn(folder, "live", program.getValue());
        errors.append(migrateAlong(id, ROUTE));
        Files.createFile(folder.resolve("finish"));
      } while (migrationCount(id) == 0 && ++tries < 3);
      assertThat(migrationCount(id)).as("%s: %s", program.getKey(), errors).isPositive();
      jobs.put(program.getKey(), id);
    }
    for (Map.Entry<String, String> job : jobs.entrySet()) {
      String id = job.getValue();
      String baselineId = baselineJobs.get(job.getKey());
      mosey.run("mosq", "wait", id, baselineId).ok();
      String expected = mosey.run("mosq", "logs", baselineId).out();
      assertThat(expected).as(job.getKey()).isNotEmpty();
      assertThat(mosey.run("mosq", "logs", id).out()).as(job.getKey()).isEqualTo(expected);
    }
  }

  @Test
  void mosrunInputAndOutputFollowMigration() throws IOException {
    String numbers =
        IntStream.rangeClosed(1, 30_000).mapToObj(i -> i + "\n").collect(Collectors.joining());
    Path in = Files.writeString(mosey.folder().resolve("numbers"), numbers);
    Path out = mosey.folder().resolve("came");
    Path gate = mosey.folder().resolve("go");
    String program =
        "while read -r a; do echo $a; done; until [ -e $0 ]; do sleep 0.1; done; read b";
    // Keep stdin open until after the migrations, so that the last output is written on the new
    // host.
    String feed = "(cat " + in + "; until [ -e " + gate + " ]; do sleep 0.1; done)";
    mosey
        .run(
            "sh",
            "-c",
            "{ "
                + feed
                + " | mosrun --move transparent sh -c '"
                + program
                + "; exit 7' "
                + gate
                + "; echo $?; } >"
                + out
                + " 2>&1 &")
        .ok();
    String id =
        mosey.await(
            "the job to run",
            () -> mosey.json("mosps").path("items").path(0).path("id").asText(),
            jobId -> !jobId.isEmpty());
    mosey.await("the first line of output", () -> out.toFile().length(), length -> length > 0);
    migrateAlong(id, ROUTE);
    Files.createFile(gate);
    mosey.await("the job to finish", () -> read(out), text -> text.endsWith("\n7\n"));
    assertThat(read(out)).isEqualTo(numbers + "7\n");
    assertThat(migrationCount(id)).isGreaterThanOrEqualTo(2);
  }

  @Test
  void mosrunStopsAtCheckpointAndResumesFromFile() throws IOException {
    Path folder = newFolder();
    Files.writeString(folder.resolve("in"), "first\nsecond\n");
    Files.writeString(folder.resolve("state.1"), "the user's own");
    String script =
        """
        cd "$0"
        mosrun -A 1s -C state sh -c 'read a; echo $a; echo >>begun
          until [ -e go ]; do sleep 0.1; done; read b; echo $b; exit 7' <in >out &
        until mosrun -I state -o json 2>/dev/null | grep -q '"checkpoint":'; do sleep 0.2; done
        kill $!; wait $!; echo $?
        mosrun -I state.2 -o json | grep -o '"state":"frozen"'
        touch go; mosrun -R state.2; echo $?
        """;
    Installation.CommandResult result = mosey.run("sh", "-c", script, folder.toString()).ok();
    assertThat(result.out())
        .as(result.err())
        .isEqualTo("143\n\"state\":\"frozen\"\nfirst\nsecond\n7\n");
    assertThat(result.err())
        .contains("was checkpointed and stopped\nhint: run 'mosrun -R state.2' to resume");
    assertThat(folder.resolve("begun")).hasSize(1);
    assertThat(folder.resolve("state.1")).hasContent("the user's own");
  }

  @Test
  void checkpointedMosrunJobIsCancelledWhenReaderExits() {
    String line = "mosrun -A 10 -J unread sh -c 'while echo more; do sleep 0.1; done' | head -n 1";
    assertThat(mosey.run("sh", "-c", line).ok().line()).isEqualTo("more");
    mosey.await("the job to finish", () -> mosey.state("unread"), "cancelled"::equals);
  }

  private static String read(Path file) {
    try {
      return Files.readString(file);
    } catch (IOException e) {
      throw new java.io.UncheckedIOException(e);
    }
  }

  @Test
  void workingDirectoryMigratesWithPartialOutput() throws IOException {
    Path input = Files.writeString(mosey.folder().resolve("given"), "5\n4\n3\n2\n1\n");
    String program =
        "pwd; while read -r a; do echo $a; sleep 0.5; done <given >made; sort made; mktemp -up"
            + " $MOSEY_TMPDIR";
    String id = submit("--in", input.toString(), "--out", "made", "--", "sh", "-c", program);
    migrateAlong(id, List.of("beta", "gamma"));
    mosey.run("mosq", "wait", id).ok();
    assertThat(mosey.run("mosq", "logs", id).out())
        .matches("(/tmp/mosey-task-\\w+)/private/job/work\n1\n2\n3\n4\n5\n\\1/tmp/.*\n");
    assertThat(mosey.folder().resolve("made")).hasContent("5\n4\n3\n2\n1\n");
  }

  @Test
  void resumesFromLastCheckpointAfterHostLoss() throws IOException {
    Path file = mosey.folder().resolve("written");
    Path gate = mosey.folder().resolve("go-lost");
    String program =
        ("i=0; while [ $i -lt 60 ]; do i=$((i+1)); echo $i; echo $i >&3; sleep 0.1;"
                + " [ $i != 59 ] || until [ -e %s ]; do sleep 0.1; done; done 3>%s")
            .formatted(gate, file);
    String id =
        submit(
            "-A", "1", "--lease", "8s", "--lock", "--on", "beta,gamma", "--", "sh", "-c", program);
    mosey.await(
        "a checkpoint",
        () -> mosey.json("mosq", "show", id).path("checkpoint"),
        checkpoint -> !checkpoint.isMissingNode());
    String host = host(id);
    String counterId = submitMappedFileCounter(host);
    mosey.powerOff(host);
    Files.createFile(gate);
    try {
      mosey.run("mosq", "wait", id, counterId).ok();
    } finally {
      mosey.powerOn(host);
    }
    JsonNode job = mosey.json("mosq", "show", id);
    assertThat(job.path("restarts").asInt()).isPositive();
    assertThat(job.path("host").asText()).isNotEqualTo(host);
    assertThat(mosey.run("mosq", "logs", id).out()).isEqualTo(Installation.counterOutput(60));
    assertThat(file).hasContent(Installation.counterOutput(60));
    assertThat(job.path("attempts").path(0).has("resumed_from")).isTrue();
    assertThat(mosey.run("mosq", "show", id).out())
        .containsPattern("note +resumed from its checkpoint of 20");
    assertThat(mosey.run("mosq", "logs", counterId).line()).isEqualTo("2");
    assertThat(mosey.run("mosq", "wait", counterId).err())
        .contains("restarted from the beginning", "/count was changed after the checkpoint");
  }

  /**
   * Submits a job that increments a counter in a mapped file. Returns the job's id once the job has
   * incremented the counter both before and after its only checkpoint.
   */
  private static String submitMappedFileCounter(String host) throws IOException {
    Path folder = newFolder();
    String program =
        """
        import mmap, os, time
        with open("count", "w+b") as file:
            file.truncate(1)
            count = mmap.mmap(file.fileno(), 1)
        for gate in ("step", "../go-lost"):
            count[0] += 1
            open("at-%d" % count[0], "w").close()
            while not os.path.exists(gate): time.sleep(0.05)
        print(count[0])
        """;
    String id =
        submit(
            "-A",
            "1h",
            "--lease",
            "8s",
            "--lock",
            "--on",
            "beta,gamma",
            "--cwd",
            folder.toString(),
            "--",
            "python3",
            "-c",
            program);
    mosey.await(
        "the counter's first step", () -> Files.exists(folder.resolve("at-1")), exists -> exists);
    if (!host(id).equals(host)) {
      mosey.run("migrate", id, host).ok();
    }
    mosey.run("migrate", id, "checkpoint").ok();
    Files.createFile(folder.resolve("step"));
    mosey.await(
        "the counter's second step", () -> Files.exists(folder.resolve("at-2")), exists -> exists);
    return id;
  }

  /** Submits a live job, waits until it prints "ready", and returns its id. */
  private static String submitReady(Path folder, String script, String... options) {
    List<String> arguments = new ArrayList<>(List.of(options));
    String prelude = "after() { until [ -e $1 ]; do sleep 0.05; done; }; ";
    arguments.addAll(
        List.of("--lock", "--cwd", folder.toString(), "--", "sh", "-c", prelude + script));
    String id = submit(arguments.toArray(String[]::new));
    awaitOutput(id, "ready\n");
    return id;
  }

  private static void awaitOutput(String id, String text) {
    mosey.await(text, () -> mosey.run("mosq", "logs", id).out(), output -> output.contains(text));
  }

  private static String finish(String id, Path folder) throws IOException {
    Files.createFile(folder.resolve("go"));
    mosey.run("mosq", "wait", id).ok();
    return mosey.run("mosq", "logs", id).out();
  }

  @Test
  void lockedDatabaseMigratesOnlyAfterCommitAndReportsRefusals() throws IOException {
    Path folder = newFolder();
    String id =
        submitReady(
            folder,
            """
            exec python3 -uc '
            import os, sqlite3, time
            c = sqlite3.connect("t.db", isolation_level=None)
            c.execute("create table t(a)")
            c.execute("begin exclusive")
            for word, gate in (("ready", "commit"), ("committed", "go")):
              c.execute("insert into t values(21)")
              print(word)
              while not os.path.exists(gate): time.sleep(0.05)
              c.commit()
            print(c.execute("select sum(a) from t").fetchone()[0])'
            """);
    String host = host(id);
    String reason = "holds a lock on " + folder + "/t.db";

    for (String request : List.of("out", "checkpoint", "freeze")) {
      Installation.CommandResult result = mosey.run("migrate", id, request);
      assertThat(result.status()).as(request).isOne();
      assertThat(result.err()).as(request).contains(reason);
    }
    assertThat(mosey.run("mosq", "show", id).out())
        .contains("checkpoints failed, the last at", reason);
    assertThat(mosey.run("mosq", "why", id).out()).contains(reason);
    assertThat(mosey.runOn(host, "cat .local/state/mosey/*.log").out())
        .contains("event=checkpoint-failed id=" + id);

    Files.createFile(folder.resolve("commit"));
    awaitOutput(id, "committed\n");
    mosey.run("migrate", id, "out").ok();
    assertThat(finish(id, folder)).isEqualTo("ready\ncommitted\n42\n");
  }

  /** The daemon rejects the non-UTF-8 file name only after the job has been dumped and killed. */
  @Test
  void refusedImageDoesNotBlockLaterMigrations() throws IOException {
    Path folder = newFolder();
    String id =
        submitReady(
            folder,
            "f=$MOSEY_TMPDIR/$(printf '\\377'); echo a >$f; echo ready; after step; cat $f; rm $f;"
                + " echo gone; after go");

    assertThat(mosey.run("migrate", id, "out").err()).contains("is not valid UTF-8");
    Files.createFile(folder.resolve("step"));
    awaitOutput(id, "gone\n");
    mosey.run("migrate", id, "out").ok();

    assertThat(finish(id, folder)).isEqualTo("ready\na\ngone\n");
  }

  @Test
  void jobResumesOnSourceWhenTargetLacksFiles() throws IOException {
    Path folder = newFolder();
    String id =
        submitReady(
            folder,
            "f=$(mktemp /tmp/part.XXXXXX); { echo 1; head -c 70M /dev/zero; } >$f; echo ready;"
                + " after go; head -1 $f; rm $f");
    String host = host(id);

    Installation.CommandResult result = mosey.run("migrate", id, "out");

    assertThat(result.status()).isOne();
    assertThat(result.err()).contains("the job may need /tmp/part.");
    assertThat(mosey.json("mosq", "why", id).path("summary").asText())
        .contains("the job may need /tmp/part.");
    assertThat(finish(id, folder)).isEqualTo("ready\n1\n");
    assertThat(host(id)).isEqualTo(host);
    assertThat(migrationCount(id)).isZero();
    assertThat(mosey.json("mosq", "show", id).path("attempts")).isEmpty();
  }

  @Test
  void refusesToCheckpointGpuJob() throws IOException {
    Path folder = newFolder();
    String id = submitReady(folder, "echo ready; after go", "--need", "gpu=1");

    assertThat(mosey.run("migrate", id, "out").err()).contains("assigned a device (gpu)");
    assertThat(mosey.run("migrate", id, "freeze").err()).contains("assigned a device (gpu)");
    assertThat(finish(id, folder)).isEqualTo("ready\n");
  }

  @Test
  void preservesFileTimesAndUserEnvironmentVariables() throws IOException {
    String script =
        """
        cd %s; touch -d 2020-01-02 old
        UV_USE_IO_URING=1 mosq submit --follow --move live --in old --out old -- \\
          sh -c 'date -r old +%%F; touch -d 2021-03-04 old
            echo $UV_USE_IO_URING ${OMPI_MCA_btl:+1}'
        date -r old +%%F
        """
            .formatted(newFolder());

    assertThat(mosey.runOn("beta", script).ok().out()).isEqualTo("2020-01-02\n1 1\n2021-03-04\n");
  }

  @Test
  void hintForNonMigratableJobSuggestsLiveMigration() throws IOException {
    String id = submitIn(newFolder(), "never", "sleep 600");

    String error = mosey.run("migrate", id, "out").err();
    mosey.run("mosq", "cancel", id).ok();

    assertThat(error).contains("hint: submit it with --move transparent");
  }

  /**
   * Output that overtook the checkpoint notification would count as part of the checkpoint, and be
   * duplicated after a host loss.
   */
  @Test
  void writesNoOutputUntilCheckpointIsReported() throws IOException {
    String programs = SeparateMachines.DISTRIBUTION.resolve("lib/node/native").toString();
    assertThat(mosey.run("python3", copyResource("late-reader.py").toString(), programs).ok().out())
        .isEqualTo("up\nwritten meanwhile: 0\nkept\n");
  }

  @Test
  void resumesOnHostWithDifferentSystemLibraries() throws IOException {
    Path script = copyResource("other-builds.sh");
    String programs = SeparateMachines.DISTRIBUTION.resolve("lib/node/native").toString();
    assertThat(mosey.run("bash", script.toString(), programs).ok().out())
        .isEqualTo("begun\n0\n1\n2\nTrue True\n2302955073 and others\n");
  }

  /** A parent cannot be stopped until its vfork child has called exec. */
  @Test
  void migratesWhileSpawningChild() throws IOException {
    assertSucceedsAfterMigration("slow-child.c");
  }

  @Test
  void preservesMemoryBelowStack() throws IOException {
    assertSucceedsAfterMigration("small-stack.c");
  }

  /**
   * Compiles and runs a C program, migrates it once it has created the file "ready", and then
   * creates the file "go".
   */
  private static void assertSucceedsAfterMigration(String source) throws IOException {
    Path folder = newFolder();
    // Bind symbols at startup, because lazy binding would overflow a small stack.
    String program =
        "gcc -Wl,-z,now -o program %s && exec ./program".formatted(copyResource(source));
    String id = submitIn(folder, "live", program);
    mosey.await(
        "the program to be ready", () -> Files.exists(folder.resolve("ready")), exists -> exists);
    Installation.CommandResult migration = mosey.run("migrate", id, "out");
    Files.createFile(folder.resolve("go"));
    migration.ok();
    mosey.run("mosq", "wait", id).ok();
  }

  @Test
  void jobMadeLiveByEnvironmentSurvivesExpelDrainAndFreeze() throws IOException {
    Path gate = mosey.folder().resolve("go-home");
    String program =
        "i=0; until [ -e $0 ] && [ $i -ge 30 ]; do i=$((i+1)); echo $i; sleep 0.05; done";
    String job = "mosq submit --on beta,gamma -- sh -c '" + program + "' " + gate;
    String id = awaitRunning(mosey.run("sh", "-c", "MOSEY_MOVE=live " + job).ok().line());
    List<String> hosts = new ArrayList<>(List.of(host(id)));
    for (String subcommand : List.of("expel", "drain")) {
      mosey.run("mosctl", subcommand, hosts.getLast()).ok();
      mosey.await("the job to run on another host", () -> mosey.state(id), "running"::equals);
      hosts.add(host(id));
      assertThat(hosts.getLast()).as(subcommand).isNotEqualTo(hosts.get(hosts.size() - 2));
      mosey.run("mosctl", "undrain", hosts.get(hosts.size() - 2)).ok();
    }
    mosey.run("migrate", id, "freeze").ok();
    assertThat(mosey.state(id)).isEqualTo("frozen");
    mosey.run("migrate", id, "continue").ok();
    Files.createFile(gate);
    mosey.run("mosq", "wait", id).ok();
    String output = mosey.run("mosq", "logs", id).out();
    assertThat(output).isEqualTo(Installation.counterOutput((int) output.lines().count()));
    assertThat(mosey.json("mosq", "show", id).path("restarts").asInt()).isZero();
  }

  private static String host(String id) {
    return mosey.json("mosq", "show", id).path("host").asText();
  }

  @Test
  void jobResumesOnSourceWhenRestoreFails() throws IOException {
    Path gate = mosey.folder().resolve("go-back");
    String program =
        "for i in $(seq 40); do echo $i; sleep 0.1;"
            + " [ $i != 39 ] || until [ -e $0 ]; do sleep 0.1; done; done";
    String id = submit("--on", "alpha,beta", "--lock", "--", "sh", "-c", program, gate.toString());
    String host = host(id);
    String target = host.equals("alpha") ? "beta" : "alpha";
    Path failingNodeFile = Files.writeString(mosey.folder().resolve("fails-at"), target + "\n");
    Installation.CommandResult result = mosey.run("migrate", id, target);
    Files.delete(failingNodeFile);
    Files.createFile(gate);
    assertThat(result.status()).as(result.toString()).isOne();
    assertThat(result.err())
        .contains(target + " cannot restore the task: CRIU failed to restore the job");
    mosey.run("mosq", "wait", id).ok();
    assertThat(host(id)).isEqualTo(host);
    assertThat(mosey.run("mosq", "logs", id).out()).isEqualTo(Installation.counterOutput(40));
  }

  @Test
  void nonMigratableJobReportsReasonAndKeepsRunning() throws IOException {
    Path gate = mosey.folder().resolve("go-on");
    String program =
        """
        exec python3 -c '
        import os, sys, time
        terminal = os.openpty()
        print("writing", flush=True)
        while not os.path.exists(sys.argv[1]): time.sleep(0.1)
        print("done")' %s
        """
            .formatted(gate);
    String id = submit("--on", "alpha,beta", "--lock", "--", "sh", "-c", program);
    mosey.await(
        "the job to open a terminal",
        () -> mosey.run("mosq", "logs", id).out(),
        "writing\n"::equals);
    String host = host(id);
    Installation.CommandResult result =
        mosey.run("migrate", id, host.equals("alpha") ? "beta" : "alpha");
    assertThat(result.status()).isNotZero();
    assertThat(result.err()).contains("the job uses a terminal");
    Files.createFile(gate);
    mosey.run("mosq", "wait", id).ok();
    assertThat(mosey.run("mosq", "logs", id).out()).isEqualTo("writing\ndone\n");
  }
}
