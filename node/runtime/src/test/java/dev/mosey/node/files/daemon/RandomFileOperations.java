package dev.mosey.node.files.daemon;

import dev.mosey.linux.Flags;
import dev.mosey.linux.Libc;
import dev.mosey.linux.NativeBuffer;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.List;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.TreeSet;

/**
 * Applies the same seeded operations to a directory on a mount and to a local one, and exits with
 * status 1 at the first difference. Some operations bypass the mount, as a program on the home
 * does.
 */
final class RandomFileOperations {
  private static final List<String> PATHS =
      List.of(
          "a",
          "b",
          "c",
          "\u00ff \n",
          "d",
          "d/a",
          "d/b",
          "d/e",
          "d/e/a",
          "f",
          "f/a",
          "x".repeat(256));
  private static final int[] OPEN_FLAGS = {
    Flags.O_RDONLY,
    Flags.O_RDWR,
    Flags.O_RDWR | Flags.O_CREAT,
    Flags.O_RDWR | Flags.O_CREAT | Flags.O_EXCL,
    Flags.O_WRONLY | Flags.O_CREAT | Flags.O_TRUNC,
    Flags.O_RDWR | Flags.O_CREAT | Flags.O_APPEND
  };
  private static final int SLOTS = 6;
  private static final int BYTES_MAX = 700_000;

  private final NativeBuffer firstBuffer = new NativeBuffer(4096);
  private final NativeBuffer secondBuffer = new NativeBuffer(4096);
  private final NativeBuffer data = new NativeBuffer(BYTES_MAX);
  private final long[] descriptors = new long[SLOTS];

  private RandomFileOperations() {
    Arrays.fill(descriptors, -1);
  }

  /** Takes the mounted directory, its real path, the local directory, a seed and a count. */
  public static void main(String[] arguments) {
    RandomFileOperations mounted = new RandomFileOperations();
    RandomFileOperations local = new RandomFileOperations();
    SplittableRandom seeds = new SplittableRandom(Long.parseLong(arguments[3]));
    int succeeded = 0;
    for (int step = 0; step < Integer.parseInt(arguments[4]); step++) {
      long seed = seeds.nextLong();
      boolean isOnHome = seeds.nextInt(8) == 0;
      if (isOnHome) {
        mounted.barrier(arguments[0]);
      }
      String actual = mounted.apply(arguments[isOnHome ? 1 : 0], seed, isOnHome);
      String expected = local.apply(arguments[2], seed, isOnHome);
      if (isOnHome) {
        mounted.barrier(arguments[0]);
      }
      if (!actual.equals(expected)) {
        System.out.println("step " + step + ": " + actual + " instead of " + expected);
        System.exit(1);
      }
      succeeded += expected.contains("= -") ? 0 : 1;
    }
    System.out.println("succeeded " + succeeded);
  }

  /** Acquiring a lock is a barrier in both directions. */
  private void barrier(String root) {
    long file = Libc.OPEN.call(firstBuffer.putName(root + ".lock"), Flags.O_RDONLY);
    Libc.FLOCK.call(file, 1);
    Libc.CLOSE.call(file);
  }

  private String apply(String root, long seed, boolean isOnHome) {
    SplittableRandom random = new SplittableRandom(seed);
    String name = PATHS.get(random.nextInt(PATHS.size()));
    String otherName = PATHS.get(random.nextInt(PATHS.size()));
    long path = firstBuffer.putName(root + "/" + name);
    long otherPath = secondBuffer.putName(root + "/" + otherName);
    int kind = random.nextInt(isOnHome ? 10 : 24);
    Object result =
        kind < 10
            ? changeByPath(kind, path, otherPath, otherName, random)
            : accessFile(kind, path, random);
    return (isOnHome ? "home " : "") + kind + " " + name + " " + otherName + " = " + result;
  }

  private long changeByPath(
      int kind, long path, long otherPath, String otherName, SplittableRandom random) {
    int cwd = Flags.AT_FDCWD;
    return switch (kind) {
      case 0 -> Libc.MKDIRAT.tryCall(cwd, path, 0750);
      case 1 -> Libc.UNLINKAT.tryCall(cwd, path, random.nextBoolean() ? 0 : Flags.AT_REMOVEDIR);
      case 2, 3 -> Libc.RENAMEAT2.tryCall(cwd, path, cwd, otherPath, random.nextInt(3));
      case 4 -> Libc.LINKAT.tryCall(cwd, path, cwd, otherPath, 0);
      case 5 ->
          random.nextInt(4) > 0
              ? Libc.UNLINKAT.tryCall(cwd, path, 0)
              : Libc.SYMLINKAT.tryCall(secondBuffer.putName(otherName), cwd, path);
      case 6 -> Libc.CHMOD.tryCall(path, 0700 | random.nextInt(0100));
      case 7 -> Libc.TRUNCATE.tryCall(path, size(random));
      default -> {
        long file = Libc.OPEN.tryCall(path, Flags.O_WRONLY | Flags.O_CREAT, 0640);
        long written = file < 0 ? file : write(file, random);
        Libc.CLOSE.tryCall(file);
        yield written;
      }
    };
  }

  private Object accessFile(int kind, long path, SplittableRandom random) {
    int slot = random.nextInt(SLOTS);
    long file = descriptors[slot];
    return switch (kind) {
      case 10, 11, 12 -> {
        Libc.CLOSE.tryCall(file);
        long opened = Libc.OPEN.tryCall(path, OPEN_FLAGS[random.nextInt(OPEN_FLAGS.length)], 0644);
        descriptors[slot] = Math.max(-1, opened);
        yield Math.min(0, opened);
      }
      case 13, 14, 15 -> write(file, random);
      case 16, 17 -> read(file, size(random), size(random));
      case 18 ->
          random.nextBoolean()
              ? Libc.FTRUNCATE.tryCall(file, size(random))
              : Libc.FALLOCATE.tryCall(file, 0, size(random), 1L + size(random));
      case 19 -> stat(file, secondBuffer.putName(""), Flags.AT_EMPTY_PATH);
      case 20, 21 -> stat(Flags.AT_FDCWD, path, Flags.AT_SYMLINK_NOFOLLOW);
      default -> readWhole(path);
    };
  }

  private static int size(SplittableRandom random) {
    return random.nextInt(random.nextInt(4) == 0 ? BYTES_MAX : 9_000);
  }

  private long write(long file, SplittableRandom random) {
    byte[] bytes = new byte[size(random)];
    random.nextBytes(bytes);
    data.bytes().put(0, bytes);
    secondBuffer.bytes().putLong(0, data.address()).putLong(8, bytes.length);
    return Libc.PWRITEV2.tryCall(file, secondBuffer.address(), 1, size(random), 0);
  }

  private String read(long file, int offset, int length) {
    long count = Libc.PREAD.tryCall(file, data.address(), length, offset);
    return count + " #" + Arrays.hashCode(data.copy(0, (int) Math.max(0, count)));
  }

  private String readWhole(long path) {
    long file = Libc.OPEN.tryCall(path, Flags.O_RDONLY);
    if (file < 0) {
      return Long.toString(file);
    }
    ByteBuffer bytes = data.bytes();
    long size = Libc.SYSCALL.tryCall(Flags.SYS_GETDENTS64, file, data.address(), 32_768);
    Set<String> names = new TreeSet<>();
    for (int offset = 0; offset < size; offset += bytes.getShort(offset + 16)) {
      names.add(data.nameAt(offset + 19) + ":" + bytes.get(offset + 18));
    }
    String content = size < 0 ? read(file, 0, BYTES_MAX) : names.toString();
    Libc.CLOSE.call(file);
    return content;
  }

  private String stat(long directory, long path, int flags) {
    long error = Libc.STATX.tryCall(directory, path, flags, 0x7ff, data.address());
    ByteBuffer stat = data.bytes();
    int mode = Short.toUnsignedInt(stat.getShort(28));
    return error < 0
        ? Long.toString(error)
        : "mode "
            + Integer.toOctalString(mode)
            + ((mode & Flags.S_IFMT) == Flags.S_IFDIR
                ? ""
                : " links " + stat.getInt(16) + " size " + stat.getLong(40));
  }
}
