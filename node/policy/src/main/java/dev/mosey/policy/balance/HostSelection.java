package dev.mosey.policy.balance;

/** The strategy for selecting among hosts with free capacity. */
public enum HostSelection {
  /** Selects the lowest price, and breaks near ties by load. */
  PRICE,
  /** Selects a host at random. */
  RANDOM,
  /** Rotates through the hosts by job number. */
  ROUND_ROBIN
}
