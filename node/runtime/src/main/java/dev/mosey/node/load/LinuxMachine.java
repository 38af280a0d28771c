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
  private static final int LIMITS_EVERY = 30;
  private static final int ID_CHARACTERS = 12;

  private final Path processRoot;
  private final KernelFile loadAverage;
  private final KernelFile memory;
  private final KernelFile pressureCpu;
  private final KernelFile pressureMemory;
  private final KernelFile pressureIo;
  private final CgroupLimits limits;
  private final String id;
  private int cores;
  private int samples;

  /** Creates a probe for the local machine. */
  public LinuxMachine() {
    this(Path.of("/proc"), Path.of("/sys/fs/cgroup"));
  }

  /** Creates a probe that reads the given procfs and cgroup trees. */
  LinuxMachine(Path processRoot, Path cgroupRoot) {
    this.processRoot = processRoot;
    this.loadAverage = new KernelFile(processRoot.resolve("loadavg"));
    this.memory = new KernelFile(processRoot.resolve("meminfo"));
    this.pressureCpu = new KernelFile(processRoot.resolve("pressure/cpu"));
    this.pressureMemory = new KernelFile(processRoot.resolve("pressure/memory"));
    this.pressureIo = new KernelFile(processRoot.resolve("pressure/io"));
    this.limits = new CgroupLimits(processRoot, cgroupRoot);
    this.id = identify();
    this.cores = countCores(processRoot);
  }

  /** Returns the kernel's host name, or {@code localhost} if it cannot be read. */
  public static String hostName() {
    try {
      return Files.readString(Path.of("/proc/sys/kernel/hostname")).strip();
    } catch (IOException unreadable) {
      return "localhost";
    }
  }

  /**
   * Returns the runnable threads per core: the current count or the one-minute average, whichever
   * is higher.
   */
  public static double crowd() {
    return crowd(Path.of("/proc"));
  }

  static double crowd(Path processRoot) {
    try (KernelFile file = new KernelFile(processRoot.resolve("loadavg"))) {
      String text = file.read();
      double lately = text == null ? 0 : KernelText.number(text.split("[. ]")[0]);
      return Math.max(lately, running(text)) / countCores(processRoot);
    }
  }

  @Override
  public Sample sample() {
    if (++samples % LIMITS_EVERY == 0) {
      limits.read();
      cores = countCores(processRoot);
    }
    String average = loadAverage.read();
    String memoryText = memory.read();
    double cpu = pressure("cpu", pressureCpu);
    double memoryPressure = pressure("memory", pressureMemory);
    double io = pressure("io", pressureIo);
    long total = leastMb(memoryText, "MemTotal:", limits.memoryMb());
    long free = leastMb(memoryText, "MemAvailable:", limits.memoryFreeMb());
    long swap = leastMb(memoryText, "SwapTotal:", limits.swapMb());
    long swapFree = leastMb(memoryText, "SwapFree:", limits.swapFreeMb());
    List<String> unread = new ArrayList<>();
    for (KernelFile file : List.of(loadAverage, memory, pressureCpu, pressureMemory, pressureIo)) {
      if (file.failure() != null) {
        unread.add(file.failure());
      }
    }
    unread.addAll(limits.unread());
    return new Sample(
        running(average),
        cores,
        limits.cores() < cores ? limits.cores() : 0,
        total,
        Math.min(free, total),
        swap,
        Math.min(swapFree, swap),
        cpu,
        memoryPressure,
        io,
        id,
        unread);
  }

  /**
   * Returns the pressure of the cgroups that limit this node, or else that of the whole machine.
   */
  private double pressure(String resource, KernelFile machine) {
    double here = limits.pressure(resource);
    return here >= 0 ? here : KernelText.pressure(machine.read());
  }

  /**
   * Parses the runnable count and excludes this thread: {@code 0.20 0.18 0.12 3/80 11206} yields 2.
   */
  private static int running(String text) {
    if (text == null) {
      return 0;
    }
    String[] words = text.split(" ");
    int slash = words.length > 3 ? words[3].indexOf('/') : -1;
    return slash < 0 ? 0 : (int) Math.max(0, KernelText.number(words[3].substring(0, slash)) - 1);
  }

  /** Returns the smaller of a meminfo value and the cgroup limit, or 0 if neither is known. */
  private static long leastMb(String text, String word, long limitMb) {
    long kib = text == null ? -1 : KernelText.after(text, word);
    long least = Math.min(kib < 0 ? Long.MAX_VALUE : kib / 1024, limitMb);
    return least == Long.MAX_VALUE ? 0 : least;
  }

  private static int countCores(Path processRoot) {
    try (Stream<String> lines =
        Files.lines(processRoot.resolve("stat"), StandardCharsets.US_ASCII)) {
      long found = lines.filter(line -> line.matches("cpu\\d+ .*")).count();
      if (found > 0) {
        return (int) found;
      }
    } catch (IOException | RuntimeException unreadable) {
      // Fall back to the JVM's processor count.
    }
    return Runtime.getRuntime().availableProcessors();
  }

  /**
   * Hashes the kernel's boot id, so that nodes on one machine recognise each other without
   * revealing it.
   */
  private String identify() {
    try {
      byte[] boot = Files.readAllBytes(processRoot.resolve("sys/kernel/random/boot_id"));
      byte[] hash = MessageDigest.getInstance("SHA-256").digest(boot);
      return HexFormat.of().formatHex(hash).substring(0, ID_CHARACTERS);
    } catch (IOException unreadable) {
      return null;
    } catch (NoSuchAlgorithmException missing) {
      throw new IllegalStateException("every JDK has SHA-256", missing);
    }
  }

  @Override
  public void close() {
    List.of(loadAverage, memory, pressureCpu, pressureMemory, pressureIo)
        .forEach(KernelFile::close);
    limits.close();
  }
}
