package dev.mosey.node.user;

import java.nio.file.Path;
import java.util.List;
import java.util.stream.Collectors;

/**
 * A Unix account on this machine.
 *
 * @param name the user name, which identifies the user across machines
 * @param uid the local user ID
 * @param gid the primary group ID
 * @param groups the IDs of all the user's groups
 * @param home the home directory
 * @param shell the login shell
 */
public record Account(
    String name, int uid, int gid, List<Integer> groups, Path home, String shell) {
  /** Does not validate the values, which come from the system's name service. */
  public Account {
    groups = List.copyOf(groups);
  }

  /** Returns the group IDs, separated by spaces. */
  public String formatGroupIds() {
    return groups.stream().map(Integer::toUnsignedString).collect(Collectors.joining(" "));
  }

  public boolean isRoot() {
    return uid == 0;
  }
}
