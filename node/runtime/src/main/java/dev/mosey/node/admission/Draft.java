package dev.mosey.node.admission;

import com.fasterxml.jackson.databind.node.ObjectNode;
import dev.mosey.node.handover.Handover;
import dev.mosey.node.route.ApiResponse;
import dev.mosey.protocol.api.SubmitRequest;
import dev.mosey.protocol.id.JobId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.JobOptions;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.json.Json;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.Function;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** A job on its way through {@link Admission}, with the warnings for its user. Not thread-safe. */
public final class Draft {
  /** The request that brought the job. */
  public enum Occasion {
    SUBMISSION,
    DRY_RUN,
    /** Another node has admitted the job, except for the steps that need its home. */
    FORWARDED,
    UPDATE,
    RETRY
  }

  private static final SubmitRequest NO_FIELDS =
      Json.MAPPER.convertValue(Map.of(), SubmitRequest.class);

  private final Occasion occasion;
  private final NodeName home;
  private final SubmitRequest request;
  private final @Nullable JobSpec base;
  private final JobOptions requestedOptions;
  private final List<String> warnings = new ArrayList<>();
  private JobSpec spec;
  private boolean renewsSoftware;
  private @Nullable Handover handover;
  private @Nullable JobId job;

  private Draft(
      Occasion occasion,
      NodeName home,
      SubmitRequest request,
      @Nullable JobSpec base,
      JobSpec spec) {
    this.occasion = occasion;
    this.home = home;
    this.request = request;
    this.base = base;
    this.spec = spec;
    this.requestedOptions = spec.options().requested().plus(request.options());
  }

  static Draft submitted(NodeName home, SubmitRequest request, JobSpec spec, boolean isDryRun) {
    return new Draft(
        isDryRun ? Occasion.DRY_RUN : Occasion.SUBMISSION, home, request, /* base= */ null, spec);
  }

  static Draft forwarded(NodeName home, JobSpec spec) {
    return new Draft(Occasion.FORWARDED, home, NO_FIELDS, /* base= */ null, spec);
  }

  /** Applies an update's or a retry's changes, if there are any, to a stored job. */
  static Draft changed(
      Occasion occasion, NodeName home, JobSpec base, @Nullable JobChanges changes, Instant now) {
    if (changes == null) {
      return new Draft(occasion, home, NO_FIELDS, base, base);
    }
    Draft draft = new Draft(occasion, home, changes.values(), base, changes.applyTo(base, now));
    draft.renewsSoftware = changes.renewsSoftware();
    return draft;
  }

  boolean is(Occasion... occasions) {
    return List.of(occasions).contains(occasion);
  }

  /** True if the job comes straight from a client. */
  boolean isNew() {
    return is(Occasion.SUBMISSION, Occasion.DRY_RUN);
  }

  boolean isRetry() {
    return is(Occasion.RETRY);
  }

  /** True if the job is new, or the request changes this part of it. */
  public boolean sets(Function<JobSpec, ?> part) {
    return isNew() || (base != null && !Objects.equals(part.apply(base), part.apply(spec)));
  }

  boolean renewsSoftware() {
    return renewsSoftware;
  }

  boolean setsNodeNames() {
    return sets(JobSpec::on) || sets(JobSpec::not);
  }

  boolean setsPlacement() {
    return setsNodeNames() || sets(JobSpec::resources) || sets(job -> job.options().nodeCount());
  }

  NodeName home() {
    return home;
  }

  /** Returns the fields that the client sent: a whole submission, or the changes. */
  SubmitRequest request() {
    return request;
  }

  /** Returns the options that the user has given, in this request or earlier. */
  JobOptions requestedOptions() {
    return requestedOptions;
  }

  /** Returns the stored job before the changes, or null if there is none. */
  @Nullable JobSpec base() {
    return base;
  }

  /** Returns the ID of the stored job, or null if there is none. */
  @Nullable JobId job() {
    return job;
  }

  Draft of(JobId storedJob) {
    job = storedJob;
    return this;
  }

  @Nullable Handover handover() {
    return handover;
  }

  void setHandover(Handover planned) {
    handover = planned;
  }

  JobSpec spec() {
    return spec;
  }

  void setSpec(JobSpec changed) {
    spec = changed;
  }

  /** Adds a warning, unless it is null. */
  public void warn(@Nullable String warning) {
    if (warning != null) {
      warnings.add(warning.replaceAll("\\p{Cntrl}", "?"));
    }
  }

  /** Adds the warnings to those of a successful response. */
  public ApiResponse withWarnings(ApiResponse response) {
    if (warnings.isEmpty() || response.status() >= 300) {
      return response;
    }
    ObjectNode body = Json.parse(response.body(), ObjectNode.class);
    body.put(
        "warning",
        Stream.concat(warnings.stream(), Stream.ofNullable(body.path("warning").textValue()))
            .distinct()
            .collect(Collectors.joining("; ")));
    return new ApiResponse(response.status(), Json.bytes(body));
  }
}
