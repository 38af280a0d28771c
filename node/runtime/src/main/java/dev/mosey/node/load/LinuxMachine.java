package dev.mosey.node.load;

import dev.mosey.node.kernel.KernelFile;
import dev.mosey.node.kernel.KernelText;
import dev.mosey.node.kernel.RunQueue;
import dev.mosey.policy.owner.GuestAdmission.Sample;
import dev.mosey.protocol.id.Sha256;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;

/**
 * Samples a Linux machine from {@code loadavg} (the run queue), {@code meminfo}, {@code pressure/*}
 * and cgroup limits. The files stay open, so a sample takes a few hundred microseconds. Not
 * thread-safe.
 */
public final class LinuxMachine implements MachineProbe {
  private static final int SAMPLES_PER_LIMIT_REFRESH = 30;
  private static final int ID_CHARACTERS = 12;

  private final Path procRoot;
  private final KernelFile loadAverage;
  private final KernelFile meminfo;
  private final KernelFile cpuPressureFile;
  private final KernelFile memoryPressureFile;
  private final KernelFile ioPressureFile;
  private final CgroupLimits limits;
  private final String machineId;
  private int cores;
  private int sampleCount;

  /** Creates a probe for the local machine. Simulated machines have a procfs of their own. */
  public LinuxMachine() {
    this(Path.of(System.getenv().getOrDefault("MOSEY_PROCFS", "/proc")), Path.of("/sys/fs/cgroup"));
  }

  /** Creates a probe that reads the given procfs and cgroup trees. */
  LinuxMachine(Path procRoot, Path cgroupRoot) {
    this.procRoot = procRoot;
    this.loadAverage = new KernelFile(procRoot.resolve("loadavg"));
    this.meminfo = new KernelFile(procRoot.resolve("meminfo"));
    this.cpuPressureFile = new KernelFile(procRoot.resolve("pressure/cpu"));
    this.memoryPressureFile = new KernelFile(procRoot.resolve("pressure/memory"));
    this.ioPressureFile = new KernelFile(procRoot.resolve("pressure/io"));
    this.limits = new CgroupLimits(procRoot, cgroupRoot);
    this.machineId = readMachineId();
    this.cores = RunQueue.countCores(procRoot);
  }

  /** Returns the kernel's host name, or {@code localhost} if it cannot be read. */
  public static String hostName() {
    try {
      return Files.readString(Path.of("/proc/sys/kernel/hostname")).strip();
    } catch (IOException e) {
      return "localhost";
    }
  }

  @Override
  public Sample sample() {
    if (++sampleCount % SAMPLES_PER_LIMIT_REFRESH == 0) {
      limits.refresh();
      cores = RunQueue.countCores(procRoot);
    }
    String loadAverageText = loadAverage.read();
    String memoryText = meminfo.read();
    double cpuPressure = pressure("cpu", cpuPressureFile);
    double memoryPressure = pressure("memory", memoryPressureFile);
    double ioPressure = pressure("io", ioPressureFile);
    long totalMb = effectiveMb(memoryText, "MemTotal:", limits.memoryMb());
    long freeMb = effectiveMb(memoryText, "MemAvailable:", limits.memoryFreeMb());
    long swapMb = effectiveMb(memoryText, "SwapTotal:", limits.swapMb());
    long swapFreeMb = effectiveMb(memoryText, "SwapFree:", limits.swapFreeMb());
    List<String> readErrors = new ArrayList<>();
    for (KernelFile file :
        List.of(loadAverage, meminfo, cpuPressureFile, memoryPressureFile, ioPressureFile)) {
      if (file.failure() != null) {
        readErrors.add(file.failure());
      }
    }
    readErrors.addAll(limits.readErrors());
    return new Sample(
        RunQueue.parseRunnable(loadAverageText),
        cores,
        limits.cores() < cores ? limits.cores() : 0,
        totalMb,
        Math.min(freeMb, totalMb),
        swapMb,
        Math.min(swapFreeMb, swapMb),
        cpuPressure,
        memoryPressure,
        ioPressure,
        machineId,
        readErrors);
  }

  /**
   * Returns the pressure of the cgroups that limit this node, or else that of the whole machine.
   */
  private double pressure(String resource, KernelFile machineFile) {
    double cgroupPressure = limits.pressure(resource);
    return cgroupPressure >= 0 ? cgroupPressure : KernelText.parsePressure(machineFile.read());
  }

  /** Returns the smaller of a meminfo value and the cgroup limit, or 0 if neither is known. */
  private static long effectiveMb(String text, String key, long limitMb) {
    long kib = text == null ? -1 : KernelText.valueAfter(text, key);
    long resultMb = Math.min(kib < 0 ? Long.MAX_VALUE : kib / 1024, limitMb);
    return resultMb == Long.MAX_VALUE ? 0 : resultMb;
  }

  /**
   * Hashes the kernel's boot id, so that nodes on one machine recognise each other without
   * revealing it.
   */
  private String readMachineId() {
    try {
      byte[] bootId = Files.readAllBytes(procRoot.resolve("sys/kernel/random/boot_id"));
      byte[] hash = Sha256.newDigest().digest(bootId);
      return HexFormat.of().formatHex(hash).substring(0, ID_CHARACTERS);
    } catch (IOException e) {
      return null;
    }
  }

  @Override
  public void close() {
    List.of(loadAverage, meminfo, cpuPressureFile, memoryPressureFile, ioPressureFile)
        .forEach(KernelFile::close);
    limits.close();
  }
}
