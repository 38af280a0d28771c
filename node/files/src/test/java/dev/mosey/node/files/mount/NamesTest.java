package dev.mosey.node.files.mount;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.mosey.linux.Errno;
import dev.mosey.linux.Flags;
import dev.mosey.node.files.wire.LockKind;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Names have close-to-open consistency, although no notice arrives by itself. */
class NamesTest {

  private HomeFiles home;
  private SimulatedHost host;

  @BeforeEach
  void mount(@TempDir Path directory) throws IOException {
    home = new HomeFiles(directory.toRealPath());
    host = new SimulatedHost(home.directory());
  }

  @AfterEach
  void unmount() {
    host.close();
  }

  @Test
  void journalOfAnotherProgramsLockedFileIsFound() throws IOException {
    home.write("data", 0);
    host.open("data", Flags.O_RDWR).lock(LockKind.RANGE, Flags.F_RDLCK, 0, 0);
    home.write("data-journal", 0);
    assertThat(host.exists("data-journal")).isTrue();
  }

  @Test
  void replacedFileIsOpenedByItsName() throws IOException {
    for (long round = 0; round < 3; round++) {
      home.write("new", round);
      Files.move(home.path("new"), home.path("data"), StandardCopyOption.ATOMIC_MOVE);
      assertThat(host.read("data")).isEqualTo(round);
    }
  }

  @Test
  void repeatedReadlinkGetsNoSecondEstale() throws IOException {
    addLink("other");
    long link = addLink("link");
    remove("link");
    assertThatThrownBy(() -> host.call(FuseRequest.READLINK, link, out -> {}))
        .isInstanceOf(Errno.class);
    // The retry misses the name. Any link is removed before the kernel's second lookup finds it.
    assertThat(host.lookUp(host.export, "link")).isZero();
    remove("other");
    long successor = addLink("link");
    remove("link");
    assertThat(host.call(FuseRequest.READLINK, successor, out -> {}).remaining())
        .isEqualTo("target".length());
  }

  @Test
  void unlinkOfAnOutdatedNameIsRepeated() throws IOException {
    home.write("f", 1);
    host.read("f");
    CompletableFuture<Void> directoryLock = host.kernel.lockDirectory();
    home.write("new", 2);
    Files.move(home.path("new"), home.path("f"), StandardCopyOption.ATOMIC_MOVE);
    assertThat(host.exists("new")).isFalse(); // fetches the notice
    Runnable unlink =
        () -> host.call(FuseRequest.UNLINK, host.export, out -> out.put(new byte[] {'f', 0}));
    assertThatThrownBy(unlink::run)
        .isInstanceOfSatisfying(Errno.class, e -> assertThat(e.number()).isEqualTo(Errno.ESTALE));
    directoryLock.complete(null);
    host.lookUp(host.export, "f");
    unlink.run();
    assertThat(home.path("f")).doesNotExist();
  }

  private long addLink(String name) throws IOException {
    Files.createSymbolicLink(home.path(name), Path.of("target"));
    return host.lookUp(host.export, name);
  }

  private void remove(String name) throws IOException {
    Files.delete(home.path(name));
    host.idle();
  }

  @ParameterizedTest
  @CsvSource({
    "x, true",
    "./x, true",
    "/data/d/x, true",
    "x/y, false",
    "x/d/x, false",
    "link/x, false",
    "x/, false",
    "'', false"
  })
  void onlyTheLastComponentIsCreated(String path, boolean isCreated) {
    assertThat(CreationProbe.endsAt(path, "/data/d", "x")).isEqualTo(isCreated);
  }

  @ParameterizedTest
  @CsvSource({
    "6.1.0-9-amd64, false",
    "6.18.4, false",
    "6.19.3+deb14, true",
    "7.0.0-14-generic, true",
    "7.1, true",
    "7.10.1, false"
  })
  void kernelsThatSkipTheDirectoryLockAreKnown(String release, boolean skips) {
    assertThat(FuseKernelCache.skipsDirectoryLock(release)).isEqualTo(skips);
  }
}
