package dev.mosey.node.user;

import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.FunctionDescriptor;
import java.lang.foreign.Linker;
import java.lang.foreign.MemoryLayout;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.lang.invoke.MethodHandle;
import java.util.List;

/**
 * Switches the credentials with which the calling thread accesses files. Linux keeps credentials
 * per thread only at the system call level: the C library's {@code setgroups} would change all
 * threads.
 *
 * <p>A thread with a user's credentials has none of root's capabilities, so it cannot even exceed a
 * quota. Its real and effective user IDs remain root's, so the user can neither signal nor trace
 * it. Its real group ID is the user's, which keeps it out of root's private FUSE mounts.
 */
final class ThreadCredentials {
  private static final int CAPABILITY_VERSION = 0x20080522;

  /** Two groups of 32 capabilities, each with an effective, a permitted and an inheritable mask. */
  private static final int CAPABILITY_WORDS = 6;

  /** Given this invalid ID, setfsuid and setfsgid change nothing and return the current ID. */
  private static final int QUERY_ID = -1;

  private static final MethodHandle SETFSUID = linkFunction("setfsuid", ValueLayout.JAVA_INT);
  private static final MethodHandle SETFSGID = linkFunction("setfsgid", ValueLayout.JAVA_INT);
  private static final MethodHandle CAPGET =
      linkFunction("capget", ValueLayout.ADDRESS, ValueLayout.ADDRESS);
  private static final MethodHandle CAPSET =
      linkFunction("capset", ValueLayout.ADDRESS, ValueLayout.ADDRESS);
  private static final MethodHandle SYSCALL = linkSyscall();

  private ThreadCredentials() {}

  @SuppressWarnings("restricted") // fixed signatures, checked by the tests
  private static MethodHandle linkFunction(String name, MemoryLayout... arguments) {
    Linker linker = Linker.nativeLinker();
    return linker.downcallHandle(
        linker.defaultLookup().findOrThrow(name),
        FunctionDescriptor.of(ValueLayout.JAVA_INT, arguments));
  }

  @SuppressWarnings("restricted") // fixed signature, checked by the tests
  private static MethodHandle linkSyscall() {
    Linker linker = Linker.nativeLinker();
    return linker.downcallHandle(
        linker.defaultLookup().findOrThrow("syscall"),
        FunctionDescriptor.of(
            ValueLayout.JAVA_LONG,
            ValueLayout.JAVA_LONG,
            ValueLayout.JAVA_LONG,
            ValueLayout.ADDRESS),
        Linker.Option.firstVariadicArg(1));
  }

  /** Returns the system call number of {@code setgroups}, or 0 on an unknown architecture. */
  private static long setgroupsSyscallNumber() {
    return switch (System.getProperty("os.arch")) {
      case "amd64" -> 116;
      case "aarch64", "riscv64" -> 159;
      case "ppc64le" -> 81;
      case "s390x" -> 206;
      default -> 0;
    };
  }

  /**
   * Switches to a user's credentials. The daemon must run as root.
   *
   * @throws IOException if the switch fails; {@link #restore} must still be called
   */
  static void assume(int uid, int gid, List<Integer> groups) throws IOException {
    boolean succeeded =
        setGroups(groups)
            && setRealGroup(gid)
            && setFsId(SETFSGID, gid)
            && setFsId(SETFSUID, uid)
            && setCapabilities(uid == 0);
    if (!succeeded) {
      throw new IOException("cannot access files as another user: the daemon must run as root");
    }
  }

  /**
   * Restores the daemon's credentials. Returns false on failure, in which case the thread must
   * exit.
   */
  static boolean restore() {
    return setCapabilities(true)
        && setFsId(SETFSUID, 0)
        && setRealGroup(0)
        && setFsId(SETFSGID, 0)
        && setGroups(List.of());
  }

  /** Permanently switches all threads of this process to a user, who then may signal it. */
  static void dropProcessPrivileges(int uid, int gid, List<Integer> groups) throws IOException {
    boolean succeeded;
    try (Arena arena = Arena.ofConfined()) {
      MemorySegment groupIds =
          arena.allocateFrom(
              ValueLayout.JAVA_INT, groups.stream().mapToInt(Integer::intValue).toArray());
      succeeded =
          (int)
                      linkFunction("setgroups", ValueLayout.JAVA_LONG, ValueLayout.ADDRESS)
                          .invokeExact((long) groups.size(), groupIds)
                  == 0
              && (int) linkFunction("setgid", ValueLayout.JAVA_INT).invokeExact(gid) == 0
              && (int) linkFunction("setuid", ValueLayout.JAVA_INT).invokeExact(uid) == 0;
    } catch (Throwable e) {
      throw new IllegalStateException(e);
    }
    if (!succeeded) {
      throw new IOException("cannot switch to user ID " + uid);
    }
  }

  /** Calls {@code setregid(gid, -1)}, which also resets the file system group ID. */
  private static boolean setRealGroup(int gid) {
    long syscallNumber =
        switch (System.getProperty("os.arch")) {
          case "amd64" -> 114;
          case "aarch64", "riscv64" -> 143;
          case "ppc64le" -> 71;
          case "s390x" -> 204;
          default -> 0;
        };
    try {
      return syscallNumber != 0
          && (long) SYSCALL.invokeExact(syscallNumber, (long) gid, MemorySegment.ofAddress(-1))
              == 0;
    } catch (Throwable e) {
      throw new IllegalStateException(e);
    }
  }

  private static boolean setGroups(List<Integer> groups) {
    try (Arena arena = Arena.ofConfined()) {
      MemorySegment groupIds = arena.allocate(ValueLayout.JAVA_INT, Math.max(1, groups.size()));
      for (int i = 0; i < groups.size(); i++) {
        groupIds.setAtIndex(ValueLayout.JAVA_INT, i, groups.get(i));
      }
      long syscallNumber = setgroupsSyscallNumber();
      return syscallNumber != 0
          && (long) SYSCALL.invokeExact(syscallNumber, (long) groups.size(), groupIds) == 0;
    } catch (RuntimeException | Error e) {
      throw e;
    } catch (Throwable e) {
      throw new IllegalStateException(e);
    }
  }

  /** Sets the ID and reads it back, because setfsuid and setfsgid do not report errors. */
  private static boolean setFsId(MethodHandle setter, int id) {
    try {
      int previousId = (int) setter.invokeExact(id);
      return previousId == id || (int) setter.invokeExact(QUERY_ID) == id;
    } catch (RuntimeException | Error e) {
      throw e;
    } catch (Throwable e) {
      throw new IllegalStateException(e);
    }
  }

  /** Makes either all permitted capabilities effective, or none. */
  private static boolean setCapabilities(boolean enabled) {
    try (Arena arena = Arena.ofConfined()) {
      MemorySegment header = arena.allocate(ValueLayout.JAVA_INT, 2);
      header.set(ValueLayout.JAVA_INT, 0, CAPABILITY_VERSION);
      MemorySegment masks = arena.allocate(ValueLayout.JAVA_INT, CAPABILITY_WORDS);
      if ((int) CAPGET.invokeExact(header, masks) != 0) {
        return false;
      }
      for (int index = 0; index < CAPABILITY_WORDS; index += 3) {
        int permittedMask = masks.getAtIndex(ValueLayout.JAVA_INT, index + 1);
        masks.setAtIndex(ValueLayout.JAVA_INT, index, enabled ? permittedMask : 0);
      }
      return (int) CAPSET.invokeExact(header, masks) == 0;
    } catch (RuntimeException | Error e) {
      throw e;
    } catch (Throwable e) {
      throw new IllegalStateException(e);
    }
  }
}
