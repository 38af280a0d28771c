package dev.mosey.node.host.code;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;

import dev.mosey.policy.eligibility.ProcessCode;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * The executable memory of one process, as {@code /proc} lists it.
 *
 * @param files the programs and libraries
 * @param hasGeneratedCode true if the process can execute memory that no file determines
 * @param isMasked true if the process was started with {@link ProcessCode#MASK} in effect
 */
record MappedCode(Set<File> files, boolean hasGeneratedCode, boolean isMasked) {
  /** Captures the addresses, write permission, sharing, inode and path of executable mappings. */
  private static final Pattern MAPPING =
      Pattern.compile("(?md)^(\\p{XDigit}+)-(\\p{XDigit}+) .(.)x(.) \\S+ \\S+ (\\d+) *(.*)$");

  /** An executable stack holds only the trampolines of nested functions. */
  private static final Set<String> IGNORED = Set.of("[vdso]", "[vsyscall]", "[uprobes]", "[stack]");

  private static final Pattern EARLIER_TUNABLES =
      Pattern.compile("GLIBC_TUNABLES=(glibc\\.[^:\\x00]*+[:\\x00]){0,99}+");

  private static final int VDSO_BYTES_MAX = 32 << 10;
  private static final int AT_SECURE = 23;

  /** A mapped file, with its path as the process sees it. */
  record File(String path, long inode) {}

  /** Returns the children of all threads. The list is exact only while the process is stopped. */
  static List<Path> childrenOf(Path process) throws IOException {
    List<Path> children = new ArrayList<>();
    try (Stream<Path> threads = Files.list(process.resolve("task"))) {
      for (Path thread : threads.toList()) {
        try {
          Stream.of(read(thread, "children").split("\\s+"))
              .filter(pid -> !pid.isEmpty())
              .forEach(pid -> children.add(process.resolveSibling(pid)));
        } catch (NoSuchFileException exited) {
          // The thread's children now belong to another thread.
        }
      }
    }
    return children;
  }

  /**
   * Reads a process's directory in {@code /proc}.
   *
   * @param root the prefix of all paths, which is not empty in a chroot
   */
  static MappedCode of(Path process, String root) throws IOException {
    Set<File> files = new LinkedHashSet<>();
    boolean hasGeneratedCode = false;
    String maps = new String(Files.readAllBytes(process.resolve("maps")), UTF_8);
    for (MatchResult mapping : MAPPING.matcher(maps).results().toList()) {
      String path = mapping.group(6);
      if (IGNORED.contains(path) || (path.isEmpty() && isFormerVdso(process, mapping))) {
        continue;
      }
      boolean isShared = mapping.group(4).equals("s");
      if (!path.startsWith("/") || isShared) {
        hasGeneratedCode = true;
      } else {
        hasGeneratedCode |= mapping.group(3).equals("w");
        files.add(new File(withoutPrefix(path, root), Long.parseUnsignedLong(mapping.group(5))));
      }
    }
    return new MappedCode(files, hasGeneratedCode, !files.isEmpty() && isMasked(process));
  }

  /** Returns the process's initial {@code HOME}, or "". */
  static String homeOf(Path process) throws IOException {
    String environment = new String(Files.readAllBytes(process.resolve("environ")), UTF_8);
    return Stream.of(environment.split("\0"))
        .filter(variable -> variable.startsWith("HOME="))
        .findFirst()
        .orElse("HOME=")
        .substring("HOME=".length());
  }

  static String withoutPrefix(String path, String prefix) {
    return path.startsWith(prefix + "/") ? path.substring(prefix.length()) : path;
  }

  /** After a restore on another kernel, CRIU keeps the old vDSO as anonymous memory. */
  private static boolean isFormerVdso(Path process, MatchResult mapping) {
    long start = Long.parseUnsignedLong(mapping.group(1), 16);
    long size = Long.parseUnsignedLong(mapping.group(2), 16) - start;
    if (size > VDSO_BYTES_MAX || mapping.group(3).equals("w")) {
      return false;
    }
    try (RandomAccessFile memory = new RandomAccessFile(process.resolve("mem").toFile(), "r")) {
      byte[] bytes = new byte[(int) size];
      memory.seek(start);
      memory.readFully(bytes);
      String text = new String(bytes, ISO_8859_1);
      return text.startsWith("\177ELF") && text.contains("\0linux-vdso.so.1\0");
    } catch (IOException e) {
      return false;
    }
  }

  /**
   * glibc obeys the last such entry, and none in a setuid program. Older versions replace the
   * variable's colons by null bytes.
   */
  private static boolean isMasked(Path process) throws IOException {
    String environment = "\0" + read(process, "environ") + "\0";
    int variable = environment.indexOf("\0GLIBC_TUNABLES=");
    int entry = environment.lastIndexOf("glibc.cpu.hwcaps=");
    return variable >= 0
        && entry > variable
        && EARLIER_TUNABLES.matcher(environment).region(variable + 1, entry).matches()
        && Stream.of(ProcessCode.MASK, ProcessCode.EARLIER_MASK)
            .flatMap(mask -> Stream.of(mask + "\0", mask + ":"))
            .anyMatch(mask -> environment.startsWith(mask, entry))
        && !isSetuid(process);
  }

  private static boolean isSetuid(Path process) throws IOException {
    ByteBuffer vector =
        ByteBuffer.wrap(Files.readAllBytes(process.resolve("auxv"))).order(ByteOrder.LITTLE_ENDIAN);
    while (vector.remaining() >= 2 * Long.BYTES) {
      long type = vector.getLong();
      if (vector.getLong() != 0 && type == AT_SECURE) {
        return true;
      }
    }
    return false;
  }

  static String read(Path directory, String name) throws IOException {
    return new String(Files.readAllBytes(directory.resolve(name)), ISO_8859_1);
  }
}
