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
 * With whose rights the calling thread opens, makes and removes files. Linux keeps that for each
 * thread apart, as long as it is asked directly: the C library's {@code setgroups} would change all
 * of them.
 *
 * <p>A thread that has taken a user's rights has none of root's, not even to go beyond a quota. It
 * is root for everything but files all the same, so that its user can neither signal nor trace it.
 */
final class ThreadCredentials {
  private static final int CAPABILITY_VERSION = 0x20080522;

  /** Two sets of 32 rights, each in force, allowed and inherited. */
  private static final int CAPABILITY_WORDS = 6;

  /** Neither call changes anything for this number; both tell what is. */
  private static final int ASK = -1;

  private static final MethodHandle USER = function("setfsuid", ValueLayout.JAVA_INT);
  private static final MethodHandle GROUP = function("setfsgid", ValueLayout.JAVA_INT);
  private static final MethodHandle ALLOWED =
      function("capget", ValueLayout.ADDRESS, ValueLayout.ADDRESS);
  private static final MethodHandle ALLOW =
      function("capset", ValueLayout.ADDRESS, ValueLayout.ADDRESS);
  private static final MethodHandle CALL = call();

  private ThreadCredentials() {}

  @SuppressWarnings("restricted") // fixed signatures, checked by the tests
  private static MethodHandle function(String name, MemoryLayout... arguments) {
    Linker linker = Linker.nativeLinker();
    return linker.downcallHandle(
        linker.defaultLookup().findOrThrow(name),
        FunctionDescriptor.of(ValueLayout.JAVA_INT, arguments));
  }

  @SuppressWarnings("restricted") // as above
  private static MethodHandle call() {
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

  /** The number of the system call {@code setgroups}; 0 where it is not known. */
  private static long setgroups() {
    return switch (System.getProperty("os.arch")) {
      case "amd64" -> 116;
      case "aarch64", "riscv64" -> 159;
      case "ppc64le" -> 81;
      case "s390x" -> 206;
      default -> 0;
    };
  }

  /**
   * Takes the rights of a user, in place of those of the daemon, which must be root.
   *
   * @throws IOException when it has not got them; then {@link #giveBack} is still due
   */
  static void take(int user, int group, List<Integer> groups) throws IOException {
    boolean taken = setGroups(groups) && set(GROUP, group) && set(USER, user) && allow(user == 0);
    if (!taken) {
      throw new IOException("cannot access files as another user: the daemon must run as root");
    }
  }

  /** Takes the daemon's rights again; false when that failed: the thread must end. */
  static boolean giveBack() {
    return allow(true) && set(USER, 0) && set(GROUP, 0) && setGroups(List.of());
  }

  private static boolean setGroups(List<Integer> groups) {
    try (Arena arena = Arena.ofConfined()) {
      MemorySegment numbers = arena.allocate(ValueLayout.JAVA_INT, Math.max(1, groups.size()));
      for (int i = 0; i < groups.size(); i++) {
        numbers.setAtIndex(ValueLayout.JAVA_INT, i, groups.get(i));
      }
      long number = setgroups();
      return number != 0 && (long) CALL.invokeExact(number, (long) groups.size(), numbers) == 0;
    } catch (RuntimeException | Error e) {
      throw e;
    } catch (Throwable e) {
      throw new IllegalStateException(e);
    }
  }

  /** The calls themselves do not say whether they have done it. */
  private static boolean set(MethodHandle call, int number) {
    try {
      int before = (int) call.invokeExact(number);
      return before == number || (int) call.invokeExact(ASK) == number;
    } catch (RuntimeException | Error e) {
      throw e;
    } catch (Throwable e) {
      throw new IllegalStateException(e);
    }
  }

  /** Puts all rights into force that root has here, or none of them. */
  private static boolean allow(boolean all) {
    try (Arena arena = Arena.ofConfined()) {
      MemorySegment header = arena.allocate(ValueLayout.JAVA_INT, 2);
      header.set(ValueLayout.JAVA_INT, 0, CAPABILITY_VERSION);
      MemorySegment sets = arena.allocate(ValueLayout.JAVA_INT, CAPABILITY_WORDS);
      if ((int) ALLOWED.invokeExact(header, sets) != 0) {
        return false;
      }
      for (int set = 0; set < CAPABILITY_WORDS; set += 3) {
        int allowed = sets.getAtIndex(ValueLayout.JAVA_INT, set + 1);
        sets.setAtIndex(ValueLayout.JAVA_INT, set, all ? allowed : 0);
      }
      return (int) ALLOW.invokeExact(header, sets) == 0;
    } catch (RuntimeException | Error e) {
      throw e;
    } catch (Throwable e) {
      throw new IllegalStateException(e);
    }
  }
}
