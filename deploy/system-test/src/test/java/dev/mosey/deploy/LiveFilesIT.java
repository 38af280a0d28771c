package dev.mosey.deploy;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.testkit.Prerequisites;
import java.io.IOException;
import java.net.StandardProtocolFamily;
import java.net.UnixDomainSocketAddress;
import java.nio.channels.ServerSocketChannel;
import java.nio.channels.SocketChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Checks that a live job resumes only if its files are the same as at the checkpoint. */
class LiveFilesIT {
  private final LiveProcess job = new LiveProcess();

  @AfterEach
  void stop() {
    job.close();
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void copiesPrivateDirectoriesExactly(boolean isSandboxed) throws IOException {
    if (isSandboxed) {
      job.sandboxed();
    }
    job.start(
        """
        list() { find $TMPDIR /dev/shm/d -printf '%p %y %m %n %T@ %l\\n' | sort; }
        mkdir /dev/shm/d
        for d in $TMPDIR /dev/shm/d; do (
          cd $d; echo a >one; ln one two; ln -s /etc/passwd out; mkfifo pipe; : >'odd %41
        name'; mkdir -m 3750 sub; echo s >sub/secret; chmod 0 sub/secret; chmod 500 sub
          touch -d 1969-12-31T01:02:03.5 one
        ) done
        /usr/bin/python3 -c 'import os, socket
        os.setxattr(os.environ["TMPDIR"] + "/one", "user.k", b"v\\0 w")
        socket.socket(socket.AF_UNIX).bind(os.environ["TMPDIR"] + "/stale")'
        list >before; ready; list | diff before -
        echo b >>$TMPDIR/one; cat $TMPDIR/two
        py 'print(os.getxattr(os.environ["TMPDIR"] + "/one", "user.k"))'
        """);
    job.migrate("beta").checkpoint().powerOff("beta");

    assertThat(job.restore("gamma")).isEqualTo("up");
    assertThat(job.finish()).isEqualTo("a\nb\nb'v\\x00 w'\n");
  }

  @Test
  void migratesSocketAndLockInPrivateDirectory() throws IOException {
    job.start(
        """
        exec 9>$TMPDIR/lock; flock 9
        py '
        import multiprocessing
        with multiprocessing.Manager() as manager:
            shared = manager.dict(before=1)
            ready()
            child = multiprocessing.Process(target=shared.update, args=({"after": 2},))
            child.start(), child.join()
            print(shared, os.system("flock -n $TMPDIR/lock true") != 0)'
        """);

    assertThat(job.checkpoint().migrate("beta").migrate("gamma").finish())
        .isEqualTo("{'before': 1, 'after': 2} True\n");
  }

  @Test
  void resumesOnlyWhereItsLocaleIsInstalled() throws IOException {
    for (String machine : List.of("alpha", "gamma")) {
      job.runOn(machine, "mkdir -p /var/tmp/locales/eo_XX.utf8").ok();
    }
    job.withEnvironment("LOCPATH", "/var/tmp/locales").withEnvironment("LC_ALL", "eo_XX.UTF-8");
    job.start("ready; echo end").checkpointAndExit();

    assertThat(job.restore("beta")).contains("locale eo_XX.UTF-8 is not installed");
    assertThat(job.restore("gamma")).isEqualTo("up");
    assertThat(job.finish()).isEqualTo("end\n");
  }

  static Stream<Arguments> obstacles() {
    return Stream.of(
        Arguments.of("d = os.open('.', os.O_RDONLY)", "has the directory %s open"),
        Arguments.of("e = os.eventfd(3, os.EFD_SEMAPHORE)", "eventfd as a semaphore"),
        Arguments.of("t = os.open('.', os.O_TMPFILE | os.O_RDWR)", "writing an unnamed file"),
        Arguments.of(
            """
            import shutil, subprocess
            os.mkdir('bin'); subprocess.Popen([shutil.copy('/bin/sleep', 'bin/f'), '99'])
            os.unlink('bin/f'); os.chmod('bin', 0o555)\
            """,
            "%s/bin/f, which has been replaced or deleted"),
        Arguments.of(
            "import fcntl; f = open('f', 'w'); fcntl.flock(f, fcntl.LOCK_EX)",
            "holds a lock on %s/f,"),
        Arguments.of(
            "import fcntl; f = open('f', 'w+'); fcntl.lockf(f, fcntl.LOCK_SH)",
            "holds a lock on %s/f,"),
        Arguments.of(
            """
            import ctypes, mmap
            f = open('f', 'w+'); f.truncate(4096); m = mmap.mmap(f.fileno(), 0)
            c = ctypes.CDLL(None); a = ctypes.create_string_buffer(16)
            p = ctypes.byref(ctypes.c_char.from_buffer(m))
            c.pthread_mutexattr_setpshared(a, 1); c.pthread_mutexattr_setrobust(a, 1)
            c.pthread_mutex_init(p, a); c.pthread_mutex_lock(p)\
            """,
            "robust mutex in %s/f,"),
        Arguments.of(
            "import sqlite3; c = sqlite3.connect(os.environ['TMPDIR'] + '/r'); c.execute('create"
                + " table t(i)')",
            "/tmp/r open, and SQLite"),
        Arguments.of(
            "d = os.scandir(os.environ['TMPDIR'] + '/..'); next(d)",
            "reading the directory /tmp/mosey-task-"),
        Arguments.of(
            "os.mkfifo('f'); f = os.open('f', os.O_RDONLY | os.O_NONBLOCK)", "named pipe %s/f,"),
        Arguments.of(
            """
            import threading
            t = threading.Thread(target=time.sleep, args=(99,), daemon=True); t.start()
            f = open('/proc/self/task/%d/stat' % t.native_id)\
            """,
            "cannot reopen the files of a thread"),
        Arguments.of(
            """
            import atexit, ctypes
            c = ctypes.CDLL(None); s = c.semget(0, 1, 0o600); atexit.register(c.semctl, s, 0, 0)
            c.semop(s, (ctypes.c_short * 3)(0, 1, 0), 1)\
            """,
            "System V semaphores"),
        Arguments.of(
            """
            import socket, struct, threading
            a, b = socket.socketpair()
            a.setsockopt(socket.SOL_SOCKET, socket.SO_RCVTIMEO, struct.pack('ll', 99, 0))
            threading.Thread(target=a.recv, args=(1,), daemon=True).start(); time.sleep(0.2)\
            """,
            "socket with a timeout"));
  }

  @ParameterizedTest(name = "{1}")
  @MethodSource("obstacles")
  void refusesUnsupportedStateAndKeepsJobRunning(String setUp, String reason) throws IOException {
    job.start("py \"" + setUp + "\nready(); print('end')\"");

    assertThat(job.sendCommand("save"))
        .startsWith("unable ")
        .contains(reason.formatted(job.folder()));
    assertThat(job.finish()).isEqualTo("end\n");
  }

  @Test
  void refusalNamesConnectedLocalService() throws IOException {
    Path path = job.folder().resolve("service");
    try (ServerSocketChannel service = ServerSocketChannel.open(StandardProtocolFamily.UNIX)) {
      service.bind(UnixDomainSocketAddress.of(path));
      Files.setAttribute(path, "unix:mode", 0777);
      job.start(
          "py \"import socket; s = socket.socket(socket.AF_UNIX); s.connect('service'); ready()\"");
      try (SocketChannel connection = service.accept()) {
        assertThat(job.sendCommand("save")).contains("a service on this node through " + path);
        assertThat(connection.isOpen()).isTrue();
        job.finish();
      }
    }
  }

  @Test
  void brieflyHeldLockDoesNotBlockMigration() throws IOException {
    job.start(
        """
        py '
        import fcntl
        f = open("f", "w")
        fcntl.flock(f, fcntl.LOCK_EX)
        import signal
        signal.signal(signal.SIGCHLD, lambda *_: fcntl.flock(f, fcntl.LOCK_UN))
        if not os.fork():
            while not os.path.exists("go"): time.sleep(0.02)
            os._exit(0)
        ready()'
        """);

    // The first stop of the child sends the SIGCHLD that releases the lock.
    assertThat(job.migrate("beta").finish()).isEmpty();
  }

  /**
   * Starts a Python job, checkpoints it between the two code fragments, and then powers off its
   * machine.
   */
  private void runAndPowerOff(
      String beforeCheckpoint, String afterCheckpoint, String resultExpression) throws IOException {
    job.start(
        """
        py "%s
        print('ready')
        while not os.path.exists('step'): time.sleep(0.02)
        %s
        print('stepped')
        while not os.path.exists('go'): time.sleep(0.02)
        print(%s)"
        """
            .formatted(beforeCheckpoint, afterCheckpoint, resultExpression));
    job.checkpoint();
    Files.createFile(job.folder().resolve("step"));
    job.awaitOutput("stepped");
    job.powerOff("alpha");
  }

  static Stream<Arguments> overwrites() {
    return Stream.of(
        Arguments.of("f = open('f', 'w+b', 0); f.write(b'0')", "f.seek(0); f.write(b'1more')"),
        Arguments.of(
            "f = open('f', 'wb', 0); f.write(b'0' * 99999)", "os.pwrite(f.fileno(), b'1', 50000)"),
        Arguments.of(
            "import mmap; f = open('f', 'w+'); f.truncate(99); m = mmap.mmap(f.fileno(), 0); m[0] ="
                + " 1",
            "m[0] += 1"));
  }

  @ParameterizedTest(name = "{1}")
  @MethodSource("overwrites")
  void refusesRestoreWhenFileWasOverwrittenAfterCheckpoint(
      String beforeCheckpoint, String afterCheckpoint) throws IOException {
    runAndPowerOff(
        "g = open('g', 'wb', 0); " + beforeCheckpoint, "g.write(b'kept'); " + afterCheckpoint, "0");

    assertThat(job.restore("beta"))
        .isEqualTo("stale " + job.folder() + "/f was changed after the checkpoint");
    assertThat(job.folder().resolve("g")).hasContent("kept");
  }

  @Test
  void dataAppendedAfterCheckpointIsWrittenOnce() throws IOException {
    runAndPowerOff("f = open('f', 'wb', 0); f.write(b'a')", "f.write(b'b')", "open('f').read()");

    assertThat(job.restore("beta")).isEqualTo("up");
    assertThat(job.finish()).endsWith("\nab\n");
  }

  @Test
  void checkpointsLeaveNoLinkToAnOpenFileThatLostItsName() throws IOException {
    job.start("mkdir d; exec 5>d/log; ln d/log d/kept; rm d/log; ready; echo text >&5")
        .checkpoint()
        .checkpoint();
    job.finish();

    assertThat(job.runOn("alpha", "ls d; cat d/*").ok().out()).isEqualTo("kept\ntext\n");
  }

  /** Btrfs gives a file one device number in stat, and another in the list of mappings. */
  @Test
  void mappingOnBtrfsStaysConnectedToItsDeletedFile() throws IOException {
    Prerequisites.assumeRoot();
    Prerequisites.assumeInstalled("mkfs.btrfs");
    String mount =
        """
        cd "$0"; mkdir disk; truncate -s 200M image; mkfs.btrfs -q image; mount -o loop image disk
        btrfs subvolume create disk/one; btrfs subvolume create disk/two; chmod 777 disk/*
        """;
    try (Installation host = new Installation()) {
      host.run("sh", "-ec", mount, job.folder().toString()).ok();
      try {
        job.start(
            """
            py '
            import mmap, tempfile
            files = [tempfile.TemporaryFile(dir="disk/" + name) for name in ("one", "two")]
            for file in files: file.truncate(3)
            maps = [mmap.mmap(file.fileno(), 3) for file in files]
            ready()
            maps[0][:], maps[1][:] = b"one", b"two"
            print(*[os.pread(file.fileno(), 3, 0).decode() for file in files])'
            """);
        assertThat(job.checkpoint().migrate("beta").finish()).isEqualTo("one two\n");
      } finally {
        host.run("umount", "--lazy", job.folder().resolve("disk").toString());
      }
    }
  }

  @Test
  void readsInputAppendedWhileJobWasFrozen() throws IOException {
    job.start("printf '1\\n2\\n' >in; exec 5<in 6<in; read a <&5; ready; cat <&5; cat <&6")
        .checkpointAndExit();
    job.runOn("beta", "echo 3 >>in").ok();

    assertThat(job.restore("beta")).isEqualTo("up");
    assertThat(job.finish()).isEqualTo("2\n3\n1\n2\n3\n");
  }

  @Test
  void restoreRequiresMatchingOpenFileOnTarget() throws IOException {
    job.runOn("alpha", "echo new >~/data").ok();
    job.runOn("beta", "echo old >~/data; touch -d 2020-01-01 ~/data").ok();
    job.start("exec 5<~/data; ready; cat <&5").checkpointAndExit();

    assertThat(job.restore("beta"))
        .isEqualTo("lost /home/user/data on this node is not the file that the job was using");
    assertThat(job.restore("gamma")).contains("/home/user/data", "No such file");
    job.runOn("gamma", "echo new >~/data").ok();
    assertThat(job.restore("gamma")).isEqualTo("up");
    assertThat(job.finish()).isEqualTo("new\n");
  }

  /** Creates the same file on two machines, as {@code rsync -a} would. */
  private void copyToAlphaAndBeta(String name) {
    for (String machine : List.of("alpha", "beta")) {
      job.runOn(machine, "echo same >~/%1$s; touch -d 2020-01-01 ~/%1$s".formatted(name)).ok();
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {">>", "<>"})
  void refusesRestoreOntoCopyOfWritableFile(String redirection) throws IOException {
    copyToAlphaAndBeta("copied");
    job.start("exec 5" + redirection + "~/copied; ready; echo more >&5; tail -1 ~/copied")
        .checkpointAndExit();
    assertThat(job.restore("beta"))
        .startsWith("lost /home/user/copied on this node is not the file");
    assertThat(job.restore("alpha")).isEqualTo("up");
    assertThat(job.finish()).isEqualTo("more\n");
  }

  @Test
  void refusesInputWithSameSizeAndTimeButDifferentContent() throws IOException {
    copyToAlphaAndBeta("input");
    job.runOn("beta", "echo diff >~/input; touch -d 2020-01-01 ~/input").ok();
    job.start("exec 5<~/input; ready; cat <&5").checkpointAndExit();
    assertThat(job.restore("beta"))
        .startsWith("lost /home/user/input on this node is not the file");
  }

  @Test
  void neverTruncatesFileOfAnotherMachine() throws IOException {
    job.runOn("beta", "echo precious >~/log").ok();
    job.start("exec 5>~/log; ready").checkpointAndExit();

    assertThat(job.restore("beta")).startsWith("lost /home/user/log on this node is not the file");
    assertThat(job.runOn("beta", "cat ~/log").out()).isEqualTo("precious\n");
  }

  @Test
  void unsharedWorkingDirectoryPinsJobToMachine() throws IOException {
    job.runOn("alpha", "mkdir ~/entered; echo alpha >~/entered/data").ok();
    job.runOn("beta", "mkdir ~/entered; echo beta >~/entered/data").ok();
    job.start("cd ~/entered; (cd \"$OLDPWD\"; ready); cat data").checkpointAndExit();

    assertThat(job.restore("beta"))
        .endsWith("entered on this node is not the directory that the job was using");
    assertThat(job.restore("alpha")).isEqualTo("up");
    assertThat(job.finish()).isEqualTo("alpha\n");
  }

  /** The released program is built from the repository's history. */
  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void restoresCheckpointFromPreviousRelease(boolean isSandboxed) throws IOException {
    if (isSandboxed) {
      job.sandboxed();
    }
    assertRestoresCheckpointOf("aaef8472");
  }

  @ParameterizedTest
  @Tag("long")
  @ValueSource(strings = {"9886756d", "2f1f9cf2", "d06fa9c3"})
  void restoresCheckpointFromRelease(String release) throws IOException {
    job.sandboxed().withoutLeftovers();
    assertRestoresCheckpointOf(release);
  }

  private void assertRestoresCheckpointOf(String release) throws IOException {
    try (Installation build = new Installation()) {
      String script =
          "git -C \"$0\" archive $1 node/keeper | tar x && make -s -C node/keeper"
              + " CFLAGS='-O2 -w' OUT=$PWD $PWD/mosd-live $PWD/mosd-guard";
      build.run("sh", "-c", script, build.root().toString(), release).ok();
      job.usePrograms(build.folder());
      job.start(
          "exec 5>out 6>>log; echo a | tee $TMPDIR/t >&5; ready; echo b >&5; cat out $TMPDIR/t"
              + " log");
      assertThat(job.sendCommand("carry\nsave")).isEqualTo("saved");
      job.runOn("beta", "echo lost >>out; echo other >>log").ok();
      job.usePrograms(build.root().resolve("node/keeper-client/target/sanitized"));
    }

    assertThat(job.restore("gamma")).isEqualTo("up");
    assertThat(job.migrate("beta").finish()).isEqualTo("a\nb\na\nother\n");
  }
}
