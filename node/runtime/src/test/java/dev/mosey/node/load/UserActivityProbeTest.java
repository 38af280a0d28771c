package dev.mosey.node.load;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.testkit.Await;
import dev.mosey.testkit.Programs;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.BasicFileAttributeView;
import java.nio.file.attribute.FileTime;
import java.time.Duration;
import java.time.Instant;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Tests idle detection with regular files in place of devices. */
class UserActivityProbeTest {
  private static final long NOW = 1_800_000_000_000L;
  private static final long MINUTE = 60_000;

  @TempDir Path root;
  private final AtomicLong clock = new AtomicLong(NOW);
  private UserActivityProbe probe;

  @BeforeEach
  void setUp() {
    probe = newProbe("/none/loginctl");
  }

  private UserActivityProbe newProbe(String loginctl) {
    return new UserActivityProbe(
        root.resolve("dev"), root, loginctl, () -> Instant.ofEpochMilli(clock.get()));
  }

  private void setAccessTime(String device, long minutesAgo) throws IOException {
    Path file = root.resolve("dev").resolve(device);
    Files.createDirectories(file.getParent());
    if (!Files.exists(file)) {
      Files.createFile(file);
    }
    FileTime accessTime = FileTime.fromMillis(NOW - minutesAgo * MINUTE);
    Files.getFileAttributeView(file, BasicFileAttributeView.class)
        .setTimes(FileTime.fromMillis(NOW), accessTime, null);
  }

  private void write(String file, String text) throws IOException {
    Files.createDirectories(root.resolve(file).getParent());
    Files.writeString(root.resolve(file), text);
  }

  @Test
  void idleTimeIsUnboundedWithoutUsers() {
    assertThat(probe.idleMillis()).isEqualTo(Long.MAX_VALUE);
  }

  @Test
  void usesLatestInputAndIgnoresTerminalOutput() throws IOException {
    setAccessTime("tty1", 30);
    setAccessTime("pts/0", 20);
    setAccessTime("pts/12", 9);
    setAccessTime("pts/ptmx", 0);
    setAccessTime("ttyS0", 0);
    setAccessTime("null", 0);
    assertThat(probe.idleMillis()).isEqualTo(9 * MINUTE);
    setAccessTime("input/event3", 2);
    assertThat(probe.idleMillis()).isEqualTo(2 * MINUTE);
    clock.addAndGet(MINUTE);
    assertThat(probe.idleMillis()).isEqualTo(3 * MINUTE);
  }

  @Test
  void ignoresTerminalsOfMoseyWorkloads() throws IOException {
    setAccessTime("pts/300", 1);
    setAccessTime("pts/3", 5);
    // The minor number 300 = 256 + 44 is split around the major number.
    write(
        "proc/77/stat",
        "77 (mosd-warden) S 70 77 77 " + (256 << 12 | 136 << 8 | 44) + " -1 4194560 0");
    write("proc/78/stat", "78 (bash) S 70 78 78 " + (136 << 8 | 3) + " -1 4194560 0");
    write("proc/79/stat", "79 (mosd-warden) S 70 79 79 0 -1 4194560 0");
    assertThat(probe.idleMillis()).isEqualTo(5 * MINUTE);
  }

  @Test
  @Timeout(20)
  void skipsLogindFifos() throws IOException, InterruptedException {
    setAccessTime("pts/0", 1);
    write("run/systemd/sessions/4", "ACTIVE=1\nTYPE=tty\nCLASS=user\n");
    assertThat(new ProcessBuilder("mkfifo", root + "/run/systemd/sessions/4.ref").start().waitFor())
        .isZero();
    assertThat(probe.idleMillis()).isEqualTo(MINUTE);
  }

  @Test
  void ignoresTerminalsThatTasksOpen() throws IOException {
    setAccessTime("pts/1", 1);
    setAccessTime("pts/2", 2);
    setAccessTime("pts/3", 3);
    write("proc/77/stat", "77 (mosd-warden) S 70 77 77 0 -1");
    write("proc/78/stat", "78 (a) b) S 77 78 78 0 -1");
    write("proc/79/stat", "79 (sh) S 78 79 79 " + (136 << 8 | 1) + " -1");
    // pts/2 is open, but is nobody's controlling terminal.
    write("proc/78/fdinfo/5", "pos:\t0\ntty-index:\t2\n");
    Files.createDirectories(root.resolve("proc/78/fd"));
    Files.createSymbolicLink(root.resolve("proc/78/fd/5"), Path.of("/dev/ptmx"));
    // A task's container has a pts/3 of its own.
    write("proc/80/stat", "80 (sh) S 78 80 80 " + (136 << 8 | 3) + " -1");
    write("proc/80/root/dev/pts/3", "");
    assertThat(probe.idleMillis()).isEqualTo(3 * MINUTE);
  }

  @Test
  void ignoresLoginScreensAndRemembersActivityWhenLoginctlFails() throws IOException {
    write("run/systemd/sessions/c1", "ACTIVE=1\nTYPE=x11\nCLASS=greeter\n");
    write("run/systemd/sessions/c2", "ACTIVE=1\nTYPE=wayland\nCLASS=lock-screen\n");
    Path loginctl =
        Programs.writeScript(root.resolve("loginctl"), "echo IdleHint=no IdleSinceHint=0");
    probe = newProbe(loginctl.toString());
    assertThat(probe.idleMillis()).isEqualTo(Long.MAX_VALUE);

    write("run/systemd/sessions/2", "ACTIVE=1\nTYPE=x11\nCLASS=user\n");
    Await.until(Duration.ofSeconds(30), "desktop activity", () -> probe.idleMillis() == 0);
    Files.delete(loginctl);
    clock.addAndGet(MINUTE);
    assertThat(probe.idleMillis()).isEqualTo(MINUTE);
  }

  @Test
  void usesIdleHintOfDesktopSessions() throws IOException {
    write("run/systemd/sessions/2", "ACTIVE=1\nTYPE=wayland\nCLASS=user\n");
    write("run/systemd/sessions/5", "ACTIVE=1\nTYPE=tty\n");
    Path loginctl = root.resolve("loginctl");
    for (String idleHint : new String[] {"yes", "no"}) {
      String output =
          "IdleHint=%s\nIdleSinceHint=%d\n".formatted(idleHint, (NOW - 40 * MINUTE) * 1_000);
      Programs.writeScript(loginctl, "[ \"$*\" = \"$(cat $0.asked)\" ] && printf '" + output + "'");
      write("loginctl.asked", "show-session --property=IdleHint --property=IdleSinceHint 2");
      long expectedIdleMillis = idleHint.equals("no") ? 0 : 40 * MINUTE;
      // Retry, because the one-second timeout for loginctl may expire on a busy machine.
      Await.until(
          Duration.ofSeconds(30),
          "the idle time from loginctl",
          () -> newProbe(loginctl.toString()).idleMillis() == expectedIdleMillis);
    }
  }

  @Test
  void timesOutWhenLoginctlHangs() throws IOException {
    setAccessTime("pts/1", 7);
    write("run/systemd/sessions/2", "ACTIVE=1\nTYPE=x11\n");
    Path loginctl = Programs.writeScript(root.resolve("loginctl"), "exec sleep 100");
    long startNanos = System.nanoTime();
    assertThat(newProbe(loginctl.toString()).idleMillis()).isEqualTo(7 * MINUTE);
    assertThat(System.nanoTime() - startNanos).isLessThan(20_000_000_000L);
  }
}
