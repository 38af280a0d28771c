package dev.mosey.node.admission;

import dev.mosey.node.route.ApiException;
import dev.mosey.protocol.api.SubmitRequest;
import dev.mosey.protocol.job.Resources;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.NullUnmarked;

/** Validates the fields of a request that make up a task's {@link Resources}. */
@NullUnmarked
public final class ResourceFields {
  private ResourceFields() {}

  /** Returns the resources of a new job, with one core by default. */
  public static Resources parse(SubmitRequest request) {
    return update(Resources.of(1, 0), request);
  }

  /** Applies the fields that are present. Amounts are merged by name, and labels are replaced. */
  static Resources update(Resources current, SubmitRequest request) {
    Map<String, Double> amounts = new TreeMap<>(current.amounts());
    amounts.putAll(validateAmounts(request));
    if (request.where() != null || request.whereAny() != null) {
      amounts.keySet().removeIf(name -> Resources.labelIn(name) != null);
    }
    if (Boolean.TRUE.equals(request.exclusive())) {
      amounts.put(Resources.EXCLUSIVE, 1.0);
    } else if (request.exclusive() != null) {
      amounts.remove(Resources.EXCLUSIVE);
      amounts.remove(Resources.NODE_CORES);
    }
    String gpuType = request.gpuType() == null ? current.gpuType() : request.gpuType();
    amounts.keySet().removeIf(name -> Resources.gpuTypeIn(name) != null);
    if (gpuType != null && !gpuType.isEmpty()) {
      if (!Resources.isLabel(gpuType)) {
        throw ApiException.refused(
            "invalid GPU type '" + gpuType + "'", "name one type, such as a100");
      }
      amounts.putIfAbsent(Resources.GPU, 1.0);
      amounts.put(Resources.gpuResource(gpuType), amounts.get(Resources.GPU));
    }
    return Resources.of(amounts).withLabels(labels(request), 1);
  }

  private static Map<String, Double> validateAmounts(SubmitRequest request) {
    Map<String, Double> requestedAmounts =
        request.resources() == null ? Map.of() : request.resources();
    requestedAmounts.forEach((name, amount) -> {
      if (!Resources.isName(name)) {
        throw ApiException.refused(
            "invalid resource name '" + name + "'", "use only a-z, 0-9 and _, as in 'gpu'");
      }
      if (amount == null || !(amount >= 0 && amount <= 1e12)) {
        throw ApiException.refused(
            "invalid amount "
                + amount
                + " for resource '"
                + name
                + "': expected a number from 0 to 1e12");
      }
    });
    return requestedAmounts;
  }

  private static List<String> labels(SubmitRequest request) {
    List<List<String>> groups = new ArrayList<>();
    if (request.where() != null) {
      request.where().forEach(label -> groups.add(List.of(label.split("\\|", -1))));
    }
    if (request.whereAny() != null) {
      groups.addAll(request.whereAny());
    }
    return groups.stream().map(ResourceFields::joinAlternatives).toList();
  }

  private static String joinAlternatives(List<String> labels) {
    if (labels == null || labels.isEmpty()) {
      throw ApiException.refused("'where_any' contains an empty group of labels");
    }
    for (String label : labels) {
      if (label == null || !Resources.isLabel(label)) {
        throw ApiException.refused(
            "invalid label '" + label + "'",
            "use only letters, digits, '-', '_' and '.', as in 'ssd'");
      }
    }
    return String.join("|", labels);
  }
}
