package dev.mosey.deploy;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Supplier;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/**
 * Tests owner activity on a desktop machine: beta accepts guests only while this test's terminal is
 * idle.
 */
class OwnerActivityIT {
  private static final Duration SUSPEND_DELAY_MAX = Duration.ofSeconds(2);

  private Installation mosey;
  private Process terminal;
  private Path device;

  @BeforeEach
  void start() throws IOException {
    mosey = new Installation();
    terminal =
        new ProcessBuilder("script", "-qfc", "tty; exec cat >/dev/null", "/dev/null").start();
    BufferedReader terminalOutput =
        new BufferedReader(
            new InputStreamReader(terminal.getInputStream(), StandardCharsets.UTF_8));
    Path realDevice = Path.of(terminalOutput.readLine().strip());
    device = mosey.folder().resolve("devices/pts").resolve(realDevice.getFileName());
    Files.createDirectories(device.getParent());
    Files.createSymbolicLink(device, realDevice);
    mosey.run("mosixd", "start", "--name", "alpha", "--slots", "2").ok();
    Path settings = mosey.folder().resolve("owner.conf");
    Files.writeString(
        settings,
        "mosd.guests { when-idle = 10s, leave-after = 2s, devices = \"%s\" }\n"
            .formatted(device.getParent().getParent()));
    mosey
        .run("mosixd", "start", "--name", "beta", "--slots", "2", "--", "--config", "" + settings)
        .ok();
  }

  @AfterEach
  void stop() {
    terminal.destroyForcibly();
    mosey.close();
  }

  private FileTime lastAccessTime() throws IOException {
    return (FileTime) Files.getAttribute(device, "lastAccessTime");
  }

  /**
   * Types until the terminal's access time changes. The kernel updates that time once every eight
   * seconds.
   */
  private void type() throws IOException {
    FileTime previousTime = lastAccessTime();
    mosey.await(
        "the terminal to be read", this::typeLine, accessTime -> !accessTime.equals(previousTime));
  }

  private FileTime typeLine() {
    try {
      OutputStream keys = terminal.getOutputStream();
      keys.write("a line\n".getBytes(StandardCharsets.UTF_8));
      keys.flush();
      return lastAccessTime();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private void setLastKeyTime(String time) {
    mosey.run("touch", "-a", "-d", time, device.toString()).ok();
  }

  /** Types at the terminal and returns how long the process kept running afterwards. */
  private Duration measureSuspendDelay(long pid) throws IOException {
    type();
    long typedAtNanos = System.nanoTime();
    mosey.await("the guest to be suspended", () -> processState(pid), state -> state == 'T');
    return Duration.ofNanos(System.nanoTime() - typedAtNanos);
  }

  private String submit(String home, String... command) {
    List<String> arguments = new ArrayList<>(List.of("mosq", "--node", mosey.url(home), "submit"));
    arguments.addAll(List.of("-o", "quiet", "--on", "beta", "--"));
    arguments.addAll(List.of(command));
    return mosey.run(arguments.toArray(String[]::new)).ok().line();
  }

  private static char processState(long pid) {
    try {
      String stat = Files.readString(Path.of("/proc/" + pid + "/stat"));
      return stat.charAt(stat.lastIndexOf(')') + 2);
    } catch (IOException e) {
      return 'X';
    }
  }

  @Test
  void signalsToMosrunRespectTheSuspensionButOneSigtermEndsIt() throws IOException {
    Path pidFile = mosey.folder().resolve("pid");
    mosey
        .run(
            "sh",
            "-c",
            """
            (mosrun --node "$0" --no-stdin -r beta perl -e 'open F, ">pid"; print F $$; close F;
               $SIG{USR1} = sub { open F, ">ran"; close F }; sleep 1 while 1' &
             echo $! >client; wait $!; echo $? >status) >/dev/null 2>&1 &
            """,
            mosey.url("alpha"))
        .ok();
    mosey.await("the program's PID", () -> pidFile.toFile().length(), size -> size > 0);
    long pid = Long.parseLong(Files.readString(pidFile).strip());
    setLastKeyTime("1 hour");
    mosey.await("the program to be suspended", () -> processState(pid), state -> state == 'T');

    // Signals arrive in order, so the SIGCONT has been handled once the SIGUSR1 is pending.
    mosey.run("sh", "-c", "kill -CONT $(cat client); sleep 1; kill -USR1 $(cat client)").ok();
    mosey.await(
        "SIGUSR1 to arrive",
        () -> mosey.run("sh", "-c", "ls; grep Pnd /proc/" + pid + "/status").out(),
        text -> text.contains("ran\n") || text.contains("200\n"));
    assertThat(mosey.folder().resolve("ran")).doesNotExist();

    mosey.run("sh", "-c", "kill $(cat client)").ok();
    mosey.await("mosrun to exit", () -> mosey.run("cat", "status").out(), "143\n"::equals);
  }

  @Test
  void suspendsGuestWithinTwoSecondsOfOwnerActivityAndResumesLater() throws IOException {
    Path folder = mosey.folder();
    // Use a single process, because a shell could be stopped in the middle of a fork.
    String counterScript =
        "$| = 1; open F, '>pid'; print F $$; close F;"
            + " until (-e 'go') { print ++$i, qq(\\n); select undef, undef, undef, 0.02 }"
            + " open F, '>last'; print F $i; close F";
    String guest = submit("alpha", "perl", "-e", counterScript);
    mosey.await("the guest to run", () -> mosey.state(guest), "running"::equals);
    mosey.await("the guest's PID", () -> folder.resolve("pid").toFile().length(), size -> size > 0);
    long pid = Long.parseLong(Files.readString(folder.resolve("pid")).strip());

    Duration delay = measureSuspendDelay(pid);
    // Retry, because a busy machine may stall for a second once or twice, but not every time.
    for (int tries = 1; delay.compareTo(SUSPEND_DELAY_MAX) >= 0 && tries < 3; tries++) {
      setLastKeyTime("1 minute ago");
      mosey.await("the guest to resume", () -> processState(pid), state -> state != 'T');
      delay = measureSuspendDelay(pid);
    }
    assertThat(delay).isLessThan(SUSPEND_DELAY_MAX);
    setLastKeyTime("1 hour"); // a future time keeps the owner active

    mosey.await(
        "alpha to report the owner's activity",
        () -> mosey.json("mosctl", "--node", mosey.url("alpha"), "status", "beta").toString(),
        status -> status.contains("the owner is at the keyboard"));
    mosey.await("the guest to be reported as frozen", () -> mosey.state(guest), "frozen"::equals);
    assertThat(mosey.json("mosq", "show", guest).path("cause").asText()).isEqualTo("owner_active");
    String pendingId = submit("alpha", "true");
    mosey.await(
        "the pending job's reason",
        () -> mosey.run("mosq", "why", pendingId).ok().out(),
        explanation -> explanation.contains("not accepting guests: the owner is at the keyboard"));
    mosey.run("mosq", "wait", submit("beta", "true")).ok();

    setLastKeyTime("9 seconds ago");
    mosey.await("the guest to resume", () -> mosey.state(guest), "running"::equals);
    assertThat(processState(pid)).isNotEqualTo('T');
    mosey.run("mosq", "wait", pendingId).ok();
    Files.createFile(folder.resolve("go"));
    mosey.run("mosq", "wait", guest).ok();
    int lastCount = Integer.parseInt(Files.readString(folder.resolve("last")).strip());
    assertThat(mosey.run("mosq", "logs", guest).ok().out())
        .isEqualTo(Installation.counterOutput(lastCount));
  }

  @Test
  void largeGuestMigratesDirectlyWhileItIsSuspended() throws IOException {
    setLastKeyTime("1 minute ago");
    String script = "$x = 'x'; $x x= 99e6; sleep 1 until -e 'go'; print $x =~ tr/x//";
    mosey.environment().put("MOSEY_NODE", mosey.url("alpha"));
    mosey.run("mosctl", "drain", "alpha").ok();
    String id =
        mosey
            .run("mosq", "submit", "--move=live", "-A", "1h", "--lock", "--", "perl", "-e", script)
            .ok()
            .line();
    Supplier<JsonNode> job = () -> mosey.json("mosq", "show", id);
    mosey.await("the guest to grow", job, json -> json.path("rss_bytes").asLong() > 99e6);
    mosey.run("mosctl", "undrain", "alpha").ok();
    setLastKeyTime("1 hour");
    mosey.await("the guest to leave", job, json -> json.path("moves").size() == 1);
    mosey.await("the guest to run", () -> mosey.state(id), "running"::equals);
    assertThat(job.get().has("checkpoint")).isFalse();
    Files.createFile(mosey.folder().resolve("go"));
    mosey.run("mosq", "wait", id).ok();
    assertThat(mosey.run("mosq", "logs", id).ok().out()).isEqualTo("99000000");
    assertThat(job.get().path("restarts").asInt()).isZero();
  }
}
