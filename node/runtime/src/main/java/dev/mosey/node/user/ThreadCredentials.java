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
 * quota. Its real and effective IDs remain root's, so the user can neither signal nor trace it.
 */
final class ThreadCredentials {
  private static final int CAPABILITY_VERSION = 0x20080522;

  /** Two groups of 32 capabilities, each with an effective, a permitted and an inheritable mask. */
  private static final int CAPABILITY_WORDS = 6;

  /** Given this invalid ID, setfsuid and setfsgid change nothing and return the current ID. */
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

  @SuppressWarnings("restricted") // fixed signature, checked by the tests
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

  /** Returns the system call number of {@code setgroups}, or 0 on an unknown architecture. */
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
   * Switches to a user's credentials. The daemon must run as root.
   *
   * @throws IOException if the switch fails; {@link #giveBack} must still be called
   */
  static void take(int user, int group, List<Integer> groups) throws IOException {
    boolean taken = setGroups(groups) && set(GROUP, group) && set(USER, user) && allow(user == 0);
    if (!taken) {
      throw new IOException("cannot access files as another user: the daemon must run as root");
    }
  }

  /**
   * Restores the daemon's credentials. Returns false on failure, in which case the thread must
   * exit.
   */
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

  /** Sets the ID and reads it back, because setfsuid and setfsgid do not report errors. */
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

  /** Makes either all permitted capabilities effective, or none. */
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
