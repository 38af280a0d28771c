package dev.mosey.policy.right;

import java.util.Collection;
import java.util.List;
import java.util.Objects;
import java.util.Optional;

/** Authorizes requests in a multi-user cluster. */
public final class AccessPolicy {
  /** The priority of a job that specifies none. Lower values start sooner. */
  public static final int DEFAULT_PRIORITY = 50;

  private AccessPolicy() {}

  /**
   * Returns a one-line error if the principal lacks the permission, otherwise empty.
   *
   * @param resource the name of the job or machine, for the error message
   * @param owners the owners of that job or machine; may be empty
   */
  public static Optional<String> checkPermission(
      Principal principal, Permission permission, String resource, Collection<String> owners) {
    boolean isOwner = owners.contains(principal.user());
    boolean isAllowed =
        principal.hasClusterKey()
            || switch (permission) {
              case AUTHENTICATED -> true;
              case OWNER -> isOwner || principal.isAdministrator();
              case SELF -> isOwner;
              case ADMINISTRATOR -> principal.isAdministrator();
            };
    if (isAllowed) {
      return Optional.empty();
    }
    String ownerNames = owners.isEmpty() ? "nobody" : String.join(" and ", owners);
    return Optional.of(
        switch (permission) {
          case SELF -> resource + " belongs to " + ownerNames + "; you are " + principal.user();
          case OWNER, AUTHENTICATED ->
              resource
                  + " belongs to "
                  + ownerNames
                  + "; you are "
                  + principal.user()
                  + " and not an administrator";
          case ADMINISTRATOR -> "only administrators may do this; you are " + principal.user();
        });
  }

  /**
   * Returns an error if the principal may not set this priority. Null means the default priority.
   */
  public static Optional<String> checkPriority(Principal principal, Integer priority) {
    return principal.isAdministrator() || priority == null || priority >= DEFAULT_PRIORITY
        ? Optional.empty()
        : Optional.of("only administrators may set a priority below " + DEFAULT_PRIORITY);
  }

  /**
   * Returns an error if the principal may not submit as this user. Null means the principal's own
   * name.
   */
  public static Optional<String> checkSubmitUser(Principal principal, String user) {
    return principal.hasClusterKey()
            || user == null
            || user.isBlank()
            || user.equals(principal.user())
        ? Optional.empty()
        : Optional.of("cannot submit as " + user + ": you are " + principal.user());
  }

  /** Returns the distinct owner names, omitting null and empty ones. */
  public static List<String> owners(String... names) {
    return java.util.Arrays.stream(names)
        .filter(Objects::nonNull)
        .filter(name -> !name.isEmpty())
        .distinct()
        .toList();
  }
}
