package dev.mosey.node.admission;

import com.fasterxml.jackson.databind.node.ObjectNode;
import dev.mosey.node.files.copy.CopyException;
import dev.mosey.node.handover.Handover;
import dev.mosey.node.handover.Handovers;
import dev.mosey.node.handover.service.HandoverService;
import dev.mosey.node.handover.service.LastHandovers;
import dev.mosey.node.route.ApiException;
import dev.mosey.node.route.ApiRequest;
import dev.mosey.node.route.ApiResponse;
import dev.mosey.policy.text.Sizes;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.OptionKey;
import dev.mosey.protocol.json.Json;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.Function;

/** Sends a job's files and software to its home, and only then the job. */
public final class HandoverSubmissions {
  private final HandoverService copies;
  private final LastHandovers last;
  private final Executor blockingExecutor;

  public HandoverSubmissions(
      HandoverService copies, LastHandovers last, Executor blockingExecutor) {
    this.copies = copies;
    this.last = last;
    this.blockingExecutor = blockingExecutor;
  }

  /** Lets {@code last} mean this node's own jobs again, before the user hears of a new one. */
  CompletableFuture<Void> onAcceptedHere(String user) {
    return last.of(user).isEmpty()
        ? CompletableFuture.completedFuture(null)
        : CompletableFuture.runAsync(() -> last.set(user, Optional.empty()), blockingExecutor);
  }

  /** Continues a submission whose files were on their way. */
  Optional<CompletableFuture<ApiResponse>> resume(ApiRequest request) {
    return copies.transfers().resume(request);
  }

  /** Adds what would be copied to the response of a dry run. */
  CompletableFuture<ApiResponse> withPreview(
      ApiResponse response, JobSpec spec, Handover handover) {
    return CompletableFuture.supplyAsync(
        () -> {
          try {
            List<Handovers.Planned> paths =
                copies
                    .handovers()
                    .preview(spec.user(), handover, spec.exports().workingDirectory());
            return ApiResponse.ok(
                Json.parse(response.body(), ObjectNode.class).putPOJO("copy", paths));
          } catch (CopyException e) {
            throw ApiException.refused(e.reason(), e.hint());
          } catch (IOException e) {
            throw new UncheckedIOException(e);
          }
        },
        blockingExecutor);
  }

  CompletableFuture<ApiResponse> submit(
      ApiRequest request,
      JobSpec spec,
      Handover handover,
      Function<JobSpec, CompletableFuture<ApiResponse>> forward) {
    String snapshot = spec.options().snapshot();
    return copies
        .transfers()
        .start(
            request,
            handover.home(),
            transfer -> {
              if (snapshot != null) {
                copies.snapshots().prepare(snapshot);
              }
              Handovers.Stored stored =
                  copies.resubmissions().upload(spec.user(), handover, transfer);
              List<String> notes = new ArrayList<>(stored.notes());
              notes.add(stored.summary());
              if (snapshot != null) {
                long bytes = copies.snapshots().send(snapshot, handover.home(), transfer);
                notes.add(
                    "%s also has your installed software (%s)"
                        .formatted(handover.home(), Sizes.describe(bytes)));
              } else {
                String option = spec.slurm() == null ? "--system home" : "MOSEY_SYSTEM=home";
                notes.add("installed programs are each host's own, unless you add " + option);
              }
              JobSpec complete =
                  spec.toBuilder()
                      .options(spec.options().with(OptionKey.COPY_VIEW, stored.view()))
                      .build();
              return () ->
                  forward
                      .apply(complete)
                      .thenApplyAsync(
                          response -> onResponse(response, spec.user(), notes), blockingExecutor);
            });
  }

  private ApiResponse onResponse(ApiResponse response, String user, List<String> notes) {
    if (response.status() >= 300) {
      return response;
    }
    ObjectNode body = Json.parse(response.body(), ObjectNode.class);
    last.set(user, Optional.of(ProcessId.parse(body.get("id").asText())));
    body.put("copied_to", ProcessId.parse(body.get("id").asText()).home().value());
    // Warnings come first, because users stop reading a summary that they know.
    String warnings = body.hasNonNull("note") ? body.get("note").asText() + "; " : "";
    return new ApiResponse(
        response.status(), Json.bytes(body.put("note", warnings + String.join("; ", notes))));
  }
}
