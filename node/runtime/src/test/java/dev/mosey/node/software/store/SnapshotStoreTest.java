package dev.mosey.node.software.store;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.mosey.machines.Shell;
import dev.mosey.node.stream.BlobConnectionPool.Duplex;
import dev.mosey.testkit.Prerequisites;
import java.io.FilterInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.channels.FileChannel;
import java.nio.channels.FileLock;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Copies small systems from a home's store to a host's, over a socket. */
class SnapshotStoreTest {
  private static final String LISTING =
      "find usr/ -printf '%p %y %l\\n"
          + "' -type f -printf '%p %m %T@\\n"
          + "' -exec cksum {} \\; | sort | cat -v; find usr/ -type d -printf '%T@\\n"
          + "' | sort";

  @TempDir Path directory;
  private final Set<String> pinned = new HashSet<>();
  private Path system;
  private SnapshotStore home;
  private SnapshotStore host;
  private LocalSystem local;
  private long bytesUntilFailure = Long.MAX_VALUE;

  @BeforeEach
  void createSystem() throws IOException {
    system = directory.resolve("system");
    run(
        directory,
        "chmod 755 .; mkdir -p system/usr/bin system/usr/lib system/etc own/usr/bin; ln -s usr/bin"
            + " system/bin");
    home = store("home", 1 << 30);
    host = store("host", 1 << 30);
    local =
        new LocalSystem(
            system,
            "alpha",
            List.of("/usr", "/etc", "/opt"),
            List.of("/usr/licensed", "/bin/paid"),
            "/opt/mosey",
            home);
  }

  @AfterEach
  void stopWatching() {
    local.close();
  }

  private SnapshotStore store(String name, long quotaBytes) {
    return new SnapshotStore(directory.resolve(name), quotaBytes, 0, pinned::contains);
  }

  private String run(Path cwd, String script) {
    return new Shell(directory, directory, Map.of("LC_ALL", "C"))
        .run("sh", "-ec", "umask 022; cd \"$0\"; " + script, cwd.toString());
  }

  private HostParts parts(SnapshotStore store) {
    return new HostParts(store, directory.resolve("own"), List.of());
  }

  private Snapshot capture(String change) throws IOException {
    run(system, change);
    return captureAs(local.current().id());
  }

  private Snapshot captureAs(String id) throws IOException {
    new SnapshotCapture(local, home, parts(home)).capture(id, _ -> {});
    return home.find(id);
  }

  private long fetch(Snapshot snapshot) throws IOException {
    return new SnapshotTransfer(host, directory.resolve("own"), parts(host))
        .fetch(snapshot, this::connect, _ -> {});
  }

  private Duplex connect(String line) throws IOException {
    try (ServerSocket listener = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
      Socket client = new Socket(listener.getInetAddress(), listener.getLocalPort());
      Socket server = listener.accept();
      Thread.ofPlatform()
          .start(() -> {
            try (server) {
              new SnapshotTransfer(home, system, parts(home))
                  .serve(line, server.getInputStream(), server.getOutputStream());
            } catch (IOException e) {
              // The client reports the failure.
            }
          });
      assertThat(client.getInputStream().readNBytes(3)).asString().isEqualTo("OK\n");
      InputStream in =
          new FilterInputStream(client.getInputStream()) {
            @Override
            public int read(byte[] bytes, int offset, int length) throws IOException {
              int count = super.read(bytes, offset, length);
              bytesUntilFailure -= count;
              return bytesUntilFailure < 0 ? -1 : count;
            }
          };
      return new Duplex(client, in, client.getOutputStream());
    }
  }

  @Test
  void copiesEqualTheSystemAfterRandomChangesAndPinnedOnesNeverChange() throws IOException {
    List<String> names = List.of("a", "a-b", "a.b", "a b+%%", "\\303\\274", "\\377", "x\\ny");
    List<String> changes =
        List.of(
            "echo $n >\"$f\"",
            "echo same >\"$f\"; touch -d @5 \"$f\"",
            "echo same >\"$f\"; chmod 755 \"$f\"",
            "mkdir \"$f\"; echo $n >\"$f/$f\"; : >\"$f/$n\"",
            "ln -s \"../$f\" \"$f\"",
            "ln -s lib \"$f\"",
            ":");
    Random random = new Random(1);
    Map<String, String> expected = new HashMap<>();
    for (int step = 0; step < 12; step++) {
      StringBuilder script = new StringBuilder("cd usr; n=" + step + "; touch lib/$n");
      for (int i = 0; i < 5; i++) {
        script.append(
            "; f=$(printf '%s'); rm -rf \"$f\"; %s"
                .formatted(
                    names.get(random.nextInt(names.size())),
                    changes.get(random.nextInt(changes.size()))));
      }
      Snapshot snapshot = capture(script.toString());
      fetch(snapshot);
      expected.keySet().retainAll(pinned);
      expected.put(snapshot.id(), run(system, LISTING));
      expected.forEach(
          (id, listing) -> assertThat(run(host.rootOf(id), LISTING)).isEqualTo(listing));
      assertThat(host.snapshots()).hasSize(expected.size());
      if (step % 5 == 1) {
        pinned.add(snapshot.id());
      }
    }
  }

  @Test
  void omitsPrivateExcludedAndSpecialFilesAndDropsPrivileges() throws IOException {
    Snapshot snapshot =
        capture(
            "cd usr; touch bin/paid; mkdir -m 711 private; mkdir licensed; mkfifo pipe; touch"
                + " private/a licensed/a secret su ../etc/passwd lib/libcuda.so.1; chmod 640"
                + " secret; chmod 6777 su");
    assertThat(run(home.rootOf(snapshot.id()), "find . ! -type d ! -type l -printf '%p %m'"))
        .isEqualTo("./usr/su 755");
    assertThat(snapshot.excluded()).contains("/usr/licensed");
  }

  private String filesIn(SnapshotStore store, Snapshot snapshot) {
    return run(store.rootOf(snapshot.id()), "find . -type f -printf '%P %m\\n' | sort");
  }

  @Test
  void omitsWhatTheGroupBitsDeny() throws IOException {
    Snapshot snapshot =
        capture(
            """
            cd usr; mkdir -m 705 closed; mkdir -m 745 unsearchable
            touch closed/a unsearchable/a denied run; chmod 604 denied; chmod 745 run
            mkdir -m 705 ../srv; mkdir ../srv/opt; touch ../srv/opt/a; ln -s srv/opt ../opt
            """);
    assertThat(filesIn(home, snapshot)).isEqualTo("usr/run 744\n");
  }

  @Test
  void omitsWhatAnAclDeniesToAnyone() throws IOException {
    Prerequisites.assumeInstalled("setfacl");
    Snapshot snapshot =
        capture(
            """
            cd usr; touch user group owners masked granted bin/a lib/a
            setfacl -m u:4711:- user; setfacl -m g:4711:- group; setfacl -m g::-,u:4711:r owners
            setfacl -m u:4711:r,m::- masked; setfacl -m u:4711:rw granted
            setfacl -m u:4711:r bin; setfacl -dm u:4711:- lib
            """);
    assertThat(filesIn(home, snapshot)).isEqualTo("usr/granted 644\nusr/lib/a 644\n");
  }

  @Test
  void withdrawsPrivateFilesFromPinnedCopies() throws IOException {
    Snapshot snapshot =
        capture("mkdir opt; echo secret | tee opt/a usr/lib/a >usr/a; echo 1 >usr/ab");
    fetch(snapshot);
    pinned.add(snapshot.id());
    run(system, "chmod 705 opt usr/lib; chmod 600 usr/a; rm usr/ab");
    Set<String> denied = Set.copyOf(local.deniedPaths());
    assertThat(host.withdraw("beta", denied)).isFalse();
    for (SnapshotStore store : List.of(home, host)) {
      assertThat(store.withdraw("alpha", denied)).isTrue();
      assertThat(filesIn(store, snapshot)).isEqualTo("usr/ab 644\n");
      assertThat(store.rootOf(snapshot.id()).resolve("opt")).isEmptyDirectory();
    }
    assertThat(run(directory, "grep -rl secret home host || :")).isEmpty();
    assertThat(store("host", 0).snapshots()).isEqualTo(home.snapshots());

    host = store("new-host", 1 << 30);
    fetch(home.find(snapshot.id()));
    assertThat(filesIn(host, snapshot)).isEqualTo("usr/ab 644\n");
  }

  @Test
  void withdrawnDirectoryReturnsWhenItIsPublicAgain() throws IOException {
    capture("touch usr/lib/a");
    run(system, "chmod 700 usr/lib");
    home.withdraw("alpha", Set.copyOf(local.deniedPaths()));
    assertThat(local.isPublicAgain("/usr/lib")).isFalse();
    assertThat(filesIn(home, capture("chmod 755 usr/lib"))).isEqualTo("usr/lib/a 644\n");
    assertThat(local.isPublicAgain("/usr/lib")).isTrue();
  }

  @Test
  void usersCanEnterOnlyCopiesThatJobsNeed() throws IOException {
    String id = capture(":").id();
    pinned.add(id);
    home.closeUnused(Long.MAX_VALUE);
    assertThat(run(home.rootOf(id), "stat -c %a ..")).isEqualTo("711\n");
    pinned.clear();
    home.closeUnused(Long.MAX_VALUE);
    assertThat(run(home.rootOf(id), "stat -c %a ..")).isEqualTo("700\n");
    home.use(id);
    assertThat(run(home.rootOf(id), "stat -c %a ..")).isEqualTo("711\n");
  }

  @Test
  void addsOnlyTheHomesOtherNamesToTheHostsFile() throws IOException {
    run(directory, "mkdir own/etc; printf '10.0.0.1 NAS' >own/etc/hosts");
    fetch(capture(":"));
    Snapshot snapshot =
        capture("printf '127.0.1.1 laptop\\n::1 me\\n10.0.0.2 nas db # old\\n' >etc/hosts");
    fetch(snapshot);
    HostParts parts = parts(host);
    parts.updateHosts(snapshot);
    Path merged = host.rootOf(snapshot.id()).resolveSibling("hosts");
    assertThat(merged).hasContent("10.0.0.1 NAS\n10.0.0.2 db\n");
    run(directory, "echo ' db' >>own/etc/hosts");
    parts.updateHosts(snapshot);
    assertThat(merged).doesNotExist();
  }

  @Test
  void sendsOnlyContentThatIsNeitherStoredNorInstalled() throws IOException {
    run(directory, "echo same >own/usr/bin/a; echo mine >own/usr/bin/b");
    assertThat(fetch(capture("echo same >usr/bin/a; echo your >usr/bin/b"))).isEqualTo(4096);
    assertThat(fetch(capture("mv usr/bin/b usr/lib; touch -d @9 usr/lib/b; echo new >usr/c")))
        .isEqualTo(4096);
  }

  @Test
  void resumesAfterRestartAndDistrustsUnfinishedContent() throws IOException {
    Snapshot snapshot = capture("head -c 2M /dev/urandom | split -b 256K - usr/");
    bytesUntilFailure = 1_100_000;
    assertThatThrownBy(() -> fetch(snapshot)).isInstanceOf(IOException.class);
    run(directory, "set -- host/content/*/*; touch -r $1 time; echo torn 1<>$1; touch -r time $1");
    host = store("host", 1 << 30);
    assertThat(host.snapshots()).isEmpty();
    bytesUntilFailure = Long.MAX_VALUE;
    assertThat(fetch(snapshot)).isEqualTo(5 * (256 << 10));
    assertThat(run(host.rootOf(snapshot.id()), LISTING)).isEqualTo(run(system, LISTING));
    assertThat(store("host", 0).snapshots()).containsExactly(snapshot);
  }

  @Test
  void rejectsWrongContent() throws IOException {
    Snapshot snapshot = capture("echo right >usr/a");
    run(home.rootOf(snapshot.id()), "echo wrong >usr/a");
    assertThatThrownBy(() -> fetch(snapshot)).hasMessageContaining("/usr/a does not match");
    assertThat(host.snapshots()).isEmpty();
  }

  @Test
  void writesNothingOutsideTheCopy() throws IOException {
    Snapshot snapshot = capture(":");
    for (String path :
        List.of("/usr/link/escaped", "/../../../../escaped", "/" + directory + "/escaped")) {
      try (Manifest.Writer manifest = new Manifest.Writer(home.manifestOf(snapshot.id()))) {
        manifest.add(
            new Manifest.Item(Manifest.Type.LINK, "/usr/link", 0, 0, 0, 0, directory.toString()));
        manifest.add(new Manifest.Item(Manifest.Type.DIRECTORY, path, 0, 0, 0, 0, ""));
      }
      assertThatThrownBy(() -> fetch(snapshot)).isInstanceOf(IOException.class);
      assertThat(directory.resolve("escaped")).doesNotExist();
    }
  }

  @Test
  void staysWithinQuotaAndKeepsPinnedCopies() throws IOException {
    host = store("host", 3 << 19);
    Snapshot first = capture("head -c 1M /dev/urandom >usr/lib/a");
    fetch(first);
    pinned.add(first.id());
    Snapshot second = capture("head -c 1M /dev/urandom >usr/lib/a; mkdir opt");
    assertThatThrownBy(() -> fetch(second))
        .hasMessageContainingAll("mosd.system.quota", "/usr/lib (1 MiB)");
    host.clear();
    assertThat(host.snapshots()).containsExactly(first);
    pinned.clear();
    fetch(second);
    assertThat(host.snapshots()).containsExactly(second);
    host.clear();
    assertThat(run(directory, "find host -type f")).isEqualTo("host/CACHEDIR.TAG\n");
    host = new SnapshotStore(directory.resolve("host"), 1 << 30, 1L << 60, pinned::contains);
    assertThatThrownBy(() -> fetch(second))
        .hasMessageContaining("the disk or its user quota leaves");
  }

  @Test
  void recordsAnUpgradeBetweenScanAndCopy() throws IOException {
    run(system, "echo old >usr/a");
    String id = local.current().id();
    run(system, "echo newer >usr/a; touch usr/b");
    assertThat(captureAs(id).capturedId()).isNotEqualTo(id);
    assertThat(run(home.rootOf(id), LISTING)).isEqualTo(run(system, LISTING));
  }

  @Test
  void noticesPackageManagerByItsLock() throws IOException {
    run(system, "mkdir -p var/lib/dpkg; touch var/lib/dpkg/lock");
    assertThat(local.isInstalling()).isFalse();
    try (FileChannel file =
            FileChannel.open(system.resolve("var/lib/dpkg/lock"), StandardOpenOption.WRITE);
        FileLock _ = file.lock()) {
      assertThat(local.isInstalling()).isTrue();
    }
  }

  @Test
  void routineActivityCausesNeitherSnapshotNorScan() throws IOException {
    Snapshot snapshot = capture("mkdir etc/cups usr/lib/rpm; echo 1 >usr/lib/rpm/rpmdb.sqlite-shm");
    run(
        system,
        "echo 22 >usr/lib/rpm/rpmdb.sqlite-shm; cd etc/cups; touch lock; rm lock; umask 077; touch"
            + " a; mv a b");
    assertThat(local.ifUnchanged()).isEqualTo(snapshot);
    local.close();
    assertThat(local.current().id()).isEqualTo(snapshot.id());

    for (String change :
        List.of(
            "chmod 644 cups/b",
            "mv cups .old; mkdir cups; rm -r .old",
            "chmod 700 cups",
            "chmod 755 cups")) {
      String id = local.current().id();
      run(system.resolve("etc"), change);
      assertThat(local.current().id()).as(change).isNotEqualTo(id);
    }
  }

  @Test
  void backupToolsSkipStore() throws IOException {
    capture("echo x >usr/bin/tool");
    assertThat(run(directory, "tar -cf - --exclude-caches home | tar -tf -").lines())
        .containsExactly("home/", "home/CACHEDIR.TAG");
  }

  @Test
  void leavesOnlyMountPointOfMoseyItself() throws IOException {
    Snapshot snapshot = capture("mkdir -p opt/mosey/lib; touch opt/mosey/lib/a.jar opt/other");
    assertThat(filesIn(home, snapshot)).isEqualTo("opt/other 644\n");
    assertThat(home.rootOf(snapshot.id()).resolve("opt/mosey")).isEmptyDirectory();
    assertThat(snapshot.installation()).isEqualTo("/opt/mosey");
  }
}
