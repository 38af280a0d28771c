package dev.mosey.protocol.wire;

import com.fasterxml.jackson.annotation.JsonInclude;
import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.job.Resources;
import dev.mosey.protocol.load.LoadReport;

/**
 * A capacity offer: a host's credit that lets a home place tasks without asking first. It replaces
 * the previous offer, and is valid until it is replaced, used up or older than the home's limit.
 * The host may still refuse a task if another home took the capacity first.
 *
 * @param host the host and its current session
 * @param seq increases with every offer in this session
 * @param placed the number of this home's attempts that the host had accepted when it made the
 *     offer, so that starts in flight are not counted twice
 * @param free the free resources
 * @param slots the maximum number of additional tasks
 * @param ahead the number of further tasks that may be prefetched, because the running ones are
 *     very short
 * @param load the host's current load in a reply to an {@link Enquiry}, otherwise null
 * @param kept the capacity reserved for one job in addition to this offer, or null
 */
public record Invitation(
    HostId host,
    long seq,
    long placed,
    Resources free,
    int slots,
    int ahead,
    @JsonInclude(JsonInclude.Include.NON_NULL) LoadReport load,
    @JsonInclude(JsonInclude.Include.NON_NULL) KeptRoom kept)
    implements WireMessage {
  /** Creates an offer from a host without a reservation. */
  public Invitation(
      HostId host, long seq, long placed, Resources free, int slots, int ahead, LoadReport load) {
    this(host, seq, placed, free, slots, ahead, load, /* kept= */ null);
  }

  /** Creates an unsolicited offer, without a load report or reservation. */
  public Invitation(HostId host, long seq, long placed, Resources free, int slots, int ahead) {
    this(host, seq, placed, free, slots, ahead, /* load= */ null, /* kept= */ null);
  }
}
