package dev.mosey.node.gateway.query;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import dev.mosey.node.gateway.route.ApiException;
import dev.mosey.node.gateway.route.ApiRequest;
import dev.mosey.protocol.api.JobView;
import dev.mosey.protocol.id.JobNumber;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.json.Json;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.Stream;

/** Replaces each {@link JobNumber} in a request with the job's ID. */
public final class JobNumbers {
  private static final List<String> DEPENDENCY_FIELDS =
      List.of("after", "after_any", "after_each", "after_not_ok", "after_start");

  private final NodeName self;
  private final Supplier<List<NodeName>> homes;
  private final Function<ProcessId, CompletableFuture<Optional<JobView>>> jobLookup;

  /**
   * Creates a resolver for the jobs of the given homes.
   *
   * @param jobLookup looks up a job at its home; called only if a number is ambiguous
   */
  public JobNumbers(
      NodeName self,
      Supplier<List<NodeName>> homes,
      Function<ProcessId, CompletableFuture<Optional<JobView>>> jobLookup) {
    this.self = self;
    this.homes = homes;
    this.jobLookup = jobLookup;
  }

  /** Resolves job numbers in the request's path or {@code ids} parameter. */
  public CompletableFuture<ApiRequest> resolve(ApiRequest request) {
    List<String> path = request.path();
    String ids = request.query().getOrDefault("ids", "");
    if (path.size() > 1 && isNumber(path.get(1)) && isJobResource(path.getFirst())) {
      List<String> resolvedPath = new ArrayList<>(path);
      return resolveId(path.get(1))
          .thenApply(
              resolvedId -> {
                resolvedPath.set(1, resolvedId.orElseThrow(() -> noSuchJob(path.get(1))));
                return request.withPath(resolvedPath);
              });
    }
    if (isNumber(ids) || ids.contains(",") && Stream.of(ids.split(",")).anyMatch(this::isNumber)) {
      // A number that matches no home is looked up at this home, which reports it as unknown.
      return ClusterQueries.allOf(
              Stream.of(ids.split(","))
                  .map(
                      reference ->
                          resolveId(reference).thenApply(id -> id.orElse(self + "." + reference)))
                  .toList())
          .thenApply(resolvedIds -> request.withParameter("ids", String.join(",", resolvedIds)));
    }
    return CompletableFuture.completedFuture(request);
  }

  /** Resolves job numbers in a submit's dependencies. Returns empty if there are none. */
  public Optional<CompletableFuture<ApiRequest>> resolveDependencies(
      ApiRequest submit, List<String> references) {
    if (references.stream().noneMatch(this::isNumber)) {
      return Optional.empty();
    }
    ObjectNode body = Json.parse(submit.body(), ObjectNode.class);
    return Optional.of(
        ClusterQueries.allOf(
                references.stream()
                    .map(
                        reference ->
                            resolveId(reference)
                                .thenApply(id -> id.orElseThrow(() -> noSuchJob(reference))))
                    .toList())
            .thenApply(
                ids -> {
                  for (String name : DEPENDENCY_FIELDS) {
                    JsonNode field = body.path(name);
                    if (field.isArray()) {
                      var list = body.putArray(name);
                      field.forEach(
                          reference -> list.add(ids.get(references.indexOf(reference.asText()))));
                    } else if (field.isTextual()) {
                      body.put(name, ids.get(references.indexOf(field.asText())));
                    }
                  }
                  return submit.withBody(Json.bytes(body));
                }));
  }

  private static boolean isJobResource(String segment) {
    return segment.equals("jobs") || segment.equals("processes");
  }

  private boolean isNumber(String text) {
    String job = jobPart(text);
    return JobNumber.isLike(job)
        && homes.get().stream().noneMatch(home -> home.value().equals(job));
  }

  private static String jobPart(String text) {
    int dot = text.indexOf('.');
    return dot < 0 ? text : text.substring(0, dot);
  }

  private static ApiException noSuchJob(String number) {
    return ApiException.notFound(
        "no such job: " + number,
        "run 'mosq listall' to see active jobs, or 'mosq history' for finished ones");
  }

  /**
   * Resolves a job number to an ID, or to empty if no job matches. Any other text is returned
   * unchanged.
   */
  private CompletableFuture<Optional<String>> resolveId(String text) {
    if (!isNumber(text)) {
      return CompletableFuture.completedFuture(Optional.of(text));
    }
    String taskSuffix = text.substring(jobPart(text).length());
    List<ProcessId> candidates = JobNumber.meant(Long.parseLong(jobPart(text)), homes.get());
    if (candidates.size() < 2) {
      return CompletableFuture.completedFuture(
          candidates.stream().findFirst().map(id -> id + taskSuffix));
    }
    return ClusterQueries.allOf(candidates.stream().map(jobLookup).toList())
        .thenApply(
            jobs -> {
              List<String> ids = jobs.stream().flatMap(Optional::stream).map(JobView::id).toList();
              if (ids.size() > 1) {
                throw new ApiException(
                    409,
                    "ambiguous",
                    "job number "
                        + jobPart(text)
                        + " is ambiguous: it matches "
                        + String.join(" and ", ids),
                    "use one of these job IDs instead of the number");
              }
              return ids.stream().findFirst().map(id -> id + taskSuffix);
            });
  }
}
