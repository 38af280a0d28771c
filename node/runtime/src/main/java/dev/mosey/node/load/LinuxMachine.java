package dev.mosey.node.load;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.stream.Stream;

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

  /** Creates a probe for the local machine. */
  public LinuxMachine() {
    this(Path.of("/proc"), Path.of("/sys/fs/cgroup"));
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
    this.cores = countCores(procRoot);
  }

  /** Returns the kernel's host name, or {@code localhost} if it cannot be read. */
  public static String hostName() {
    try {
      return Files.readString(Path.of("/proc/sys/kernel/hostname")).strip();
    } catch (IOException e) {
      return "localhost";
    }
  }

  /**
   * Returns the runnable threads per core: the current count or the one-minute average, whichever
   * is higher.
   */
  public static double runnablePerCore() {
    return runnablePerCore(Path.of("/proc"));
  }

  static double runnablePerCore(Path procRoot) {
    try (KernelFile file = new KernelFile(procRoot.resolve("loadavg"))) {
      String text = file.read();
      double minuteAverage = text == null ? 0 : KernelText.parseLong(text.split("[. ]")[0]);
      return Math.max(minuteAverage, parseRunnable(text)) / countCores(procRoot);
    }
  }

  @Override
  public Sample sample() {
    if (++sampleCount % SAMPLES_PER_LIMIT_REFRESH == 0) {
      limits.refresh();
      cores = countCores(procRoot);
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
        parseRunnable(loadAverageText),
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

  /**
   * Parses the runnable count and excludes this thread: {@code 0.20 0.18 0.12 3/80 11206} yields 2.
   */
  private static int parseRunnable(String text) {
    if (text == null) {
      return 0;
    }
    String[] fields = text.split(" ");
    int slash = fields.length > 3 ? fields[3].indexOf('/') : -1;
    return slash < 0
        ? 0
        : (int) Math.max(0, KernelText.parseLong(fields[3].substring(0, slash)) - 1);
  }

  /** Returns the smaller of a meminfo value and the cgroup limit, or 0 if neither is known. */
  private static long effectiveMb(String text, String key, long limitMb) {
    long kib = text == null ? -1 : KernelText.valueAfter(text, key);
    long resultMb = Math.min(kib < 0 ? Long.MAX_VALUE : kib / 1024, limitMb);
    return resultMb == Long.MAX_VALUE ? 0 : resultMb;
  }

  private static int countCores(Path procRoot) {
    try (Stream<String> lines = Files.lines(procRoot.resolve("stat"), StandardCharsets.US_ASCII)) {
      long count = lines.filter(line -> line.matches("cpu\\d+ .*")).count();
      if (count > 0) {
        return (int) count;
      }
    } catch (IOException | RuntimeException e) {
      // Fall back to the JVM's processor count.
    }
    return Runtime.getRuntime().availableProcessors();
  }

  /**
   * Hashes the kernel's boot id, so that nodes on one machine recognise each other without
   * revealing it.
   */
  private String readMachineId() {
    try {
      byte[] bootId = Files.readAllBytes(procRoot.resolve("sys/kernel/random/boot_id"));
      byte[] hash = MessageDigest.getInstance("SHA-256").digest(bootId);
      return HexFormat.of().formatHex(hash).substring(0, ID_CHARACTERS);
    } catch (IOException e) {
      return null;
    } catch (NoSuchAlgorithmException e) {
      throw new IllegalStateException("every JDK has SHA-256", e);
    }
  }

  @Override
  public void close() {
    List.of(loadAverage, meminfo, cpuPressureFile, memoryPressureFile, ioPressureFile)
        .forEach(KernelFile::close);
    limits.close();
  }
}
