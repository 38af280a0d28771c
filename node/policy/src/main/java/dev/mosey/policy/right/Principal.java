package dev.mosey.policy.right;

/**
 * Who asks.
 *
 * @param user their name, the same on all machines
 * @param administrator whether they are one
 * @param holdsKey whether they have shown the cluster's own key, from which all rights come
 */
public record Principal(String user, boolean administrator, boolean holdsKey) {
  /** Who has the cluster's key, and speaks for this user. */
  public static Principal withKey(String user) {
    return new Principal(user, true, true);
  }
}
