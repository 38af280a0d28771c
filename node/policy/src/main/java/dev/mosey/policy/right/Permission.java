package dev.mosey.policy.right;

/** What is needed for a request. */
public enum Permission {
  /** Nothing but to be known. */
  KNOWN,

  /** To be the owner of what it is about, or an administrator. */
  OWNER,

  /** To be the owner: nobody else may act as them, an administrator neither. */
  SELF,

  /** To be an administrator. */
  ADMINISTRATOR
}
