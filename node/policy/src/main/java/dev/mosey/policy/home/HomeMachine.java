package dev.mosey.policy.home;

import dev.mosey.policy.lease.ClockReading;
import dev.mosey.policy.lease.LeaseRules;
import dev.mosey.policy.lease.SafetyRules;
import dev.mosey.protocol.id.BooksId;
import dev.mosey.protocol.wire.Report;
import java.util.List;

/**
 * A home as one machine: its durable {@link Books} and the {@link HomeLinks} to its hosts.
 *
 * <p>A turn takes a batch of commands and applies in memory what they lead to, so that each command
 * sees the ones before it. What it returns is to be done in this order: journal and sync the events
 * as one record, then answer, then execute the effects. When the write fails the machine is void:
 * nothing may be answered or sent, and the books are opened again from the journal. Events read
 * from the journal are given to {@link Books#apply} before the machine is made; those of a turn are
 * not applied again.
 */
public final class HomeMachine {
  private final Books books;
  private final HomeLinks links;
  private BooksId written;

  /**
   * Round recovered books. The first command must be {@link BooksCommand.Open}.
   *
   * @param books as the snapshot and the journal have them
   * @param lease how long leases are waited for
   * @param rules {@link SafetyRules#SAFE}
   * @param now when these books were recovered: leases granted before are waited for from here
   */
  public HomeMachine(Books books, LeaseRules lease, SafetyRules rules, ClockReading now) {
    this(books, new HomeLinks(lease, rules, books.limits().trust(), now));
  }

  private HomeMachine(Books books, HomeLinks links) {
    this.books = books;
    this.links = links;
  }

  /** An independent copy. */
  public HomeMachine copy() {
    HomeMachine copy = new HomeMachine(books.copy(), links.copy());
    copy.written = written;
    return copy;
  }

  /** The books, for reading between two turns. */
  public Books books() {
    return books;
  }

  /** What was heard of hosts, for reading between two turns. */
  public HomeLinks links() {
    return links;
  }

  /** State, queue and reasons as users see them, for reading between two turns. */
  public BooksView view() {
    return new BooksView(books, links);
  }

  /**
   * Answers a report while the write of the last turn is under way, however long it takes: leases
   * that are on the disk, and that this turn leaves as they are, go on. Nothing new is granted and
   * nothing else is said; the report is to be given to the next turn all the same.
   */
  public List<HomeEffect> renew(Report report, ClockReading now) {
    // No host may obey an opening that is not on the disk: it could be lost, and its number reused.
    boolean opened = written != null && written.equals(books.id());
    if (!opened || !links.isNews(report, books.id())) {
      return List.of();
    }
    links.spoke(report.host(), now);
    return new OrdersWriter(books, links, now).renew(report);
  }

  /**
   * Takes a batch, once the turn before is on the disk. An empty one is allowed: it settles what
   * recovery left open.
   */
  public BatchResult turn(List<BooksCommand> commands, ClockReading now) {
    written = books.openedBy() == null ? null : books.id();
    CommandBatch turn = new CommandBatch(books, links, now);
    commands.forEach(turn::take);
    return turn.end();
  }
}
