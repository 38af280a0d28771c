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
      Collection<CopyView> views,
      UnaryOperator<List<String>> shorten) {
    Map<String, List<String>> viewsByText = new LinkedHashMap<>();
    for (CopyView view : views) {
      for (String text : summarize(remarks, remark -> remark.concerns(view), shorten)) {
        viewsByText.computeIfAbsent(text, _ -> new ArrayList<>()).add(view.name());
      }
    }
    summarize(remarks, remark -> views.stream().noneMatch(remark::concerns), shorten)
        .forEach(text -> viewsByText.put(text, List.of()));
    return viewsByText.entrySet().stream()
        .map(entry -> Stream.concat(Stream.of(entry.getKey()), entry.getValue().stream()))
        .map(fields -> CopyEvent.of(kind, fields.toArray()))
        .toList();
  }

  private boolean concerns(CopyView view) {
    return ExportRules.isWithinAny(path, view.roots());
  }

  private static List<String> summarize(
      List<Remark> remarks, Predicate<Remark> filter, UnaryOperator<List<String>> shorten) {
    List<String> texts = texts(remarks.stream().filter(filter).toList());
    return texts.isEmpty() ? texts : shorten.apply(texts);
  }
}
