package dev.mosey.policy.lease;

import java.util.HashMap;
import java.util.Map;

/**
 * The leases that a home has granted since its job records were opened. Grants are not durable, so
 * a restarted home waits a full lease duration for any earlier ones.
 *
 * @param <K> the type that identifies a task
 */
public final class GrantedLeases<K> {
  private final Map<K, Grant> grants;

  /**
   * The latest lease of one attempt.
   *
   * @param incarnation the attempt number
   * @param placedMillis when the attempt was placed, on the home's boot-time clock; {@link
   *     Long#MIN_VALUE} if that was before the job records were opened
   * @param untilMillis when the lease is certain to have expired; {@link Long#MIN_VALUE} if none
   *     was granted
   * @param isExtensible true once the host has been sent the attempt's witnesses
   */
  public record Grant(int incarnation, long placedMillis, long untilMillis, boolean isExtensible) {}

  /** Creates an empty table. */
  public GrantedLeases() {
    grants = new HashMap<>();
  }

  private GrantedLeases(Map<K, Grant> grants) {
    this.grants = new HashMap<>(grants);
  }

  /** Returns an independent copy. */
  public GrantedLeases<K> copy() {
    return new GrantedLeases<>(grants);
  }

  /**
   * Records a new placement. No earlier lease can exist for this attempt, so its host will not run
   * it before the first grant.
   */
  public void recordPlacement(K task, int incarnation, long bootMillis) {
    grants.put(task, new Grant(incarnation, bootMillis, Long.MIN_VALUE, /* isExtensible= */ false));
  }

  /**
   * Records a lease. Must be called before the orders that grant it are sent.
   *
   * @param receivedMillis when the report being answered was received, on the home's boot-time
   *     clock
   */
  public void grant(
      K task, int incarnation, long leaseMillis, long receivedMillis, LeaseRules rules) {
    long expiryMillis = receivedMillis + rules.homeWaitMillis(leaseMillis);
    Grant previous = latestGrant(task, incarnation);
    long placedMillis = previous == null ? Long.MIN_VALUE : previous.placedMillis;
    long latestExpiryMillis =
        previous == null ? expiryMillis : Math.max(expiryMillis, previous.untilMillis);
    grants.put(
        task,
        new Grant(
            incarnation,
            placedMillis,
            latestExpiryMillis,
            previous != null && previous.isExtensible));
  }

  /** Records that the lease just granted permits the host to extend it. */
  public void permitExtension(K task) {
    Grant grant = grants.get(task);
    grants.put(
        task,
        new Grant(
            grant.incarnation, grant.placedMillis, grant.untilMillis, /* isExtensible= */ true));
  }

  /**
   * Returns the attempt's latest grant. Null means that a lease from before the job records were
   * opened may still exist.
   */
  public Grant latestGrant(K task, int incarnation) {
    Grant grant = grants.get(task);
    return grant != null && grant.incarnation == incarnation ? grant : null;
  }

  /** Removes the entry of a task that has finished or was requeued. */
  public void remove(K task) {
    grants.remove(task);
  }
}
