package dev.mosey.deploy;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.testkit.Prerequisites;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Checks that checkpoints and migration preserve waits, signals, PIDs and shared memory. */
class LiveProcessStateIT {
  private final LiveProcess job = new LiveProcess();

  @AfterEach
  void stop() {
    job.close();
  }

  private static void sleepBetweenCheckpoints() throws InterruptedException {
    // sleeps because the job must spend time in its waits between two checkpoints
    TimeUnit.MILLISECONDS.sleep(400);
  }

  private String output() throws IOException {
    return Files.readString(job.folder().resolveSibling("output"));
  }

  /** Checkpoints are less than 2 s apart, so a wait that restarted from zero would never finish. */
  @Test
  void timedWaitsResumeWithRemainingTime() throws Exception {
    job.compile("remaining-time.c").start("sleep 2 & ./program; wait");
    for (int round = 0; round < 12 && !output().contains("all have ended"); round++) {
      sleepBetweenCheckpoints();
      if (round % 2 == 0) {
        job.checkpoint();
      } else {
        job.migrate(TestMachines.NODES.get(round % 3));
      }
    }

    assertThat(output()).isEqualTo("ready\nall have ended\n");
    job.finish();
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void randomMemoryCallsGiveTheResultsOfAnUndisturbedRun(boolean migrates) throws IOException {
    job.compile("random-mappings.c").start(RandomMappings.START + "ready; wait").checkpoint();
    (migrates ? job.migrate("beta").migrate("gamma") : job).finish();
    assertThat(job.runOn("alpha", RandomMappings.COMPARE).ok().out())
        .isEqualTo(RandomMappings.NO_DIFFERENCES);
  }

  /** Runs one child for each Python statement, and waits for them only after {@code ready}. */
  private void startZombies(String statements) throws IOException {
    job.start(
        """
        py '
        import resource, signal
        resource.setrlimit(resource.RLIMIT_CORE, (0, 0))
        for number in signal.SIGINT, signal.SIGPIPE, signal.SIGXFSZ:
            signal.signal(number, signal.SIG_DFL)
        ended = {}
        for statement in %s:
            child = os.fork()
            if not child:
                exec(statement)
                os._exit(0)
            ended[child] = os.waitid(os.P_PID, child, os.WEXITED | os.WNOWAIT)
        ready()
        print([was for pid, was in ended.items() if os.waitid(os.P_PID, pid, os.WEXITED) != was])'
        """
            .formatted(statements));
  }

  @Test
  void zombiesKeepTheirStatuses() throws IOException {
    startZombies(
        "[f\"os._exit({n})\" for n in range(128)] + [f\"os.kill(os.getpid(), {n})\" for n in"
            + " range(1, 32) if not 18 < n < 23]");
    assertThat(job.migrate("beta").finish()).isEqualTo("[]\n");
  }

  @ParameterizedTest
  @ValueSource(strings = {"os._exit(128)", "os._exit(255)", "os.kill(os.getpid(), 40)"})
  void zombieWhoseStatusWouldChangePreventsCheckpoints(String statement) throws IOException {
    startZombies("[\"" + statement + "\"]");
    assertThat(job.sendCommand("save")).startsWith("unable ").contains("not yet waited");
    assertThat(job.finish()).isEqualTo("[]\n");
  }

  @Test
  void limitsOfTheJobDoNotApplyToItsCheckpoints() throws IOException {
    job.through("sh", "-c", "ulimit -S -f 100; ulimit -S -n 20; exec \"$@\"", "sh");
    job.start("ready; ulimit -f; ulimit -n");
    assertThat(job.checkpoint().migrate("beta").finish()).isEqualTo("100\n20\n");
  }

  @Test
  void startsWithoutPermissionToWriteFiles() throws IOException {
    job.through("sh", "-c", "ulimit -S -f 0; exec \"$@\"", "sh");
    job.start("was=$(ulimit -f); ulimit -S -f 100; ready; echo $was");
    assertThat(job.migrate("beta").finish()).isEqualTo("0\n");
  }

  @Test
  void criuIgnoresTheConfigurationOfOtherUses() throws IOException {
    job.aroundDump(
        "export HOME=${0%/*}; mkdir -p ~/.criu; echo leave-running >~/.criu/default.conf; echo"
            + " no-such-option >>~/.criu/default.conf",
        "");
    assertThat(job.start("ready; echo end").migrate("beta").finish()).isEqualTo("end\n");
  }

  /** With no_new_privs, the supervisor makes a system call in the program before each dump. */
  @Test
  void interruptedRestartableSequenceIsAborted() throws IOException {
    job.compile("sequence.c").start("exec setpriv --no-new-privs ./program");

    assertThat(job.checkpoint().checkpoint().migrate("beta").finish()).isEqualTo("forgotten: 0\n");
  }

  /** Timers keep running while the job is stopped, as they do during a dump on a busy machine. */
  @Test
  void noTimerExpiresEarlyOrLosesTicksAfterSlowDump() throws IOException {
    job.aroundDump("sleep 1", "").compile("timers.c").start("exec ./program");

    assertThat(job.migrate("beta").finish())
        .isEqualTo(
            "unread ticks: kept\nsetitimer: on time\ntimer_create: on time\ntimerfd: on time\n");
  }

  /** CRIU reads a process's pending signals first and its timers last. */
  @Test
  void signalDuringDumpStaysPendingAfterMigration() throws IOException {
    job.aroundDump("", "pkill -ALRM -P $guard")
        .start(
            """
            py '
            import signal
            signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGALRM])
            ready()
            print([each.name for each in signal.sigpending() if each == signal.SIGALRM])'
            """);

    assertThat(job.migrate("beta").finish()).isEqualTo("['SIGALRM']\n");
  }

  /** The handler's flags decide whether the call fails or is repeated, as without a migration. */
  @Test
  void signalDuringDumpInterruptsWaitAfterMigration() throws IOException {
    job.aroundDump("pkill -USR1 -P $(pgrep -P $guard)", "")
        .compile("interrupted.c")
        .start("exec ./program");

    assertThat(job.migrate("beta").finish())
        .isEqualTo("sleep: interrupted\nread: interrupted\nread with SA_RESTART: completed\n");
  }

  /** On a busy machine, a restored or traced process takes a while to reach its stopped state. */
  @Test
  void cpuStarvedProcessesKeepStoppedOrRunningState() throws IOException {
    job.start(
        """
        py '
        import mmap, signal
        page = mmap.mmap(-1, 4096, mmap.MAP_PRIVATE)
        page.madvise(18)
        children = []
        for index in range(16):
            child = os.fork()
            while not child:
                signal.pause()
            os.sched_setscheduler(child, os.SCHED_IDLE, os.sched_param(0))
            if index % 2:
                os.kill(child, signal.SIGSTOP)
                os.waitpid(child, os.WUNTRACED)
            children.append(child)
        ready()
        states = [open(f"/proc/{child}/stat").read().split()[2] for child in children]
        print("".join(states).replace("R", "S"))'
        """);

    assertThat(job.checkpoint().migrate("beta").migrate("gamma").finish())
        .isEqualTo("ST".repeat(8) + "\n");
  }

  /** The parent cannot stop until its child has called exec, and the child is already stopped. */
  @Test
  void programStoppedDuringVforkMigratesAndStaysStopped() throws IOException {
    job.compile("stopped-vfork.c")
        .start(
            """
            setsid ./program & pid=$!
            states() { ps -o state= -s $pid | paste -sd ''; }
            until [ "$(states)" = DT ]; do sleep 0.02; done
            ready; states; kill -CONT -$pid; wait
            """);

    assertThat(job.migrate("beta").finish()).isEqualTo("TT\nstatus 0\n");
  }

  /** The kernel continues such a wait in restart_syscall. */
  @Test
  void previouslySuspendedWaitDoesNotEndEarly() throws IOException {
    job.start(
        """
        py '
        import ctypes, signal
        libc = ctypes.CDLL(None)
        for wait in (lambda: libc.usleep(2000000), lambda: libc.poll(None, 0, 2000)):
            child = os.fork()
            if not child:
                os.write(1, b"returned %d\\n" % wait())
                os._exit(0)
            time.sleep(0.1)
            os.kill(child, signal.SIGSTOP)
            os.waitpid(child, os.WUNTRACED)
            os.kill(child, signal.SIGCONT)
        ready()
        os.wait(), os.wait()'
        """);

    assertThat(job.migrate("beta").finish()).isEqualTo("returned 0\nreturned 0\n");
  }

  @Test
  void refusedCheckpointDoesNotInterruptWait() throws IOException {
    job.start(
        """
        py '
        import ctypes
        libc = ctypes.CDLL(None)
        terminal = os.openpty()
        print("ready")
        print(libc.epoll_wait(libc.epoll_create1(0), ctypes.create_string_buffer(16), 1, 1500))'
        """);

    assertThat(job.sendCommand("keep")).isEqualTo("unable the job uses a terminal");
    assertThat(job.finish()).isEqualTo("0\n");
  }

  /**
   * The job is still stopped when the signal is sent, because the checkpoint reply has not been
   * read.
   */
  @Test
  void signalDuringCheckpointInterruptsWait() throws IOException {
    job.start(
        """
        py '
        import signal
        signal.signal(signal.SIGUSR1, lambda *_: None)
        print("ready")
        signal.pause()
        print("woken")'
        """);
    long pythonPid =
        job.handle()
            .descendants()
            .filter(process -> process.info().command().orElse("").contains("python"))
            .findFirst()
            .orElseThrow()
            .pid();

    job.checkpointWhile("kill -USR1 " + pythonPid);

    assertThat(job.finish()).isEqualTo("woken\n");
  }

  @Test
  void programDoesNotSeeSigcontOnResume() throws IOException {
    job.start(
        """
        py '
        import signal, threading
        signal.signal(signal.SIGCONT, lambda *_: print("continued"))
        threading.Thread(target=time.sleep, args=(99,), daemon=True).start()
        ready()
        print("end")'
        """);

    assertThat(job.checkpoint().migrate("beta").finish()).isEqualTo("end\n");
  }

  @Test
  void tasksAndJobsStartWithDifferentPids() throws IOException {
    Set<String> pids = new HashSet<>();
    for (List<String> id :
        List.of(List.of("alpha.1", "1"), List.of("alpha.1", "2"), List.of("alpha.2", "1"))) {
      try (LiveProcess task = new LiveProcess()) {
        task.withEnvironment("MOSEY_JOB", id.getFirst())
            .withEnvironment("MOSEY_TASK", id.getLast());
        pids.add(task.start("ready; echo $$").finish());
      }
    }

    assertThat(pids).hasSize(3);
  }

  @Test
  void wipeOnForkMemoryAndCpuAffinityAreRestored() throws IOException {
    job.start(
        """
        py '
        import mmap
        page = mmap.mmap(-1, 4096, mmap.MAP_PRIVATE)
        page.madvise(18)
        page[0] = 7
        cpu = {max(os.sched_getaffinity(0))}
        os.sched_setaffinity(0, cpu)
        ready()
        if not os.fork():
            os._exit(page[0])
        print(page[0], os.wait()[1], os.sched_getaffinity(0) == cpu)'
        """);

    assertThat(job.migrate("beta").migrate("gamma").finish()).isEqualTo("7 0 True\n");
  }

  /** The second child opens the semaphore and maps the memory only after the migration. */
  @ParameterizedTest
  @ValueSource(strings = {"fork", "spawn", "forkserver"})
  void processesKeepSharingSemaphoresAndMemory(String method) throws IOException {
    Files.writeString(
        job.folder().resolve("share.py"),
        """
        import multiprocessing, os, sys, time
        def add(value, started, signal):
            started.release()
            assert signal.acquire(timeout=30)
            with value.get_lock():
                value.value += 1
        if __name__ == "__main__":
            context = multiprocessing.get_context(sys.argv[1])
            shared = (context.Value("i", 0), context.Semaphore(0), context.Semaphore(0))
            children = [context.Process(target=add, args=shared) for _ in range(2)]
            children[0].start()
            shared[1].acquire()
            print("ready", flush=True)
            while not os.path.exists("go"):
                time.sleep(0.02)
            children[1].start()
            for _ in children:
                shared[2].release()
            for child in children:
                child.join()
            print(shared[0].value)
        """);
    job.start("exec /usr/bin/python3 share.py " + method);

    assertThat(job.checkpoint().migrate("beta").migrate("gamma").finish()).isEqualTo("2\n");
  }

  @Test
  void jvmMigratesWithoutSpecialOptions() throws IOException {
    Files.writeString(
        job.folder().resolve("Main.java"),
        """
        void main() throws Exception {
          IO.println("ready");
          while (!Files.exists(Path.of("go"))) LockSupport.parkNanos(20_000_000);
          System.gc();
          IO.println("end");
        }
        """);
    job.start("exec java -Xmx64m -XX:TieredStopAtLevel=1 Main.java");

    assertThat(job.migrate("beta").finish()).isEqualTo("end\n");
  }

  @Test
  void bundlingLibrariesLeavesMappingsUnchanged() throws IOException {
    job.start(
        """
        py '
        libraries = lambda: [line[:25] for line in open("/proc/self/maps") if "/usr/" in line]
        before = libraries()
        ready()
        print(len(before) > 9, libraries() == before)'
        """);

    assertThat(job.sendCommand("carry\nkeep")).isEqualTo("kept");
    assertThat(job.sendCommand("carry\nsave")).isEqualTo("saved");
    assertThat(job.restore("gamma")).isEqualTo("up");
    assertThat(job.finish()).isEqualTo("True True\n");
  }

  @Test
  void deletedLibraryMigratesWithJob() throws IOException {
    Files.writeString(job.folder().resolve("lib.c"), "int n; int next(void) { return ++n; }");
    job.runOn("alpha", "gcc -shared -fPIC lib.c -o lib.so").ok();
    job.start(
        """
        py '
        import ctypes
        library = ctypes.CDLL("./lib.so")
        library.next()
        ready()
        print(library.next())'
        """);
    Files.delete(job.folder().resolve("lib.so"));

    assertThat(job.migrate("beta").migrate("alpha").finish()).isEqualTo("2\n");
  }

  @Test
  void jobSeesMountCreatedAfterStart() throws IOException {
    Prerequisites.assumeRoot();
    Path automounts = Files.createDirectory(job.folder().resolve("auto"));
    try (Installation root = new Installation()) {
      root.run(
              "sh",
              "-ec",
              "mount -t tmpfs none $0; mount --make-shared $0; mkdir $0/data",
              automounts.toString())
          .ok();
      try {
        job.start("ready; ls auto/data");
        root.run("sh", "-ec", "mount -t tmpfs none $0/data; : >$0/data/file", automounts.toString())
            .ok();

        assertThat(job.finish()).isEqualTo("file\n");
      } finally {
        root.run("umount", "--recursive", "--lazy", automounts.toString()).ok();
      }
    }
  }

  @Test
  void rootJobMigratesWithInotifyAndSeccomp() throws IOException {
    Prerequisites.assumeRoot();
    job.asCaller()
        .start(
            """
            py '
            import ctypes as c, struct
            linux = c.CDLL(None)
            watch = linux.inotify_init()
            os.mkdir("watched")
            linux.inotify_add_watch(watch, b"watched", 0x100)
            deny = [(0x20, 0, 0, 0), (0x15, 0, 1, 110), (6, 0, 0, 0x5002A), (6, 0, 0, 0x7FFF0000)]
            rules = c.create_string_buffer(b"".join(struct.pack("HBBI", *rule) for rule in deny))
            linux.prctl(38, 1, 0, 0, 0)
            program = struct.pack("HxxxxxxP", 4, c.addressof(rules))
            linux.prctl(22, 2, c.create_string_buffer(program))
            ready()
            open("watched/new", "w").close()
            print(len(os.read(watch, 99)), linux.getppid())'
            """);

    assertThat(job.migrate("beta").migrate("gamma").finish()).isEqualTo("32 -42\n");
  }

  /** CRIU 4.1 reads an option of every socket that newer kernels provide only for some kinds. */
  @Test
  void rootJobLoopbackConnectionMigratesIfCriuSupportsKernel() throws IOException {
    Prerequisites.assumeRoot();
    job.asCaller()
        .start(
            """
            py '
            import socket
            server = socket.create_server(("127.0.0.1", 0))
            one = socket.create_connection(server.getsockname())
            other = server.accept()[0]
            one.sendall(b"before ")
            try: one.getsockopt(socket.SOL_SOCKET, socket.SO_PASSCRED)
            except OSError: open("newer-kernel", "w").close()
            ready()
            one.sendall(b"after")
            one.close()
            print(other.makefile().read())'
            """);

    if (Files.exists(job.folder().resolve("newer-kernel"))
        && job.criuVersion().matches("(?s)Version: 4\\.[01]\\b.*")) {
      assertThat(job.sendCommand("save")).contains("need CRIU 4.2 or later on this kernel");
    } else {
      job.migrate("beta");
    }
    assertThat(job.finish()).isEqualTo("before after\n");
  }
}
