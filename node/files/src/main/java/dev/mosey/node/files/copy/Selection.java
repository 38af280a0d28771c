package dev.mosey.node.files.copy;

import dev.mosey.node.files.wire.FileNames;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.util.List;
import java.util.stream.Stream;

/**
 * The files that a submission copies. All paths are absolute, and only their last component can be
 * a symbolic link. They are text, except in the result of {@link #read}.
 *
 * @param roots are copied with their content, even inside an excluded directory
 * @param probed directories in which programs look for files that may be missing. They are created
 *     empty, so that only a search for one of their actual entries needs the origin.
 * @param exported the directories that tasks mount
 * @param excluded stay behind, and are reported if a task uses them
 * @param patterns exclude further paths; see {@link dev.mosey.policy.files.PathPatterns}
 * @param hidden the credentials, which stay behind and accept no results
 * @param unreported count as absent, such as Mosey's own directory
 */
public record Selection(
    List<String> roots,
    List<String> probed,
    List<String> exported,
    List<String> excluded,
    List<String> patterns,
    List<String> hidden,
    List<String> unreported) {

  /** The name under which a result is written before it replaces a file. */
  static final String PARTIAL_FILE = ".mosey-partial-result";

  /** Returns the limits within which an origin sends files on demand. */
  public static Selection ofLimits(
      List<String> exported, List<String> hidden, List<String> unreported) {
    return new Selection(List.of(), List.of(), exported, List.of(), List.of(), hidden, unreported);
  }

  /** Adds the limits of the view for which files are fetched. */
  Selection within(List<String> viewExcluded, List<String> viewPatterns, List<String> viewHidden) {
    List<String> allHidden = Stream.concat(hidden.stream(), viewHidden.stream()).toList();
    return new Selection(
        roots, probed, exported, viewExcluded, viewPatterns, allHidden, unreported);
  }

  void write(DataOutputStream out) throws IOException {
    for (List<String> paths :
        List.of(roots, probed, exported, excluded, patterns, hidden, unreported)) {
      Wire.writeTexts(out, paths.stream().map(FileNames::of).toList());
    }
  }

  static Selection read(DataInputStream in) throws IOException {
    return new Selection(
        Wire.readTexts(in),
        Wire.readTexts(in),
        Wire.readTexts(in),
        Wire.readTexts(in),
        Wire.readTexts(in),
        Wire.readTexts(in),
        Wire.readTexts(in));
  }
}
