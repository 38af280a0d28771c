package dev.mosey.node.load;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.node.testcluster.Await;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.BasicFileAttributeView;
import java.nio.file.attribute.FileTime;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.time.Instant;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests idle detection with regular files in place of devices. */
class UserActivityProbeTest {
  private static final long NOW = 1_800_000_000_000L;
  private static final long MINUTE = 60_000;

  @TempDir Path root;
  private final AtomicLong clock = new AtomicLong(NOW);
  private UserActivityProbe keyboard;

  @BeforeEach
  void make() {
    keyboard = keyboard("/none/loginctl");
  }

  private UserActivityProbe keyboard(String manager) {
    return new UserActivityProbe(
        root.resolve("dev"), root, manager, () -> Instant.ofEpochMilli(clock.get()));
  }

  private void read(String device, long minutesAgo) throws IOException {
    Path file = root.resolve("dev").resolve(device);
    Files.createDirectories(file.getParent());
    if (!Files.exists(file)) {
      Files.createFile(file);
    }
    FileTime then = FileTime.fromMillis(NOW - minutesAgo * MINUTE);
    Files.getFileAttributeView(file, BasicFileAttributeView.class)
        .setTimes(FileTime.fromMillis(NOW), then, null);
  }

  private void write(String file, String text) throws IOException {
    Files.createDirectories(root.resolve(file).getParent());
    Files.writeString(root.resolve(file), text);
  }

  @Test
  void aMachineWithoutAnybodyRestsForEver() {
    assertThat(keyboard.idleMillis()).isEqualTo(Long.MAX_VALUE);
  }

  @Test
  void theLastTouchOfAnyTerminalCountsAndWhatProgramsWriteDoesNot() throws IOException {
    read("tty1", 30);
    read("pts/0", 20);
    read("pts/12", 9);
    read("pts/ptmx", 0);
    read("ttyS0", 0);
    read("null", 0);
    assertThat(keyboard.idleMillis()).isEqualTo(9 * MINUTE);
    read("input/event3", 2);
    assertThat(keyboard.idleMillis()).isEqualTo(2 * MINUTE);
    clock.addAndGet(MINUTE);
    assertThat(keyboard.idleMillis()).isEqualTo(3 * MINUTE);
  }

  @Test
  void terminalsOfProgramsThatMoseyRunsAreNobodysHere() throws IOException {
    read("pts/300", 1);
    read("pts/3", 5);
    // pts/300 is encoded as major 137, minor 44, because 300 = 256 + 44.
    write("proc/77/stat", "77 (mosd-warden) S 70 77 77 " + (137 << 8 | 44) + " -1 4194560 0");
    write("proc/78/stat", "78 (bash) S 70 78 78 " + (136 << 8 | 3) + " -1 4194560 0");
    write("proc/79/stat", "79 (mosd-warden) S 70 79 79 0 -1 4194560 0");
    assertThat(keyboard.idleMillis()).isEqualTo(5 * MINUTE);
  }

  @Test
  void desktopsSayThemselvesWhetherTheyAreUsed() throws IOException {
    write("run/systemd/sessions/2", "ACTIVE=1\nTYPE=wayland\nCLASS=user\n");
    write("run/systemd/sessions/5", "ACTIVE=1\nTYPE=tty\n");
    Path manager = root.resolve("loginctl");
    for (String used : new String[] {"yes", "no"}) {
      String says = "IdleHint=%s\nIdleSinceHint=%d\n".formatted(used, (NOW - 40 * MINUTE) * 1_000);
      Files.writeString(
          manager, "#!/bin/sh\n[ \"$*\" = \"$(cat $0.asked)\" ] && printf '" + says + "'\n");
      write("loginctl.asked", "show-session --property=IdleHint --property=IdleSinceHint 2");
      Files.setPosixFilePermissions(manager, PosixFilePermissions.fromString("rwx------"));
      long idle = used.equals("no") ? 0 : 40 * MINUTE;
      // Retry, because the one-second timeout for loginctl may expire on a busy machine.
      Await.until(
          Duration.ofSeconds(30),
          "the idle time from loginctl",
          () -> keyboard(manager.toString()).idleMillis() == idle);
    }
  }

  @Test
  void aSessionManagerThatHangsIsNotWaitedFor() throws IOException {
    read("pts/1", 7);
    write("run/systemd/sessions/2", "ACTIVE=1\nTYPE=x11\n");
    Path manager = Files.writeString(root.resolve("loginctl"), "#!/bin/sh\nexec sleep 100\n");
    Files.setPosixFilePermissions(manager, PosixFilePermissions.fromString("rwx------"));
    long began = System.nanoTime();
    assertThat(keyboard(manager.toString()).idleMillis()).isEqualTo(7 * MINUTE);
    assertThat(System.nanoTime() - began).isLessThan(20_000_000_000L);
  }
}
