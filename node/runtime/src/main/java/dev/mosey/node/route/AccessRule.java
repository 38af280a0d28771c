package dev.mosey.node.route;

import dev.mosey.policy.right.Permission;
import org.jspecify.annotations.NullUnmarked;

/**
 * Refines a route's permission where the decision depends on the content of the request. {@code
 * AccessCheck} implements the rules.
 */
@NullUnmarked
public enum AccessRule {
  /** The permission alone decides. The owner is that of the job in the first path variable. */
  NONE,

  /** Users submit only as themselves, and only administrators may bypass the queue. */
  SUBMIT,

  /** Users get their own last job instead of the last job of any user. */
  OWN_LAST_JOB,

  /** Only administrators may set a priority that is better than the default. */
  PRIORITY,

  /** The owner of a machine may also evict a task from that machine. */
  MIGRATION,

  /** The owner of a machine may also block it, unblock it and expel its tasks. */
  NODE_ACTION;

  /** Returns true if the rule's implementation enforces the given permission. */
  boolean enforces(Permission permission) {
    return switch (this) {
      case NONE -> true;
      case SUBMIT, OWN_LAST_JOB -> permission == Permission.AUTHENTICATED;
      case PRIORITY, MIGRATION -> permission == Permission.OWNER;
      case NODE_ACTION -> permission == Permission.ADMINISTRATOR;
    };
  }
}
