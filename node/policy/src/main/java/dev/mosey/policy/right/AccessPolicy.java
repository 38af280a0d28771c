package dev.mosey.policy.right;

import java.util.Collection;
import java.util.List;
import java.util.Objects;
import java.util.Optional;

/** Decides who may do what. */
public final class AccessPolicy {
  /** What a job gets that does not say; a lower one comes sooner. */
  public static final int USUAL_PRIORITY = 50;

  private AccessPolicy() {}

  /**
   * Why somebody may not do something, in one line; empty when they may.
   *
   * @param what it is about, as the line names it: a job or a machine
   * @param owners whose that is; empty: nobody's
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

  /** Why somebody may not give a job this priority; null is the usual one. */
  public static Optional<String> refusedPriority(Principal who, Integer priority) {
    return who.administrator() || priority == null || priority >= USUAL_PRIORITY
        ? Optional.empty()
        : Optional.of("only administrators may set a priority below " + USUAL_PRIORITY);
  }

  /** Why somebody may not submit in this name; null is their own. */
  public static Optional<String> refusedName(Principal who, String user) {
    return who.holdsKey() || user == null || user.isBlank() || user.equals(who.user())
        ? Optional.empty()
        : Optional.of("cannot submit as " + user + ": you are " + who.user());
  }

  /** Those who own something, without the names of nobody. */
  public static List<String> owners(String... names) {
    return java.util.Arrays.stream(names)
        .filter(Objects::nonNull)
        .filter(name -> !name.isEmpty())
        .distinct()
        .toList();
  }
}
