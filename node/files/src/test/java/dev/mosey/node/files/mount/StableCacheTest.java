package dev.mosey.node.files.mount;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.linux.Flags;
import dev.mosey.node.files.mount.SimulatedHost.OpenFile;
import dev.mosey.node.files.wire.LockKind;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.attribute.FileTime;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Stable trees are read without the home, and are current after every acquire. */
class StableCacheTest {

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

  private void warmUp(String path) {
    for (int i = 0; i < 5; i++) {
      host.read(path);
    }
  }

  private void declareData() throws IOException {
    home.write("data/file", 1);
    home.write("data/other", 1);
    host.command("stable " + home.path("data"));
    warmUp("data/file");
    assertThat(host.waitsOf(() -> host.read("data/file"))).isZero();
  }

  @ParameterizedTest
  @CsvSource({
    "env/pyvenv.cfg, env/lib/python3.12/site-packages/a/b.py, true",
    "env/none, env/lib/python3.12/site-packages/a/b.py, false",
    "env/pyvenv.cfg, env/lib/own.py, false",
    "env/pyvenv.cfg, env/bin/own, false",
    "env/conda-meta/history, env/lib/libz.so, true",
    "env/conda-meta/history, env/results/1, false",
    "env/conda-meta/history, env/own.py, false",
    "env/conda-meta/history env/.git, env/lib/own.so, false",
    "work/conda-meta/history, work/lib/own.so, false",
    "work/conda-meta/history, work/lib/python3.12/site-packages/a.py, true",
    "py/lib/python3.12/site-packages/a, py/lib/python3.12/os.py, true",
    "R/p/DESCRIPTION R/p/Meta/a R/p/help/a, R/p/R/p.rdb, true",
    "p/DESCRIPTION p/Meta/a, p/R/source.R, false"
  })
  void onlyInstalledPackagesAreStable(String markers, String path, boolean isStable)
      throws IOException {
    for (String name : (markers + " " + path).split(" ", -1)) {
      home.write(name, 1);
    }
    warmUp(path);
    assertThat(host.waitsOf(() -> host.read(path))).isOne();
    host.command("packages " + home.path("work"));
    warmUp(path);
    assertThat(host.waitsOf(() -> host.read(path))).isEqualTo(isStable ? 0 : 1);
    assertThat(host.waitsOf(() -> host.exists(path + "c"))).isEqualTo(isStable ? 0 : 1);
  }

  static Stream<Arguments> changes() {
    return Stream.of("refresh", "step-start", "step-end", "lock", "mkdir")
        .flatMap(acquire ->
            Stream.of("write", "replace", "hard link", "mapping")
                .map(change -> Arguments.of(acquire, change)));
  }

  @ParameterizedTest
  @MethodSource("changes")
  void acquireShowsEveryEarlierChange(String acquire, String change) throws IOException {
    home.write("data/file", 1);
    Files.createLink(
        Files.createDirectory(home.path("unseen")).resolve("file"), home.path("data/file"));
    Files.setLastModifiedTime(home.path("data/file"), FileTime.fromMillis(0));
    host.command("stable " + home.path("data"));
    home.write("data/other", 1);
    warmUp("data/file");
    ByteBuffer mapping = change.equals("mapping") ? home.map("data/file") : null;
    for (long round = 2; round < 5; round++) {
      switch (change) {
        case "write" -> home.write("data/file", round);
        case "mapping" -> mapping.putLong(0, round);
        case "hard link" -> {
          home.write("unseen/file", round);
          Files.setLastModifiedTime(home.path("unseen/file"), FileTime.fromMillis(round));
        }
        default -> {
          home.write("new", round);
          Files.move(home.path("new"), home.path("data/file"), StandardCopyOption.ATOMIC_MOVE);
        }
      }
      switch (acquire) {
        case "lock" ->
            host.open("lock", Flags.O_RDWR | Flags.O_CREAT)
                .lock(LockKind.RANGE, Flags.F_RDLCK, 0, 0);
        case "mkdir" -> host.makeDirectory("lock" + round);
        default -> host.command(acquire);
      }
      warmUp("data/other");
      assertThat(host.read("data/file")).isEqualTo(round);
    }
  }

  @Test
  void ownWritesAndNoticesAreSeen() throws IOException {
    declareData();
    try (OpenFile file = host.open("data/file", Flags.O_WRONLY)) {
      file.write(2);
    }
    assertThat(host.read("data/file")).isEqualTo(2);
    home.write("data/file", 3);
    host.idle();
    assertThat(host.read("data/file")).isEqualTo(3);
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void openFileSurvivesItsDeletion(boolean isRegistered) throws IOException {
    declareData();
    OpenFile file = host.open("data/file", Flags.O_RDONLY);
    if (isRegistered) {
      host.idle();
      host.evictPages();
    }
    Files.delete(home.path("data/file"));
    host.idle();
    assertThat(file.read()).isOne();
  }

  @Test
  void uncheckedCreationFollowsAReplacedDirectory() throws IOException {
    declareData();
    Files.move(home.path("data"), home.path("old"));
    Files.createDirectory(home.path("data"));
    host.open("data/new", Flags.O_WRONLY | Flags.O_CREAT).close();
    assertThat(home.path("data/new")).exists();
    assertThat(home.path("old/new")).doesNotExist();
  }

  @ParameterizedTest
  @ValueSource(ints = {100, 6_000})
  void shuffledEpochsRarelyWait(int filesPerDirectory) throws IOException {
    Map<String, Long> words = new HashMap<>();
    for (long i = 0; i < 6_000; i++) {
      String name = "data/" + i / filesPerDirectory + "/" + i;
      words.put(name, i);
      home.write(name, i);
    }
    List<String> names = new ArrayList<>(words.keySet());
    Collections.shuffle(names, new Random(1));
    host.command("stable " + home.path("data"));
    Runnable epoch =
        () -> names.forEach(name -> assertThat(host.read(name)).isEqualTo(words.get(name)));
    assertThat(host.waitsOf(epoch)).isLessThan(300);
    assertThat(host.waitsOf(epoch)).isZero();
    host.evictPages();
    assertThat(host.waitsOf(epoch)).isLessThan(300);
  }

  @Test
  void prefetchedDataIsDroppedWhenItsFileChanges() throws IOException {
    for (int i = 0; i < 20; i++) {
      home.write("data/" + i, 1);
    }
    declareData();
    host.read("data/0");
    host.read("data/1");
    assertThat(host.waitsOf(() -> host.read("data/2"))).isZero();
    home.write("data/3", 2);
    host.idle();
    assertThat(host.read("data/3")).isEqualTo(2);
  }
}
