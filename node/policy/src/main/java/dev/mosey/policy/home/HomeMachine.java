package dev.mosey.policy.home;

import dev.mosey.policy.home.books.Books;
import dev.mosey.policy.home.message.BatchResult;
import dev.mosey.policy.home.message.BooksCommand;
import dev.mosey.policy.home.message.BooksReply;
import dev.mosey.policy.home.message.HomeEffect;
import dev.mosey.policy.lease.ClockReading;
import dev.mosey.policy.lease.LeaseRules;
import dev.mosey.policy.lease.SafetyRules;
import dev.mosey.protocol.id.BooksId;
import dev.mosey.protocol.id.JobId;
import dev.mosey.protocol.wire.Report;
import dev.mosey.protocol.wire.WitnessReply;
import dev.mosey.protocol.wire.WitnessRequest;
import java.util.List;

/**
 * The state machine of a home, consisting of the durable {@link Books} and the in-memory {@link
 * HomeLinks}.
 *
 * <p>Commands are processed in batches and applied in memory, so each command sees the effects of
 * earlier ones. The caller must write and sync the events as one record, then send the replies,
 * then execute the effects. If the write fails, the caller must send nothing, discard the machine
 * and recover from the journal.
 *
 * <p>Replayed events go to {@link Books#apply} before the machine is created. The events of a batch
 * must not be applied again.
 */
public final class HomeMachine {
  private final Books books;
  private final HomeLinks links;
  private BooksId durableId;

  /**
   * Creates a state machine for recovered job records. The first command must be {@link
   * BooksCommand.Open}.
   *
   * @param books the state recovered from the snapshot and the journal
   * @param leaseRules the lease timing rules
   * @param rules {@link SafetyRules#SAFE}, except in tests
   * @param now the recovery time, at which the wait for earlier leases starts
   */
  public HomeMachine(Books books, LeaseRules leaseRules, SafetyRules rules, ClockReading now) {
    this(books, new HomeLinks(leaseRules, rules, books.limits().circuitBreaker(), now));
  }

  private HomeMachine(Books books, HomeLinks links) {
    this.books = books;
    this.links = links;
  }

  /** Returns a deep copy. */
  public HomeMachine copy() {
    HomeMachine copy = new HomeMachine(books.copy(), links.copy());
    copy.durableId = durableId;
    return copy;
  }

  /** Returns the job records. Read them only between batches. */
  public Books books() {
    return books;
  }

  /** Returns the in-memory host state. Read it only between batches. */
  public HomeLinks links() {
    return links;
  }

  /** Returns a view of task states, the queue and pending reasons. Read it only between batches. */
  public BooksView view() {
    return new BooksView(books, links);
  }

  /**
   * Renews leases while the previous batch is still being written, so that a slow disk does not
   * make them expire. Renews only placements that are already durable and that the batch leaves
   * unchanged, and sends no other orders. The caller must still include the report in the next
   * batch.
   */
  public List<HomeEffect> renew(Report report, ClockReading now) {
    // Hosts must not see an ID that is not durable yet, because a crash could cause it to be
    // reused.
    boolean isOpenDurable = durableId != null && durableId.equals(books.id());
    if (!isOpenDurable || !links.isNewReport(report, books.id())) {
      return List.of();
    }
    links.recordHeartbeat(report.host(), now);
    return new OrdersWriter(books, links, now).renew(report);
  }

  /** Records a witness's reply for the next tick. May be called while a batch is being written. */
  public void onWitnessReply(WitnessReply reply, ClockReading now) {
    WitnessRequest request = reply.request();
    // An earlier session's send time may be from another boot.
    if (request.from().equals(books.openedBy())
        && request.sentMillis() >= links.openedMillis()
        && request.sentMillis() <= now.bootMillis()) {
      links.evidence().record(reply, now.bootMillis(), links.openedMillis());
      if (links.peers().isRemote(reply.witness())) {
        links.connectivity().recordContact(request.sentMillis());
      }
    }
  }

  /**
   * Processes a batch of commands. The previous batch must already be durable. An empty batch
   * completes any work left over from recovery.
   */
  public BatchResult processBatch(List<BooksCommand> commands, ClockReading now) {
    durableId = books.openedBy() == null ? null : books.id();
    CommandBatch batch = new CommandBatch(books, links, now);
    commands.forEach(batch::process);
    return batch.finish();
  }

  /** Returns the refusal of a command for a finished job that has left the job records. */
  public static BooksReply.Refused evictedRefusal(JobId job) {
    return new BooksReply.Refused(
        "ended",
        job
            + " has finished, and only the last "
            + Books.FINISHED_JOBS_MAX
            + " finished jobs of "
            + job.home()
            + " can be retried",
        "submit the job again, with a new --key if it had one");
  }
}
