package dev.mosey.node.keeper;

import dev.mosey.node.keeper.KeeperTestSupport.Recorder;
import dev.mosey.node.load.LinuxMachine;
import dev.mosey.node.load.MachineProbe;
import dev.mosey.protocol.job.Resources;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;

/**
 * Stands in for the daemon inside the machine of {@link EmulatedCgroupsTest}, and fails with an
 * error if the kernel does not enforce the limits. Never run it elsewhere: it exhausts the memory.
 */
final class CgroupScenarios {
  private static final String BUSY = "echo; while :; do :; done";
  private static final int KILLED = 9;

  private final Keeper keeper =
      KeeperTestSupport.startNativeKeeper(KeeperTestSupport.settings(Duration.ofHours(1)), "vm");
  private WorkloadCgroups cgroups;
  private int jobCount;

  private record Job(KeeperWorkload workload, Recorder recorder, Path cgroup) {
    long pid() {
      return recorder.started.join();
    }

    long cpuMillis() {
      return ProcessHandle.of(pid())
          .orElseThrow()
          .info()
          .totalCpuDuration()
          .orElseThrow()
          .toMillis();
    }

    boolean wasKilled() {
      return recorder.exited.isDone() && recorder.awaitExit().value() == KILLED;
    }
  }

  /** The argument is the expected parent of the jobs' cgroups. */
  public static void main(String[] arguments) throws IOException {
    CgroupScenarios scenarios = new CgroupScenarios();
    try (Keeper _ = scenarios.keeper) {
      scenarios.reloadWhileForking(Path.of(arguments[0]));
      scenarios.shareCpu();
      scenarios.readMappedFile();
      scenarios.runOutOfMemory();
    }
    try (LinuxMachine machine = new LinuxMachine()) {
      MachineProbe.Sample sample = machine.sample();
      System.out.println(sample.limitCores() + " cores, " + sample.memoryTotalMb() + " MB");
    }
  }

  private void reloadWhileForking(Path parent) throws IOException {
    Job forking = start(/* cgroup= */ null, "echo; while :; do (sleep 0.2 &); sleep 0.05; done");
    cgroups = WorkloadCgroups.open("alpha", 5);
    check(cgroups.hasCpuController(), "no CPU controller: " + cgroups.unavailableReason());
    Job limited = submit(1, 50, "exec /share/memory 1");
    check(
        Files.readAllLines(limited.cgroup().resolve("cgroup.procs")).contains("" + limited.pid()),
        "the job did not join its cgroup");
    for (int reload = 0; reload < 30; reload++) {
      cgroups = WorkloadCgroups.open("alpha", 5);
      Path adopted = cgroups.adopt("job-1", Resources.of(1, 50));
      check(parent.resolve("job-1").equals(adopted), "reload " + reload + " found " + adopted);
    }
    stop(forking, limited);
  }

  private void shareCpu() {
    Job large = submit(4, 0, BUSY);
    Job small = submit(2, 0, BUSY);
    Job plain = submit(1, 0, BUSY);
    cgroups.updateSharedWeight(3);
    List<Job> jobs = List.of(large, small, plain);
    long[] before = jobs.stream().mapToLong(Job::cpuMillis).toArray();
    await(() -> large.cpuMillis() - before[0] > 4000);
    double largeMillis = (double) (large.cpuMillis() - before[0]);
    double toSmall = largeMillis / (small.cpuMillis() - before[1]);
    double toPlain = largeMillis / (plain.cpuMillis() - before[2]);
    check(toSmall > 1.6 && toSmall < 2.5, "CPU ratio of 4 cores to 2: " + toSmall);
    // The plain job can also use the idle daemon's share.
    check(toPlain > 1.6 && toPlain < 8, "CPU ratio of 4 cores to 1: " + toPlain);
    stop(large, small, plain);
  }

  private void readMappedFile() {
    String script = "f=$(mktemp); truncate -s 120M $f; exec /share/memory 120 $f";
    Job limited = submit(1, 40, script);
    check(!limited.recorder().exited.isDone(), "the page cache was not reclaimed");
    Job polled = submit(1, 0, script);
    long bytes = WorkloadMemory.of(polled.pid());
    check(bytes > 0 && bytes < 10 << 20, "polling measured " + bytes + " bytes");
    stop(limited, polled);
  }

  private void runOutOfMemory() {
    Job greedy = submit(1, 40, "/share/memory 80; echo survived");
    check(greedy.wasKilled(), "the limit did not kill the whole job");
    check(WorkloadCgroups.wasKilledAtLimit(greedy.cgroup()), "the limit was not blamed");
    Job victim = submit(1, 4096, "exec /share/memory 2000");
    check(victim.wasKilled(), "the machine did not run out of memory");
    check(
        !WorkloadCgroups.wasKilledAtLimit(victim.cgroup()), "the job was blamed for the shortage");
    stop(greedy, victim);
  }

  private Job submit(int cores, int memoryMb, String script) {
    return start(cgroups.create("job-" + ++jobCount, Resources.of(cores, memoryMb)), script);
  }

  /** Returns when the script has printed something or exited. */
  private Job start(Path cgroup, String script) {
    Map<String, String> environment =
        cgroup == null ? Map.of() : Map.of(WorkloadSpec.CGROUP, cgroup.toString());
    Recorder recorder = new Recorder();
    WorkloadSpec spec = WorkloadSpec.of("/bin/sh", "-c", script).environment(environment).build();
    Job job = new Job(keeper.spawn(spec, recorder), recorder, cgroup);
    await(() -> recorder.bytes(WorkloadStream.STDOUT).length > 0 || recorder.exited.isDone());
    return job;
  }

  private void stop(Job... jobs) {
    for (Job job : jobs) {
      job.workload().kill();
      await(job.recorder().exited::isDone);
      if (job.cgroup() != null) {
        cgroups.remove(job.cgroup());
        check(!Files.exists(job.cgroup()), job.cgroup() + " was not removed");
      }
    }
  }

  /** Polls rarely, because this JVM competes with the jobs for one emulated CPU. */
  private static void await(BooleanSupplier condition) {
    for (int polls = 0; !condition.getAsBoolean(); polls++) {
      check(polls < 600, "timed out");
      LockSupport.parkNanos(500_000_000);
    }
  }

  private static void check(boolean condition, String failure) {
    if (!condition) {
      throw new AssertionError(failure);
    }
  }
}
