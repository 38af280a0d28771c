package dev.mosey.node.home;

import dev.mosey.node.config.BootClock;
import dev.mosey.node.config.HomeSettings;
import dev.mosey.node.home.output.DeferredReports;
import dev.mosey.node.home.output.EarlyResults;
import dev.mosey.node.home.output.OutputCopies;
import dev.mosey.node.home.output.OutputReceiver;
import dev.mosey.node.home.output.OutputStart;
import dev.mosey.node.home.output.ResultFiles;
import dev.mosey.node.home.output.SlurmOutputFiles;
import dev.mosey.node.store.disk.StoreException;
import dev.mosey.node.store.output.OutputStore;
import dev.mosey.node.user.Users;
import dev.mosey.policy.files.CopyLayout;
import dev.mosey.policy.home.books.Books;
import dev.mosey.policy.home.message.BooksCommand;
import dev.mosey.policy.home.message.HomeEffect;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.wire.Output;
import dev.mosey.protocol.wire.Report;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Connects the components of {@code home.output}, which store the output and result files of tasks
 * and deliver them to the submitter. The methods run on the thread of {@link HomeActor}.
 */
final class HomeOutput {
  private static final Logger LOG = LoggerFactory.getLogger(HomeOutput.class);
  private static final int CONCURRENT_COPIES = 4;

  private final OutputStore store;
  private final BootClock bootClock;
  private final OutputReceiver outputReceiver;
  private final DeferredReports deferredReports;
  private final OutputCopies copies;
  private final TaskEntries taskEntries;
  private final SlurmOutputFiles slurmFiles;
  private final EarlyResults earlyResults;

  /** Runs output deliveries. Threads exist only while there is work. */
  private final ExecutorService copyExecutor;

  /**
   * Creates the components without starting them.
   *
   * @param onStored called on any thread with the tasks whose new output is durable, or with no
   *     tasks when result files have arrived
   * @param reportSink receives the host reports that no longer wait for output
   */
  HomeOutput(
      HomeDependencies dependencies,
      Consumer<Set<ProcessId>> onStored,
      Consumer<Report> reportSink) {
    this.store = dependencies.storage().output();
    this.bootClock = dependencies.bootClock();
    HomeDependencies.Peers peers = dependencies.peers();
    Users users = dependencies.users();
    HomeSettings settings = dependencies.settings();
    this.copies = new OutputCopies(store, dependencies.blobs(), users);
    this.taskEntries = new TaskEntries(dependencies.blobs());
    this.slurmFiles = new SlurmOutputFiles(store, copies, users);
    this.earlyResults =
        new EarlyResults(peers.results(), peers.fetcher(), dependencies.blobs(), users, bootClock);
    this.outputReceiver =
        new OutputReceiver(
            store,
            dependencies.transport(),
            settings.outputPendingMax(),
            new OutputReceiver.Listener() {
              @Override
              public void onSynced(Set<ProcessId> processIds) {
                slurmFiles.onOutputSynced(processIds);
                onStored.accept(processIds);
              }

              @Override
              public void onFatalError(StoreException cause) {
                dependencies.onFatalError().accept(cause.getMessage());
              }
            });
    ResultFiles files =
        new ResultFiles(
            peers.fetcher(),
            dependencies.blobs(),
            bootClock,
            settings.exitDeferralMax().toMillis(),
            () -> onStored.accept(Set.of()));
    this.deferredReports =
        new DeferredReports(
            outputReceiver::isDurable,
            files::state,
            settings.exitDeferralMax().toMillis(),
            reportSink);
    this.copyExecutor = users.newExecutor("copy-", CONCURRENT_COPIES);
  }

  void start() {
    outputReceiver.start();
  }

  /** Resumes tracking the attempts that can still write output. */
  void onRecovered(Books books) {
    OutputStart.allWriters(books).forEach(this::onTaskStarted);
    outputReceiver.onRecoveryComplete();
  }

  void onTaskStarted(OutputStart start) {
    if (start.keepsFullOutput()) {
      store.keepFullOutput(start.id());
    }
    outputReceiver.onTaskStarted(
        start.id(), start.incarnation(), start.stdoutOffset(), start.stderrOffset());
    slurmFiles.onTaskStarted(start);
    earlyResults.onTaskStarted(start);
  }

  /** Completes once the output files of the newly started tasks are ready. */
  CompletableFuture<Void> takeFilePreparations() {
    return slurmFiles.takeTruncations();
  }

  void onTaskFinished(ProcessId id) {
    outputReceiver.onTaskFinished(id);
    deferredReports.onTaskFinished(id);
    slurmFiles.onTaskFinished(id);
    earlyResults.onTaskFinished(id);
  }

  void receive(NodeName host, Output chunk) {
    deferredReports.onOutputReceived(chunk.id());
    outputReceiver.receive(host, chunk);
  }

  /** Passes the report on, or defers it if it refers to output that has not arrived. */
  void onReport(Report report) {
    deferredReports.onReport(report, bootClock.millis());
  }

  /** Passes on the deferred reports that are now complete or have timed out. */
  void releaseReports() {
    deferredReports.releaseDue(bootClock.millis());
  }

  void pollEarlyResults() {
    earlyResults.poll();
  }

  /**
   * Copies the output and result files of an exited task to their destinations in the background,
   * and reports the outcome as a command.
   */
  void deliver(HomeEffect.Deliver delivery, Consumer<BooksCommand> commandSink) {
    JobSpec spec = delivery.spec();
    boolean isSlurmJob = spec.slurm() != null;

    copyExecutor.execute(() -> {
      OutputCopies.CopyResult result;
      try {
        String failure =
            isSlurmJob
                ? slurmFiles.finish(delivery.process(), spec, delivery.outcome(), delivery.exit())
                : null;
        earlyResults.stopDelivery(delivery.process());
        result = copies.copy(copyRequest(delivery)).withFailure(failure);
        earlyResults.deleteStaleFiles(
            delivery.process(), result.filesDelivered() ? delivery.files() : null);
      } catch (RuntimeException e) {
        LOG.error("event=not-delivered id={}", delivery.process(), e);
        result =
            new OutputCopies.CopyResult(
                "cannot copy the output: " + e, /* filesDelivered= */ false);
      }
      commandSink.accept(
          new BooksCommand.Delivered(
              delivery.process(),
              delivery.incarnation(),
              result.failure(),
              result.filesDelivered()));
    });
  }

  private OutputCopies.CopyRequest copyRequest(HomeEffect.Deliver delivery) {
    JobSpec spec = delivery.spec();
    ProcessId id = delivery.process();
    boolean isSlurmJob = spec.slurm() != null;
    boolean isCollected = spec.staging() != null && spec.staging().collected() != null;
    String directory = CopyLayout.onHome(spec, spec.cwd());
    return new OutputCopies.CopyRequest(
        id,
        spec.user(),
        isSlurmJob
            ? null
            : CopyLayout.onHome(spec, taskEntries.outputFile(spec, id, spec.stdoutFile())),
        isSlurmJob
            ? null
            : CopyLayout.onHome(spec, taskEntries.outputFile(spec, id, spec.stderrFile())),
        directory,
        isCollected && !Files.isDirectory(Path.of(directory)) ? null : delivery.files(),
        spec.env());
  }

  void close() {
    outputReceiver.close();
  }
}
