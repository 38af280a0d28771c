package dev.mosey.node.home;

import dev.mosey.node.config.HomeSettings;
import dev.mosey.node.keeper.Keepers;
import dev.mosey.node.keeper.WorkloadSpec;
import dev.mosey.node.store.HistoryStore;
import dev.mosey.node.store.StoreException;
import dev.mosey.node.user.Account;
import dev.mosey.node.user.Users;
import dev.mosey.protocol.api.JobView;
import dev.mosey.protocol.api.JobView.State;
import dev.mosey.protocol.json.Json;
import java.io.File;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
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
final class CompletionNotifier implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(CompletionNotifier.class);
  private static final int SIGNALLED = 128;
  private static final String PATH = "/usr/local/bin:/usr/bin:/bin";

  /** The exit status that the tools report for a task that did not exit on its own. */
  private static final int OWN_FAILURE = 125;

  private static final int WELL = 2;
  private static final int CLOSING_SECONDS = 2;

  private final Supplier<HistoryStore> history;
  private final HomeSettings.Notices settings;
  private final Users users;
  private final ExecutorService threads;

  /**
   * Creates an idle notifier.
   *
   * @param history supplies the current writable history store
   * @param users resolves the accounts under which commands run
   */
  CompletionNotifier(Supplier<HistoryStore> history, HomeSettings.Notices settings, Users users) {
    this.history = history;
    this.settings = settings;
    this.users = users;
    this.threads =
        Executors.newFixedThreadPool(
            settings.atOnce(), Thread.ofVirtual().name("notice-", 1).factory());
  }

  /** Sends the notifications that a previous session left undelivered. */
  void begin() {
    history.get().open().forEach(this::tell);
  }

  /** Sends the notification for a new history entry in the background, if the job requested one. */
  void tell(HistoryStore.Entry entry) {
    JobView job = HistoryRow.viewOf(entry);
    if (job.notice() != null) {
      threads.execute(() -> tell(entry, job));
    }
  }

  private void tell(HistoryStore.Entry entry, JobView job) {
    JobView told = job.left(job.note(), job.files(), null);
    try {
      String failure = attempt(entry, job.notice(), told);
      for (int attempt = 1; failure != null && attempt < settings.attempts(); attempt++) {
        // sleeps because there is no signal that the recipient has recovered
        Thread.sleep(settings.pause().multipliedBy(attempt));
        failure = attempt(entry, job.notice(), told);
      }
      if (failure != null) {
        LOG.warn("event=not-notified job={} why=\"{}\"", job.id(), failure);
        String note = "--notify failed: " + failure;
        told = told.left(job.note() == null ? note : job.note() + "; " + note, job.files(), null);
      }
    } catch (InterruptedException closing) {
      return;
    }
    try {
      history
          .get()
          .replace(entry, HistoryRow.entryOf(entry.process(), entry.endedAtMillis(), told))
          .join();
    } catch (StoreException | CompletionException notWritten) {
      // The notification will be sent again after the next restart.
      LOG.warn("event=notice-not-noted job={} why=\"{}\"", job.id(), notWritten.getMessage());
    }
  }

  /** Makes one delivery attempt. Returns null on success, or else the error message. */
  private String attempt(HistoryStore.Entry entry, String notice, JobView job)
      throws InterruptedException {
    try {
      return isAddress(notice) ? post(notice, job) : run(notice, job, status(entry, job));
    } catch (IOException | RuntimeException e) {
      return e.getMessage() == null ? e.getClass().getSimpleName() : e.getMessage();
    }
  }

  /** True if the target is a webhook URL. Any other target is a shell command. */
  private static boolean isAddress(String notice) {
    return notice.startsWith("http://") || notice.startsWith("https://");
  }

  private String post(String address, JobView job) throws IOException, InterruptedException {
    HttpClient client = HttpClient.newBuilder().connectTimeout(settings.timeout()).build();
    try {
      HttpRequest request =
          HttpRequest.newBuilder(URI.create(address))
              .timeout(settings.timeout())
              .header("Content-Type", "application/json")
              .POST(HttpRequest.BodyPublishers.ofByteArray(Json.bytes(job)))
              .build();
      int status = client.send(request, HttpResponse.BodyHandlers.discarding()).statusCode();
      return status / 100 == WELL ? null : "the webhook returned HTTP status " + status;
    } finally {
      client.shutdownNow();
    }
  }

  private String run(String command, JobView job, int status)
      throws IOException, InterruptedException {
    ProcessBuilder builder =
        commandOf(job, List.of("sh", "-c", command))
            .redirectInput(new File("/dev/null"))
            .redirectOutput(ProcessBuilder.Redirect.DISCARD)
            .redirectError(ProcessBuilder.Redirect.DISCARD);
    builder
        .environment()
        .putAll(
            Map.of(
                "MOSEY_ID", job.id(),
                "MOSEY_JOB", job.job(),
                "MOSEY_STATE", job.state(),
                "MOSEY_EXIT", Integer.toString(status)));
    Process process = builder.start();
    try {
      if (!process.waitFor(settings.timeout().toMillis(), TimeUnit.MILLISECONDS)) {
        return "the command timed out after " + settings.timeout().toSeconds() + " s";
      }
      return process.exitValue() == 0
          ? null
          : "the command exited with code " + process.exitValue();
    } finally {
      process.descendants().forEach(ProcessHandle::destroyForcibly);
      process.destroyForcibly();
    }
  }

  /**
   * Prepares the command to run as the job's user, in the job's working directory if that exists on
   * this node.
   */
  private ProcessBuilder commandOf(JobView job, List<String> command) throws IOException {
    Account account = users.account(job.user());
    if (account != null) {
      String directory = job.cwd() == null ? "" : job.cwd();
      ProcessBuilder builder = new ProcessBuilder(Keepers.as(account, directory, command));
      // The daemon's environment may contain secrets.
      builder.environment().clear();
      builder.environment().putAll(WorkloadSpec.environmentOf(account, Map.of("PATH", PATH)));
      return builder;
    }
    ProcessBuilder builder = new ProcessBuilder(command);
    if (job.cwd() != null && Files.isDirectory(Path.of(job.cwd()))) {
      builder.directory(new File(job.cwd()));
    }
    return builder;
  }

  /**
   * Returns the exit status of {@code mosq wait}. For an array, this is the highest status of its
   * tasks.
   */
  private int status(HistoryStore.Entry entry, JobView job) {
    if (job.tasks() == null || job.state().equals(State.DONE.word())) {
      return status(job);
    }
    long number = entry.process().job();
    int[] highest = {0};
    history
        .get()
        .visit(
            number - 1,
            each -> {
              boolean ours = each.process().job() == number;
              if (ours && each.process().isElement()) {
                highest[0] = Math.max(highest[0], status(HistoryRow.viewOf(each)));
              }
              return ours;
            });
    return highest[0] == 0 ? OWN_FAILURE : highest[0];
  }

  private static int status(JobView task) {
    boolean ended = task.exit() != null;
    if (ended && task.exit().code() != null) {
      return task.exit().code();
    }
    if (ended && task.exit().signal() != null && !task.state().equals(State.CANCELLED.word())) {
      return SIGNALLED + task.exit().signal();
    }
    return task.state().equals(State.DONE.word()) ? 0 : OWN_FAILURE;
  }

  /** Interrupts deliveries in progress. They are retried after the next restart. */
  @Override
  public void close() {
    threads.shutdownNow();
    try {
      threads.awaitTermination(CLOSING_SECONDS, TimeUnit.SECONDS);
    } catch (InterruptedException impatient) {
      Thread.currentThread().interrupt();
    }
  }
}
