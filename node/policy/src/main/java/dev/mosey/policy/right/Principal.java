package dev.mosey.policy.right;

/**
 * The authenticated sender of a request.
 *
 * @param user the user name, which is the same on all machines
 * @param isAdministrator whether the user is an administrator
 * @param hasClusterKey whether the sender holds the cluster key, which grants every permission
 */
public record Principal(String user, boolean isAdministrator, boolean hasClusterKey) {
  /** Returns a principal that holds the cluster key and acts as the given user. */
  public static Principal withClusterKey(String user) {
    return new Principal(user, /* isAdministrator= */ true, /* hasClusterKey= */ true);
  }
}
