package dev.mosey.policy.host;

/** Classifies a guest's access to its home's files for the balancer. */
public enum FileUse {
  ORDINARY,
  /** The guest spends most of its time waiting for remote files. */
  WAITING,
  /** The guest has migrated to its home to avoid that wait. */
  RETURNED
}
