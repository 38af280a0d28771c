package dev.mosey.node.user;

import java.io.IOException;
import java.lang.foreign.AddressLayout;
import java.lang.foreign.Arena;
import java.lang.foreign.FunctionDescriptor;
import java.lang.foreign.Linker;
import java.lang.foreign.MemoryLayout;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.lang.invoke.MethodHandle;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/**
 * Looks up users through the C library, which covers all configured sources, such as files and
 * LDAP.
 */
final class NameService {
  /** A pointer to a NUL-terminated string. */
  @SuppressWarnings("restricted") // libc guarantees the terminating NUL
  private static final AddressLayout TEXT =
      ValueLayout.ADDRESS.withTargetLayout(
          MemoryLayout.sequenceLayout(Integer.MAX_VALUE, ValueLayout.JAVA_BYTE));

  // The layout of struct passwd: name, password, UID, GID, GECOS, home directory, shell.
  private static final int PASSWD_BYTES = 48;
  private static final int USER_AT = 16;
  private static final int GROUP_AT = 20;
  private static final int HOME_AT = 32;
  private static final int SHELL_AT = 40;

  private static final int BUFFER_BYTES = 64 << 10;
  private static final int GROUPS_FIRST = 64;
  private static final int GROUPS_MAX = 4096;

  private static final MethodHandle FIND =
      function(
          "getpwnam_r",
          ValueLayout.ADDRESS,
          ValueLayout.ADDRESS,
          ValueLayout.ADDRESS,
          ValueLayout.JAVA_LONG,
          ValueLayout.ADDRESS);
  private static final MethodHandle GROUPS =
      function(
          "getgrouplist",
          ValueLayout.ADDRESS,
          ValueLayout.JAVA_INT,
          ValueLayout.ADDRESS,
          ValueLayout.ADDRESS);

  private NameService() {}

  @SuppressWarnings("restricted") // two fixed signatures, checked by the tests
  private static MethodHandle function(String name, MemoryLayout... arguments) {
    Linker linker = Linker.nativeLinker();
    return linker.downcallHandle(
        linker.defaultLookup().findOrThrow(name),
        FunctionDescriptor.of(ValueLayout.JAVA_INT, arguments));
  }

  /**
   * Returns the account with this name, or null if there is none.
   *
   * @throws IOException if the lookup fails
   */
  static Account find(String name) throws IOException {
    try (Arena arena = Arena.ofConfined()) {
      MemorySegment text = arena.allocateFrom(name);
      MemorySegment found = arena.allocate(PASSWD_BYTES, Long.BYTES);
      MemorySegment buffer = arena.allocate(BUFFER_BYTES);
      MemorySegment result = arena.allocate(ValueLayout.ADDRESS);
      int error = (int) FIND.invokeExact(text, found, buffer, (long) BUFFER_BYTES, result);
      boolean isThere = !result.get(ValueLayout.ADDRESS, 0).equals(MemorySegment.NULL);
      if (error != 0 && !isUnknown(error)) {
        throw new IOException("cannot look up user " + name + ": errno " + error);
      }
      if (!isThere) {
        return null;
      }
      int group = found.get(ValueLayout.JAVA_INT, GROUP_AT);
      return new Account(
          name,
          found.get(ValueLayout.JAVA_INT, USER_AT),
          group,
          groups(arena, text, group),
          Path.of(found.get(TEXT, HOME_AT).getString(0)),
          found.get(TEXT, SHELL_AT).getString(0));
    } catch (IOException | RuntimeException | Error e) {
      throw e;
    } catch (Throwable e) {
      throw new IllegalStateException(e);
    }
  }

  /**
   * Returns true for the errors by which some sources report an unknown name: ENOENT, ESRCH, EBADF
   * and EPERM.
   */
  private static boolean isUnknown(int error) {
    return error == 2 || error == 3 || error == 9 || error == 1;
  }

  private static List<Integer> groups(Arena arena, MemorySegment name, int group) throws Throwable {
    MemorySegment count = arena.allocate(ValueLayout.JAVA_INT);
    for (int room = GROUPS_FIRST; room <= GROUPS_MAX; room *= 4) {
      MemorySegment numbers = arena.allocate(ValueLayout.JAVA_INT, room);
      count.set(ValueLayout.JAVA_INT, 0, room);
      if ((int) GROUPS.invokeExact(name, group, numbers, count) >= 0) {
        List<Integer> found = new ArrayList<>();
        for (int i = 0; i < count.get(ValueLayout.JAVA_INT, 0); i++) {
          found.add(numbers.getAtIndex(ValueLayout.JAVA_INT, i));
        }
        return found;
      }
    }
    throw new IOException("the user belongs to more than " + GROUPS_MAX + " groups");
  }
}
