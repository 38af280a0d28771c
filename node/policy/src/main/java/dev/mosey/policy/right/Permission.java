package dev.mosey.policy.right;

/** The permission that a request requires. */
public enum Permission {
  /** Any authenticated user. */
  AUTHENTICATED,

  /** The owner of the job or machine, or an administrator. */
  OWNER,

  /** Only the owner. Even administrators may not act as another user. */
  SELF,

  /** Only administrators. */
  ADMINISTRATOR
}
