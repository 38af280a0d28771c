package dev.mosey.policy.home;

import dev.mosey.policy.home.books.Books;
import dev.mosey.policy.home.books.TaskKey;
import dev.mosey.policy.home.message.HomeEffect;
import dev.mosey.policy.lease.ClockReading;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.ExpiryAction;
import dev.mosey.protocol.job.Witnesses;
import dev.mosey.protocol.wire.WitnessRequest;
import java.util.Comparator;
import java.util.LinkedHashSet;
import java.util.Set;

/**
 * Builds the questions that a home sends to other nodes on each tick. There are none while all
 * hosts report.
 */
final class WitnessQueries {
  private final Books books;
  private final HomeLinks links;
  private final ClockReading now;
  private final Set<HomeEffect> queries = new LinkedHashSet<>();

  WitnessQueries(Books books, HomeLinks links, ClockReading now) {
    this.books = books;
    this.links = links;
    this.now = now;
  }

  /** Returns the queries, and updates the home's connectivity. Must precede the check of leases. */
  Set<HomeEffect> tick() {
    boolean isProbing = false;
    for (NodeName host : books.hosts()) {
      if (!host.equals(books.openedBy().node()) && hasUnreportedTasks(host)) {
        askAbout(host);
        isProbing |= links.peers().isRemote(host);
      }
    }
    if (!links.peers().peers().isEmpty()) {
      links
          .connectivity()
          .onTick(now.bootMillis(), isProbing, books.limits().reportTimeoutMillis());
    }
    if (books.backupRecovery().exists()) {
      askAboutRestoredJobs();
    }
    return queries;
  }

  private boolean hasUnreportedTasks(NodeName host) {
    if (!links.hasReportedRecently(host, books.limits(), now)) {
      return true;
    }
    long firstSession = links.host(host).firstSessionOnMachine();
    return firstSession > 0
        && books.placedAt(host).stream()
            .anyMatch(task -> books.taskState(task).host().session() < firstSession);
  }

  private void askAbout(NodeName host) {
    for (TaskKey task : books.placedAt(host)) {
      Witnesses witnesses = books.taskState(task).witnesses();
      if (witnesses != null) {
        witnesses.nodes().forEach(witness -> ask(witness, host));
      }
    }
    links.peers().probeTargets(host).forEach(peer -> ask(peer, host));
    // A report under this name comes from a machine that has replaced the tasks' host.
    if (links.peers().hasOnlyOlderPeers(host)
        || links.hasReportedRecently(host, books.limits(), now)) {
      links.connectivity().recordContact(now.bootMillis());
    }
  }

  /** The witnesses of attempts that the backup lacks are unknown, so each host is asked itself. */
  private void askAboutRestoredJobs() {
    books.jobs().stream()
        .filter(job ->
            books.backupRecovery().contains(job.number())
                && !job.isEnded()
                && job.spec().onExpiry() == ExpiryAction.EXTEND)
        .max(Comparator.comparingLong(job -> job.spec().leaseMillis()))
        .ifPresent(job -> links.unconfirmedHosts(books, job).forEach(host -> ask(host, host)));
  }

  private void ask(NodeName witness, NodeName host) {
    queries.add(
        new HomeEffect.AskWitness(
            witness, new WitnessRequest(books.openedBy(), books.home(), host, now.bootMillis())));
  }
}
