package dev.mosey.linux;

import static dev.mosey.linux.NativeLibrary.LIBC;

import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Looks up users through the C library, which covers all configured sources, such as files and
 * LDAP.
 */
public final class NameService {
  /** An entry of the user database, with the IDs of all of its groups. */
  public record User(int uid, int gid, List<Integer> groups, Path home, String shell) {}

  // The layout of struct passwd: name, password, UID, GID, GECOS, home directory, shell.
  private static final int PASSWD_BYTES = 48;
  private static final int UID_OFFSET = 16;
  private static final int GID_OFFSET = 20;
  private static final int HOME_OFFSET = 32;
  private static final int SHELL_OFFSET = 40;

  private static final int BUFFER_BYTES = 64 << 10;
  private static final int GROUPS_INITIAL_CAPACITY = 64;
  private static final int GROUPS_MAX = 4096;

  private NameService() {}

  /**
   * Returns the account with this name, or null if there is none.
   *
   * @throws IOException if the lookup fails
   */
  public static @Nullable User find(String name) throws IOException {
    try (Arena arena = Arena.ofConfined()) {
      MemorySegment nativeName = arena.allocateFrom(name);
      MemorySegment passwd = arena.allocate(PASSWD_BYTES, Long.BYTES);
      MemorySegment buffer = arena.allocate(BUFFER_BYTES);
      MemorySegment result = arena.allocate(ValueLayout.ADDRESS);
      int error = LIBC.call("getpwnam_r", nativeName, passwd, buffer, (long) BUFFER_BYTES, result);
      boolean isFound = !result.get(ValueLayout.ADDRESS, 0).equals(MemorySegment.NULL);
      if (error != 0 && !isNotFoundError(error)) {
        throw new IOException("cannot look up user " + name + ": errno " + error);
      }
      if (!isFound) {
        return null;
      }
      int gid = passwd.get(ValueLayout.JAVA_INT, GID_OFFSET);
      return new User(
          passwd.get(ValueLayout.JAVA_INT, UID_OFFSET),
          gid,
          findGroups(arena, nativeName, gid),
          Path.of(NativeLibrary.stringAt(passwd.get(ValueLayout.JAVA_LONG, HOME_OFFSET))),
          NativeLibrary.stringAt(passwd.get(ValueLayout.JAVA_LONG, SHELL_OFFSET)));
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
      throws IOException {
    MemorySegment count = arena.allocate(ValueLayout.JAVA_INT);
    for (int capacity = GROUPS_INITIAL_CAPACITY; capacity <= GROUPS_MAX; capacity *= 4) {
      MemorySegment buffer = arena.allocate(ValueLayout.JAVA_INT, capacity);
      count.set(ValueLayout.JAVA_INT, 0, capacity);
      if (LIBC.call("getgrouplist", name, gid, buffer, count) >= 0) {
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
