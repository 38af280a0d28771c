package dev.mosey.node.gateway;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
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
final class JobNumbers {
  private static final List<String> DEPENDENCIES = List.of("after", "after_any", "after_each");

  private final NodeName self;
  private final Supplier<List<NodeName>> homes;
  private final Function<ProcessId, CompletableFuture<Optional<JobView>>> find;

  /**
   * Creates a resolver for the jobs of the given homes.
   *
   * @param find looks up a job at its home; called only if a number is ambiguous
   */
  JobNumbers(
      NodeName self,
      Supplier<List<NodeName>> homes,
      Function<ProcessId, CompletableFuture<Optional<JobView>>> find) {
    this.self = self;
    this.homes = homes;
    this.find = find;
  }

  /** Resolves job numbers in the request's path or {@code ids} parameter. */
  CompletableFuture<ApiRequest> named(ApiRequest request) {
    List<String> path = request.path();
    String ids = request.query().getOrDefault("ids", "");
    if (path.size() > 1 && isNumber(path.get(1)) && isAboutJobs(path.getFirst())) {
      List<String> other = new ArrayList<>(path);
      return id(path.get(1))
          .thenApply(
              found -> {
                other.set(1, found.orElseThrow(() -> unknown(path.get(1))));
                return request.at(other);
              });
    }
    if (isNumber(ids) || ids.contains(",") && Stream.of(ids.split(",")).anyMatch(this::isNumber)) {
      // A number that matches no home is looked up at this home, which reports it as unknown.
      return ClusterQueries.all(
              Stream.of(ids.split(","))
                  .map(each -> id(each).thenApply(id -> id.orElse(self + "." + each)))
                  .toList())
          .thenApply(all -> request.with("ids", String.join(",", all)));
    }
    return CompletableFuture.completedFuture(request);
  }

  /** Resolves job numbers in a submit's dependencies. Returns empty if there are none. */
  Optional<CompletableFuture<ApiRequest>> dependencies(ApiRequest submit, List<String> typed) {
    if (typed.stream().noneMatch(this::isNumber)) {
      return Optional.empty();
    }
    ObjectNode body = Json.parse(submit.body(), ObjectNode.class);
    return Optional.of(
        ClusterQueries.all(
                typed.stream()
                    .map(each -> id(each).thenApply(id -> id.orElseThrow(() -> unknown(each))))
                    .toList())
            .thenApply(
                ids -> {
                  for (String name : DEPENDENCIES) {
                    JsonNode given = body.path(name);
                    if (given.isArray()) {
                      var list = body.putArray(name);
                      given.forEach(each -> list.add(ids.get(typed.indexOf(each.asText()))));
                    } else if (given.isTextual()) {
                      body.put(name, ids.get(typed.indexOf(given.asText())));
                    }
                  }
                  return submit.saying(Json.bytes(body));
                }));
  }

  private static boolean isAboutJobs(String word) {
    return word.equals("jobs") || word.equals("processes");
  }

  private boolean isNumber(String text) {
    String job = job(text);
    return JobNumber.isLike(job)
        && homes.get().stream().noneMatch(home -> home.value().equals(job));
  }

  private static String job(String text) {
    int dot = text.indexOf('.');
    return dot < 0 ? text : text.substring(0, dot);
  }

  private static ApiException unknown(String number) {
    return ApiException.notFound(
        "no such job: " + number,
        "run 'mosq listall' to see active jobs, or 'mosq history' for finished ones");
  }

  /**
   * Resolves a job number to an ID, or to empty if no job matches. Any other text is returned
   * unchanged.
   */
  private CompletableFuture<Optional<String>> id(String text) {
    if (!isNumber(text)) {
      return CompletableFuture.completedFuture(Optional.of(text));
    }
    String elements = text.substring(job(text).length());
    List<ProcessId> meant = JobNumber.meant(Long.parseLong(job(text)), homes.get());
    if (meant.size() < 2) {
      return CompletableFuture.completedFuture(
          meant.stream().findFirst().map(one -> one + elements));
    }
    return ClusterQueries.all(meant.stream().map(find).toList())
        .thenApply(
            found -> {
              List<String> ids = found.stream().flatMap(Optional::stream).map(JobView::id).toList();
              if (ids.size() > 1) {
                throw new ApiException(
                    409,
                    "ambiguous",
                    "job number "
                        + job(text)
                        + " is ambiguous: it matches "
                        + String.join(" and ", ids),
                    "use one of these job IDs instead of the number");
              }
              return ids.stream().findFirst().map(one -> one + elements);
            });
  }
}
