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
  private static final AddressLayout C_STRING =
      ValueLayout.ADDRESS.withTargetLayout(
          MemoryLayout.sequenceLayout(Integer.MAX_VALUE, ValueLayout.JAVA_BYTE));

  // The layout of struct passwd: name, password, UID, GID, GECOS, home directory, shell.
  private static final int PASSWD_BYTES = 48;
  private static final int UID_OFFSET = 16;
  private static final int GID_OFFSET = 20;
  private static final int HOME_OFFSET = 32;
  private static final int SHELL_OFFSET = 40;

  private static final int BUFFER_BYTES = 64 << 10;
  private static final int GROUPS_INITIAL_CAPACITY = 64;
  private static final int GROUPS_MAX = 4096;

  private static final MethodHandle GETPWNAM_R =
      linkFunction(
          "getpwnam_r",
          ValueLayout.ADDRESS,
          ValueLayout.ADDRESS,
          ValueLayout.ADDRESS,
          ValueLayout.JAVA_LONG,
          ValueLayout.ADDRESS);
  private static final MethodHandle GETGROUPLIST =
      linkFunction(
          "getgrouplist",
          ValueLayout.ADDRESS,
          ValueLayout.JAVA_INT,
          ValueLayout.ADDRESS,
          ValueLayout.ADDRESS);

  private NameService() {}

  @SuppressWarnings("restricted") // two fixed signatures, checked by the tests
  private static MethodHandle linkFunction(String name, MemoryLayout... arguments) {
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
      MemorySegment nativeName = arena.allocateFrom(name);
      MemorySegment passwd = arena.allocate(PASSWD_BYTES, Long.BYTES);
      MemorySegment buffer = arena.allocate(BUFFER_BYTES);
      MemorySegment result = arena.allocate(ValueLayout.ADDRESS);
      int error =
          (int) GETPWNAM_R.invokeExact(nativeName, passwd, buffer, (long) BUFFER_BYTES, result);
      boolean isFound = !result.get(ValueLayout.ADDRESS, 0).equals(MemorySegment.NULL);
      if (error != 0 && !isNotFoundError(error)) {
        throw new IOException("cannot look up user " + name + ": errno " + error);
      }
      if (!isFound) {
        return null;
      }
      int gid = passwd.get(ValueLayout.JAVA_INT, GID_OFFSET);
      return new Account(
          name,
          passwd.get(ValueLayout.JAVA_INT, UID_OFFSET),
          gid,
          findGroups(arena, nativeName, gid),
          Path.of(passwd.get(C_STRING, HOME_OFFSET).getString(0)),
          passwd.get(C_STRING, SHELL_OFFSET).getString(0));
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
  private static boolean isNotFoundError(int error) {
    return error == 2 || error == 3 || error == 9 || error == 1;
  }

  private static List<Integer> findGroups(Arena arena, MemorySegment name, int gid)
      throws Throwable {
    MemorySegment count = arena.allocate(ValueLayout.JAVA_INT);
    for (int capacity = GROUPS_INITIAL_CAPACITY; capacity <= GROUPS_MAX; capacity *= 4) {
      MemorySegment buffer = arena.allocate(ValueLayout.JAVA_INT, capacity);
      count.set(ValueLayout.JAVA_INT, 0, capacity);
      if ((int) GETGROUPLIST.invokeExact(name, gid, buffer, count) >= 0) {
        List<Integer> groupIds = new ArrayList<>();
        for (int i = 0; i < count.get(ValueLayout.JAVA_INT, 0); i++) {
          groupIds.add(buffer.getAtIndex(ValueLayout.JAVA_INT, i));
        }
        return groupIds;
      }
    }
    throw new IOException("the user belongs to more than " + GROUPS_MAX + " groups");
  }
}
