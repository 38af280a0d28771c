package dev.mosey.tools.slurm.step;

import dev.mosey.protocol.id.JobNumber;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.Cause;
import dev.mosey.protocol.job.JobOptions;
import dev.mosey.protocol.option.Failure;
import dev.mosey.tools.caller.Caller;
import dev.mosey.tools.client.Client;
import dev.mosey.tools.client.Request;
import dev.mosey.tools.command.CommandContext;
import dev.mosey.tools.json.JobKey;
import dev.mosey.tools.json.JsonValue;
import dev.mosey.tools.run.AttachedRun;
import dev.mosey.tools.slurm.option.AllocationRequest;
import dev.mosey.tools.slurm.option.JobVariables;
import dev.mosey.tools.slurm.option.OptionValues;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;

/** The job that {@code salloc}, or {@code srun} outside a job, submits and waits for. */
final class ForegroundJob {
  private final CommandContext context;
  private final boolean isQuiet;
  private final int queueSeconds;
  private final AttachedRun run;

  /** Completes when the job has started or ended. */
  private final CompletableFuture<Void> dequeued = new CompletableFuture<>();

  /** Why --immediate cancelled the job, or null. */
  private volatile String timeoutReason;

  private String number;

  /** Submits the request. */
  ForegroundJob(CommandContext context, OptionValues values, JsonValue.Members request) {
    this.context = context;
    this.isQuiet = values.has("quiet");
    this.queueSeconds = SrunOptions.queueSeconds(values);
    this.run = new AttachedRun(context, request);
  }

  /** Returns the submit request for a command that inherits the given environment. */
  static JsonValue.Members request(
      CommandContext context,
      OptionValues values,
      List<String> command,
      Map<String, String> environment,
      AttachedRun.Connection connection) {
    AllocationRequest allocation = AllocationRequest.of(values, context);
    Map<String, String> variables = JobVariables.withoutEnclosingJob(environment);
    variables.putAll(allocation.variables());
    Caller caller = context.caller();
    JsonValue.Members request =
        AttachedRun.request(
            new Caller(
                variables,
                caller.directory(),
                caller.in(),
                caller.out(),
                caller.err(),
                caller.terminal(),
                caller.signals()),
            command,
            values.text("chdir"),
            connection);
    request.entries().putAll(allocation.fields().entries());
    return request;
  }

  /** Names the job after its program, unless the user has named it. */
  static OptionValues withDefaultName(OptionValues values, String program) {
    return values.has("job-name")
        ? values
        : values.with("job-name", program.substring(program.lastIndexOf('/') + 1));
  }

  /** Returns the numeric job ID, which costs a request the first time. */
  synchronized String number() {
    if (number == null) {
      JsonValue job = execute(Request.get("/jobs/" + run.id()));
      number =
          Long.toString(
              job.has(JobKey.NUMBER)
                  ? (long) job.number(JobKey.NUMBER)
                  : JobNumber.of(ProcessId.parse(run.id())));
    }
    return number;
  }

  /** Prints a progress message with the job's number in place of {@code %s}. */
  void report(String message) {
    if (!isQuiet) {
      String name;
      try {
        name = number();
      } catch (Failure e) {
        name = run.id();
      }
      context.printNote(message.replace("%s", name));
    }
  }

  /** Uses Slurm's wording, for which scripts search. */
  void reportAllocation() {
    try {
      JsonValue job = execute(Request.get("/jobs/" + run.id()));
      String hosts = job.get(JobKey.OPTIONS).text(JobOptions.HOSTS, job.text(JobKey.HOST, ""));
      report("jobid %s: nodes(" + hosts.split(",").length + "):`" + hosts + "'");
    } catch (Failure e) {
      report("jobid %s");
    }
  }

  void cancel() {
    execute(Request.post("/jobs/" + run.id() + "/cancel"));
  }

  /** Waits for the job, and returns its exit status. */
  int await(Caller streams, Runnable onStarted) {
    if (queueSeconds > 0) {
      CompletableFuture.delayedExecutor(queueSeconds, TimeUnit.SECONDS, Thread::startVirtualThread)
          .execute(this::cancelIfPending);
    }
    try {
      int status =
          run.await(
              streams,
              () -> report("job %s queued and waiting for resources"),
              () -> {
                dequeued.complete(null);
                onStarted.run();
              });
      if (timeoutReason != null && !dequeued.isDone()) {
        context.printNote("error: Unable to allocate resources: " + timeoutReason);
        return 1;
      }
      return status;
    } finally {
      dequeued.complete(null);
    }
  }

  private void cancelIfPending() {
    if (dequeued.isDone()) {
      return;
    }
    try {
      JsonValue job = execute(Request.get("/jobs/" + run.id()));
      if (job.text(JobKey.HOST) == null) {
        timeoutReason =
            switch (Cause.of(job.text(JobKey.CAUSE, ""))) {
              case UNSCHEDULABLE, NODE_UNSUITABLE ->
                  "Requested node configuration is not available";
              default -> "Requested nodes are busy";
            };
        cancel();
      }
    } catch (Failure failure) {
      context.printNote("cannot enforce --immediate: " + failure.getMessage());
    }
  }

  /** Uses a separate client, because the context's client carries the job's streams. */
  private JsonValue execute(Request request) {
    try (Client client = context.client().copy()) {
      return client.execute(request).json();
    }
  }
}
