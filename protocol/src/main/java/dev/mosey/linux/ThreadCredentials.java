package dev.mosey.linux;

import static dev.mosey.linux.NativeLibrary.LIBC;

import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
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
public final class ThreadCredentials {
  private static final int CAPABILITY_VERSION = 0x20080522;

  /** Two groups of 32 capabilities, each with an effective, a permitted and an inheritable mask. */
  private static final int CAPABILITY_WORDS = 6;

  /** Given this invalid ID, setfsuid and setfsgid change nothing and return the current ID. */
  private static final int QUERY_ID = -1;

  private ThreadCredentials() {}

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
  public static void assume(int uid, int gid, List<Integer> groups) throws IOException {
    boolean succeeded =
        setGroups(groups)
            && setRealGroup(gid)
            && setFsId("setfsgid", gid)
            && setFsId("setfsuid", uid)
            && setCapabilities(uid == 0);
    if (!succeeded) {
      throw new IOException("cannot access files as another user: the daemon must run as root");
    }
  }

  /**
   * Restores the daemon's credentials. Returns false on failure, in which case the thread must
   * exit.
   */
  public static boolean restore() {
    return setCapabilities(true)
        && setFsId("setfsuid", 0)
        && setRealGroup(0)
        && setFsId("setfsgid", 0)
        && setGroups(List.of());
  }

  /** Permanently switches all threads of this process to a user, who then may signal it. */
  public static void dropProcessPrivileges(int uid, int gid, List<Integer> groups)
      throws IOException {
    try (Arena arena = Arena.ofConfined()) {
      if (LIBC.call("setgroups", groups.size(), toArray(arena, groups)) != 0
          || LIBC.call("setgid", gid) != 0
          || LIBC.call("setuid", uid) != 0) {
        throw new IOException("cannot switch to user ID " + uid);
      }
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
    return syscallNumber != 0 && LIBC.call("syscall", syscallNumber, gid, -1) == 0;
  }

  private static boolean setGroups(List<Integer> groups) {
    try (Arena arena = Arena.ofConfined()) {
      long syscallNumber = setgroupsSyscallNumber();
      return syscallNumber != 0
          && LIBC.call("syscall", syscallNumber, groups.size(), toArray(arena, groups)) == 0;
    }
  }

  /** Sets the ID and reads it back, because setfsuid and setfsgid do not report errors. */
  private static boolean setFsId(String setter, int id) {
    return LIBC.call(setter, id) == id || LIBC.call(setter, QUERY_ID) == id;
  }

  /** Makes either all permitted capabilities effective, or none. */
  private static boolean setCapabilities(boolean enabled) {
    try (Arena arena = Arena.ofConfined()) {
      MemorySegment header = arena.allocate(ValueLayout.JAVA_INT, 2);
      header.set(ValueLayout.JAVA_INT, 0, CAPABILITY_VERSION);
      MemorySegment masks = arena.allocate(ValueLayout.JAVA_INT, CAPABILITY_WORDS);
      if (LIBC.call("capget", header, masks) != 0) {
        return false;
      }
      for (int index = 0; index < CAPABILITY_WORDS; index += 3) {
        int permittedMask = masks.getAtIndex(ValueLayout.JAVA_INT, index + 1);
        masks.setAtIndex(ValueLayout.JAVA_INT, index, enabled ? permittedMask : 0);
      }
      return LIBC.call("capset", header, masks) == 0;
    }
  }

  private static MemorySegment toArray(Arena arena, List<Integer> ids) {
    return arena.allocateFrom(
        ValueLayout.JAVA_INT, ids.stream().mapToInt(Integer::intValue).toArray());
  }
}
