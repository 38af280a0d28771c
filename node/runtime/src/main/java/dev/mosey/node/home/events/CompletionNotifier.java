package dev.mosey.node.home.events;

import dev.mosey.node.config.HomeSettings;
import dev.mosey.node.home.history.HistoryRow;
import dev.mosey.node.keeper.WorkloadSpec;
import dev.mosey.node.store.disk.StoreException;
import dev.mosey.node.store.table.HistoryStore;
import dev.mosey.node.user.Account;
import dev.mosey.node.user.Launcher;
import dev.mosey.node.user.Users;
import dev.mosey.protocol.api.JobView;
import dev.mosey.protocol.api.JobView.State;
import dev.mosey.protocol.json.Json;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Delivers the {@code --notify} notification of a finished job by running a command or posting the
 * job to a webhook. The job's history entry stays open until then, which gives at-least-once
 * delivery across restarts. If all attempts fail, the error is added to the job's note.
 */
public final class CompletionNotifier implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(CompletionNotifier.class);
  private static final int SIGNAL_EXIT_BASE = 128;
  private static final String PATH = "/usr/local/bin:/usr/bin:/bin";

  /** The exit status that the tools report for a task that did not exit on its own. */
  private static final int MOSEY_FAILURE_STATUS = 125;

  private static final int HTTP_SUCCESS_CLASS = 2;
  private static final int CLOSE_TIMEOUT_SECONDS = 2;

  private final Supplier<HistoryStore> history;
  private final HomeSettings.Notifications settings;
  private final Users users;
  private final ExecutorService executor;

  /**
   * Creates an idle notifier.
   *
   * @param history supplies the current writable history store
   * @param users resolves the accounts under which commands run
   */
  public CompletionNotifier(
      Supplier<HistoryStore> history, HomeSettings.Notifications settings, Users users) {
    this.history = history;
    this.settings = settings;
    this.users = users;
    this.executor =
        Executors.newFixedThreadPool(
            settings.concurrency(), Thread.ofVirtual().name("notice-", 1).factory());
  }

  /** Sends the notifications that a previous session left undelivered. */
  public void sendPending() {
    history.get().openEntries().forEach(this::sendIfRequested);
  }

  /** Sends the notification for a new history entry in the background, if the job requested one. */
  public void sendIfRequested(HistoryStore.Entry entry) {
    JobView job = HistoryRow.viewOf(entry);
    if (job.notice() != null) {
      executor.execute(() -> sendWithRetries(entry, job));
    }
  }

  private void sendWithRetries(HistoryStore.Entry entry, JobView job) {
    JobView notifiedJob = job.left(job.note(), job.files(), /* pendingNotice= */ null);
    try {
      String failure = trySend(entry, job.notice(), notifiedJob);
      for (int attempt = 1; failure != null && attempt < settings.attempts(); attempt++) {
        // sleeps because there is no signal that the recipient has recovered
        Thread.sleep(settings.retryDelay().multipliedBy(attempt));
        failure = trySend(entry, job.notice(), notifiedJob);
      }
      if (failure != null) {
        LOG.warn("event=not-notified job={} why=\"{}\"", job.id(), failure);
        String note = "--notify failed: " + failure;
        notifiedJob =
            notifiedJob.left(
                job.note() == null ? note : job.note() + "; " + note,
                job.files(),
                /* pendingNotice= */ null);
      }
    } catch (InterruptedException e) {
      return;
    }
    try {
      history
          .get()
          .replace(entry, HistoryRow.entryOf(entry.processId(), entry.endedAtMillis(), notifiedJob))
          .join();
    } catch (StoreException | CompletionException e) {
      // The notification will be sent again after the next restart.
      LOG.warn("event=notice-not-noted job={} why=\"{}\"", job.id(), e.getMessage());
    }
  }

  /** Makes one delivery attempt. Returns null on success, or else the error message. */
  private String trySend(HistoryStore.Entry entry, String target, JobView job)
      throws InterruptedException {
    try {
      return isWebhook(target)
          ? postWebhook(target, job)
          : runCommand(target, job, exitStatus(entry, job));
    } catch (IOException | RuntimeException e) {
      if (Thread.interrupted()) {
        throw new InterruptedException();
      }
      return e.getMessage() == null ? e.getClass().getSimpleName() : e.getMessage();
    }
  }

  /** True if the target is a webhook URL. Any other target is a shell command. */
  private static boolean isWebhook(String target) {
    return target.startsWith("http://") || target.startsWith("https://");
  }

  private String postWebhook(String url, JobView job) throws IOException, InterruptedException {
    HttpClient client = HttpClient.newBuilder().connectTimeout(settings.timeout()).build();
    try {
      HttpRequest request =
          HttpRequest.newBuilder(URI.create(url))
              .timeout(settings.timeout())
              .header("Content-Type", "application/json")
              .POST(HttpRequest.BodyPublishers.ofByteArray(Json.bytes(job)))
              .build();
      int status = client.send(request, HttpResponse.BodyHandlers.discarding()).statusCode();
      return status / 100 == HTTP_SUCCESS_CLASS
          ? null
          : "the webhook returned HTTP status " + status;
    } finally {
      client.shutdownNow();
    }
  }

  private String runCommand(String command, JobView job, int status) throws IOException {
    Launcher.Result result =
        launcher(job, List.of("sh", "-c", command))
            .with(
                Map.of(
                    "MOSEY_ID", job.id(),
                    "MOSEY_JOB", job.job(),
                    "MOSEY_STATE", job.state(),
                    "MOSEY_EXIT", Integer.toString(status)))
            .discardingOutput()
            .run(settings.timeout());
    if (result.hasTimedOut()) {
      return "the command timed out after " + settings.timeout().toSeconds() + " s";
    }
    return result.exitCode() == 0 ? null : "the command exited with code " + result.exitCode();
  }

  /**
   * Prepares the command to run as the job's user, in the job's working directory if that exists on
   * this node.
   */
  private Launcher launcher(JobView job, List<String> command) throws IOException {
    Account account = users.account(job.user());
    String directory = Objects.requireNonNullElse(job.cwd(), "/");
    if (account == null) {
      return Launcher.inheriting(command)
          .in(Files.isDirectory(Path.of(directory)) ? directory : "/");
    }
    return Launcher.isolated(command)
        .as(account)
        .in(directory)
        .with(WorkloadSpec.environmentOf(account, Map.of("PATH", PATH)));
  }

  /**
   * Returns the exit status of {@code mosq wait}. For an array, this is the highest status of its
   * tasks.
   */
  private int exitStatus(HistoryStore.Entry entry, JobView job) {
    if (job.tasks() == null || job.state().equals(State.DONE.word())) {
      return exitStatus(job);
    }
    long jobNumber = entry.processId().job();
    int[] highestStatus = {0};
    history
        .get()
        .visit(
            jobNumber - 1,
            taskEntry -> {
              boolean isSameJob = taskEntry.processId().job() == jobNumber;
              if (isSameJob && taskEntry.processId().isElement()) {
                highestStatus[0] =
                    Math.max(highestStatus[0], exitStatus(HistoryRow.viewOf(taskEntry)));
              }
              return isSameJob;
            });
    return highestStatus[0] == 0 ? MOSEY_FAILURE_STATUS : highestStatus[0];
  }

  private static int exitStatus(JobView task) {
    boolean hasExit = task.exit() != null;
    if (hasExit && task.exit().code() != null) {
      return task.exit().code();
    }
    if (hasExit && task.exit().signal() != null && !task.state().equals(State.CANCELLED.word())) {
      return SIGNAL_EXIT_BASE + task.exit().signal();
    }
    return task.state().equals(State.DONE.word()) ? 0 : MOSEY_FAILURE_STATUS;
  }

  /** Interrupts deliveries in progress. They are retried after the next restart. */
  @Override
  public void close() {
    executor.shutdownNow();
    try {
      executor.awaitTermination(CLOSE_TIMEOUT_SECONDS, TimeUnit.SECONDS);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }
}
