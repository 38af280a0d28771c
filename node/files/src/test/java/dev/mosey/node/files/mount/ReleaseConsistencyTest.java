package dev.mosey.node.files.mount;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.mosey.linux.Errno;
import dev.mosey.linux.Flags;
import dev.mosey.node.files.mount.SimulatedHost.OpenFile;
import dev.mosey.node.files.wire.LockKind;
import dev.mosey.policy.files.SharedMemoryFiles;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Future;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Every kind of lock hands every kind of write to the next holder, whatever the files are called.
 */
class ReleaseConsistencyTest {

  enum Kind {
    FLOCK(LockKind.WHOLE_FILE, 0, Long.MAX_VALUE),
    ALL_BYTES(LockKind.RANGE, 0, Long.MAX_VALUE),
    FIRST_BYTE(LockKind.RANGE, 0, 0),
    SQLITE_INDEX_BYTE(LockKind.RANGE, 128, 128);

    private final LockKind kind;
    private final long first;
    private final long last;

    Kind(LockKind kind, long first, long last) {
      this.kind = kind;
      this.first = first;
      this.last = last;
    }

    void set(OpenFile file, int type) {
      file.lock(kind, type, first, last);
    }
  }

  enum Release {
    UNLOCK,
    DOWNGRADE,
    CLOSE
  }

  enum Side {
    HOST,
    HOME_TO_READER,
    HOME_TO_WRITER
  }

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

  static List<Arguments> cases() {
    List<Arguments> cases = new ArrayList<>();
    for (Kind kind : Kind.values()) {
      for (Release release : Release.values()) {
        for (Side side : Side.values()) {
          cases.add(Arguments.of(kind, release, side, false));
          cases.add(Arguments.of(kind, release, side, true));
        }
      }
    }
    return cases;
  }

  @ParameterizedTest
  @MethodSource("cases")
  void nextHolderSeesTheWrite(Kind kind, Release release, Side side, boolean isMapped)
      throws IOException {
    for (String names :
        List.of(
            "a a",
            "b lock",
            "c c-shm",
            "d-shm d-shm",
            "e e-lock",
            "f-lock f-lock",
            "g.so.1 lock",
            "h.so lock")) {
      String name = names.substring(0, names.indexOf(' '));
      String lockName = names.substring(name.length() + 1);
      home.write(name, 0);
      home.write(lockName, 0);
      ByteBuffer mapping = isMapped && side != Side.HOST ? home.map(name) : null;
      OpenFile data = host.open(name, side == Side.HOME_TO_READER ? Flags.O_RDONLY : Flags.O_RDWR);
      OpenFile lock = host.open(lockName, Flags.O_RDWR);
      for (long round = 1; round <= 3; round++) {
        if (mapping != null) {
          mapping.putLong(0, round);
        } else if (side != Side.HOST) {
          home.write(name, round);
        }
        kind.set(lock, Flags.F_WRLCK);
        if (side != Side.HOST) {
          assertThat(data.read()).as(names).isEqualTo(round);
        } else if (isMapped) {
          data.store(round);
        } else {
          data.write(round);
        }
        Future<Long> seenByNextHolder = host.atNextLockChange(() -> home.read(name));
        switch (release) {
          case UNLOCK -> kind.set(lock, Flags.F_UNLCK);
          case DOWNGRADE -> kind.set(lock, Flags.F_RDLCK);
          case CLOSE -> lock.close();
        }
        assertThat(seenByNextHolder.resultNow()).as(names).isEqualTo(round);
        lock = release == Release.CLOSE ? host.open(lockName, Flags.O_RDWR) : lock;
      }
      lock.close();
    }
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void nameServesAsLockBetweenHosts(boolean releasesByRename) throws IOException {
    home.write("counter", 0);
    try (SimulatedHost other = new SimulatedHost(home.directory())) {
      List<SimulatedHost> hosts = List.of(host, other);
      List<OpenFile> files =
          hosts.stream().map(each -> each.open("counter", Flags.O_RDWR)).toList();
      for (int round = 0; round < 6; round++) {
        hosts.get(round % 2).makeDirectory("lock");
        files.get(round % 2).store(files.get(round % 2).read() + 1);
        if (releasesByRename) {
          hosts.get(round % 2).rename("lock", "done" + round);
        } else {
          hosts.get(round % 2).removeDirectory("lock");
        }
      }
    }
    assertThat(home.read("counter")).isEqualTo(6);
  }

  @ParameterizedTest
  @ValueSource(strings = {"job-lock", "job-shm"})
  void databaseNameDoesNotChangeOrdinaryLocks(String name) throws IOException {
    home.write(name, 0);
    try (SimulatedHost other = new SimulatedHost(home.directory())) {
      OpenFile file = host.open(name, Flags.O_RDWR);
      Kind.FIRST_BYTE.set(other.open(name, Flags.O_RDWR), Flags.F_RDLCK);
      assertThatThrownBy(() -> Kind.FIRST_BYTE.set(file, Flags.F_WRLCK))
          .isInstanceOfSatisfying(Errno.class, e -> assertThat(e.number()).isEqualTo(Errno.EAGAIN));
      Kind.FIRST_BYTE.set(file, Flags.F_RDLCK);
    }
  }

  @Test
  void newLmdbExcludesOtherMachinesAfterItsDowngrade() throws IOException {
    OpenFile file = host.open("lock.mdb", Flags.O_RDWR | Flags.O_CREAT);
    Kind.FIRST_BYTE.set(file, Flags.F_WRLCK);
    file.write(SharedMemoryFiles.LMDB_MAGIC);
    Kind.FIRST_BYTE.set(file, Flags.F_RDLCK);
    try (FileChannel atHome = FileChannel.open(home.path("lock.mdb"))) {
      assertThat(atHome.tryLock(0, 1, /* shared= */ true)).isNull();
      file.close();
      assertThat(atHome.tryLock(0, 1, /* shared= */ true)).isNotNull();
    }
  }

  /** A second store to a dirty page leaves the time unchanged, as a coarse clock would. */
  @Test
  void writeWithTheSameTimestampBecomesVisible() throws IOException {
    home.write("data", 0);
    ByteBuffer mapping = home.map("data").putLong(0, 1);
    OpenFile file = host.open("data", Flags.O_RDWR);
    file.write(2);
    host.call(FuseRequest.STATFS, host.export, out -> {}); // sends the write, but fetches no notice
    mapping.putLong(0, 3);
    host.idle();
    assertThat(file.read()).isEqualTo(3);
  }
}
