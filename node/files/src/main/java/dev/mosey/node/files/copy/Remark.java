package dev.mosey.node.files.copy;

import dev.mosey.node.files.wire.FileNames;
import dev.mosey.policy.files.ExportRules;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Predicate;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;

/**
 * A sentence for the owner of the jobs that work on a path.
 *
 * @param path empty if the sentence concerns all jobs on the copy
 */
record Remark(String path, String text) {
  void write(DataOutputStream out) throws IOException {
    Wire.writeText(out, path);
    Wire.writeText(out, FileNames.of(text));
  }

  static Remark read(DataInputStream in) throws IOException {
    return new Remark(Wire.readText(in), FileNames.text(Wire.readText(in)));
  }

  /** Names the first path and counts the others. Returns empty if there are none. */
  static Optional<String> nameFirst(List<String> paths) {
    String others = paths.size() > 1 ? " and " + (paths.size() - 1) + " more" : "";
    return paths.stream().findFirst().map(first -> FileNames.displayName(first) + others);
  }

  static List<String> texts(List<Remark> remarks) {
    return remarks.stream().map(Remark::text).distinct().toList();
  }

  /**
   * Returns an event for each sentence, with the views that have its path. It names no view if none
   * has the path.
   *
   * @param shorten summarizes the sentences of one view, of which there is at least one
   */
  static List<CopyEvent> toEvents(
      CopyEvent.Kind kind,
      List<Remark> remarks,
      Map<String, Coverage> views,
      UnaryOperator<List<String>> shorten) {
    Map<String, List<String>> viewsByText = new LinkedHashMap<>();
    for (Map.Entry<String, Coverage> view : views.entrySet()) {
      for (String text :
          summarize(remarks, remark -> remark.concerns(view.getValue(), views.values()), shorten)) {
        viewsByText.computeIfAbsent(text, _ -> new ArrayList<>()).add(view.getKey());
      }
    }
    summarize(
            remarks,
            remark ->
                views.values().stream().noneMatch(view -> remark.concerns(view, views.values())),
            shorten)
        .forEach(text -> viewsByText.put(text, List.of()));
    return viewsByText.entrySet().stream()
        .map(entry -> Stream.concat(Stream.of(entry.getKey()), entry.getValue().stream()))
        .map(fields -> CopyEvent.of(kind, fields.toArray()))
        .toList();
  }

  /** A path that the origin lacks belongs to the jobs that have it in a root, if there are any. */
  private boolean concerns(Coverage view, Collection<Coverage> all) {
    if (isInRootOf(view) || view.view().cache() == null) {
      return isInRootOf(view);
    }
    Coverage.State state = view.stateOf(path);
    return state == Coverage.State.NEW ? all.stream().noneMatch(this::isInRootOf) : state.isKnown();
  }

  private boolean isInRootOf(Coverage view) {
    return ExportRules.isWithinAny(path, view.view().roots());
  }

  private static List<String> summarize(
      List<Remark> remarks, Predicate<Remark> filter, UnaryOperator<List<String>> shorten) {
    List<String> texts = texts(remarks.stream().filter(filter).toList());
    return texts.isEmpty() ? texts : shorten.apply(texts);
  }
}
