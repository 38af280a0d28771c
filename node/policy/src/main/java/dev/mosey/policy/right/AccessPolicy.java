package dev.mosey.policy.right;

import java.util.Collection;
import java.util.List;
import java.util.Objects;
import java.util.Optional;

/** Authorizes requests in a multi-user cluster. */
public final class AccessPolicy {
  /** The priority of a job that specifies none. Lower values start sooner. */
  public static final int USUAL_PRIORITY = 50;

  private AccessPolicy() {}

  /**
   * Returns a one-line error if the principal lacks the permission, otherwise empty.
   *
   * @param what the name of the job or machine, for the error message
   * @param owners the owners of that job or machine; may be empty
   */
  public static Optional<String> refusal(
      Principal who, Permission needed, String what, Collection<String> owners) {
    boolean theirs = owners.contains(who.user());
    boolean may =
        who.holdsKey()
            || switch (needed) {
              case KNOWN -> true;
              case OWNER -> theirs || who.administrator();
              case SELF -> theirs;
              case ADMINISTRATOR -> who.administrator();
            };
    if (may) {
      return Optional.empty();
    }
    String whose = owners.isEmpty() ? "nobody" : String.join(" and ", owners);
    return Optional.of(
        switch (needed) {
          case SELF -> what + " belongs to " + whose + "; you are " + who.user();
          case OWNER, KNOWN ->
              what
                  + " belongs to "
                  + whose
                  + "; you are "
                  + who.user()
                  + " and not an administrator";
          case ADMINISTRATOR -> "only administrators may do this; you are " + who.user();
        });
  }

  /**
   * Returns an error if the principal may not set this priority. Null means the default priority.
   */
  public static Optional<String> refusedPriority(Principal who, Integer priority) {
    return who.administrator() || priority == null || priority >= USUAL_PRIORITY
        ? Optional.empty()
        : Optional.of("only administrators may set a priority below " + USUAL_PRIORITY);
  }

  /**
   * Returns an error if the principal may not submit as this user. Null means the principal's own
   * name.
   */
  public static Optional<String> refusedName(Principal who, String user) {
    return who.holdsKey() || user == null || user.isBlank() || user.equals(who.user())
        ? Optional.empty()
        : Optional.of("cannot submit as " + user + ": you are " + who.user());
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
