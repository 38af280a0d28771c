package dev.mosey.protocol.id;

import com.fasterxml.jackson.annotation.JsonIgnore;

/**
 * Identifies a home's job records and serves as a fencing token. Hosts remember it and reject a
 * lower epoch, or different records under the same name.
 *
 * @param home the node that owns the records
 * @param storeId a random id generated with the data directory
 * @param epoch starts at 1 and increases whenever the records are restored, replaced or taken over
 * @param opening a durable count of the times that the records were opened; orders with a lower
 *     count are stale
 */
public record BooksId(NodeName home, String storeId, long epoch, long opening) {
  /**
   * Returns the tombstone for forgotten job records, which any later records of that home
   * supersede.
   */
  public BooksId forgotten() {
    return new BooksId(home, storeId, 0, 0);
  }

  /**
   * True if this id is a {@link #forgotten} tombstone. Derived from the epoch, so not serialized.
   */
  @JsonIgnore
  public boolean isForgotten() {
    return epoch == 0;
  }

  /**
   * True if these records cover the tasks of a host that last accepted orders from {@code
   * lastAccepted}: either the store is the same, or these records have replaced it.
   */
  public boolean isKnownAs(BooksId lastAccepted) {
    return storeId.equals(lastAccepted.storeId)
        || !lastAccepted.isForgotten() && succeeds(lastAccepted);
  }

  /**
   * True if a host that last accepted orders from {@code lastAccepted} may accept them from these
   * records: the epoch is higher, or the epoch and store are the same and the open count is not
   * lower.
   */
  public boolean succeeds(BooksId lastAccepted) {
    if (!home.equals(lastAccepted.home)) {
      return false;
    }
    if (epoch != lastAccepted.epoch) {
      return epoch > lastAccepted.epoch;
    }
    return storeId.equals(lastAccepted.storeId) && opening >= lastAccepted.opening;
  }
}
