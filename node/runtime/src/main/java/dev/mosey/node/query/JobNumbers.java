package dev.mosey.node.query;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import dev.mosey.node.route.ApiException;
import dev.mosey.node.route.ApiRequest;
import dev.mosey.protocol.api.JobView;
import dev.mosey.protocol.id.JobNumber;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.json.Json;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.NullUnmarked;

/** Numbers new jobs, and replaces each {@link JobNumber} in a request with the job's ID. */
@NullUnmarked
public final class JobNumbers {
  private static final List<String> DEPENDENCY_FIELDS =
      List.of("after", "after_any", "after_each", "after_not_ok", "after_start");

  /** Slurm's largest array. A home usually refuses a larger one, which must not use up numbers. */
  private static final int NUMBERED_TASKS_MAX = 4_000_001;

  /** An internal parameter with the homes that did not answer while {@code ids} was resolved. */
  static final String UNANSWERED_PARAMETER = "unanswered";

  /** The cluster's assigned numbers. */
  public interface Assigned {
    /** Returns the first of {@code count} new numbers, or empty if none can be assigned. */
    CompletableFuture<Optional<Integer>> allocate(int count);

    /**
     * Returns the jobs or tasks that have the number, or fails with {@link UnansweredException}.
     */
    CompletableFuture<List<ProcessId>> find(int number);
  }

  /** A home that may have the job did not answer. */
  public static final class UnansweredException extends ApiException {
    private final NodeName home;

    public UnansweredException(NodeName home, Throwable failure) {
      super(
          503,
          "away",
          ClusterQueries.describeFailure(home, failure),
          "try again when the node is back");
      this.home = home;
    }
  }

  private final Assigned assigned;

  private final Supplier<List<NodeName>> homes;
  private final Function<ProcessId, CompletableFuture<Optional<JobView>>> jobLookup;

  /**
   * Creates a resolver for the jobs of the given homes.
   *
   * @param jobLookup looks up a job at its home; called only if a number is ambiguous
   */
  public JobNumbers(
      Supplier<List<NodeName>> homes,
      Function<ProcessId, CompletableFuture<Optional<JobView>>> jobLookup,
      Assigned assigned) {
    this.assigned = assigned;

    this.homes = homes;
    this.jobLookup = jobLookup;
  }

  /** Gives a new job of this home its number, with one more for each array task. */
  public CompletableFuture<JobSpec> assign(JobSpec spec) {
    if (spec.tasks() > NUMBERED_TASKS_MAX) {
      return CompletableFuture.completedFuture(spec.withNumber(null));
    }
    return assigned
        .allocate(spec.array() == null ? 1 : spec.tasks() + 1)
        .thenApply(number -> spec.withNumber(number.orElse(null)));
  }

  /** Resolves job numbers in the request's path or {@code ids} parameter. */
  public CompletableFuture<ApiRequest> resolve(ApiRequest request) {
    List<String> path = request.path();
    String ids = request.query().getOrDefault("ids", "");
    if (path.size() > 1 && isNumber(path.get(1)) && isJobResource(path.getFirst())) {
      List<String> resolvedPath = new ArrayList<>(path);
      return resolveId(path.get(1))
          .thenApply(resolvedId -> {
            resolvedPath.set(1, resolvedId.orElseThrow(() -> noSuchJob(path.get(1))));
            return request.withPath(resolvedPath);
          });
    }
    if (isNumber(ids) || ids.contains(",") && Stream.of(ids.split(",")).anyMatch(this::isNumber)) {
      Set<String> unanswered = ConcurrentHashMap.newKeySet();
      return ClusterQueries.allOf(
              Stream.of(ids.split(","))
                  .map(reference -> resolveListed(reference, unanswered))
                  .toList())
          .thenApply(resolvedIds -> request.withParameter("ids", String.join(",", resolvedIds)))
          .thenApply(resolved ->
              unanswered.isEmpty()
                  ? resolved
                  : resolved.withParameter(UNANSWERED_PARAMETER, String.join(",", unanswered)));
    }
    return CompletableFuture.completedFuture(request);
  }

  /**
   * Resolves one of several IDs for {@link ClusterQueries#findByIds}, which reports the failures.
   */
  private CompletableFuture<String> resolveListed(String reference, Set<String> unanswered) {
    return resolveId(reference)
        .thenApply(id -> id.orElse(jobPart(reference)))
        .exceptionallyCompose(failure -> {
          if (failure.getCause() instanceof UnansweredException e) {
            unanswered.add(e.home.value());
            return CompletableFuture.completedFuture(e.home + "." + reference);
          }
          return CompletableFuture.failedFuture(failure);
        });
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
                    .map(reference ->
                        resolveId(reference)
                            .thenApply(id -> id.orElseThrow(() -> noSuchJob(reference))))
                    .toList())
            .thenApply(ids -> {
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
    return JobNumber.isNumber(job)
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
    return findIds(Long.parseLong(jobPart(text)))
        .thenApply(matches -> {
          List<String> ids = matches.stream().map(ProcessId::toString).toList();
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
          return matches.stream()
              .filter(id -> taskSuffix.isEmpty() || !id.isElement())
              .findFirst()
              .map(id -> id + taskSuffix);
        });
  }

  private CompletableFuture<List<ProcessId>> findIds(long number) {
    if (JobNumber.isAssigned(number)) {
      return assigned.find((int) number);
    }
    List<ProcessId> candidates = JobNumber.meant(number, homes.get());
    if (candidates.size() < 2) {
      return CompletableFuture.completedFuture(candidates);
    }
    return ClusterQueries.allOf(
            candidates.stream()
                .map(id ->
                    jobLookup
                        .apply(id)
                        .handle((job, failure) -> {
                          if (failure != null) {
                            throw new UnansweredException(id.home(), failure);
                          }
                          return job.map(found -> id);
                        }))
                .toList())
        .thenApply(ids -> ids.stream().flatMap(Optional::stream).toList());
  }
}
