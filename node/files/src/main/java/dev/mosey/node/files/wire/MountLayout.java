package dev.mosey.node.files.wire;

import dev.mosey.policy.files.ExportScope;
import java.util.List;

/**
 * The paths of the exports, and of the host files that they cover, in a mount's namespace.
 *
 * @param directories the exported directories, in the order of their indices
 * @param covered the paths at which they are mounted: the directories and their aliases
 * @param privateDirectory has the host's own version of each covered path, named by its index
 */
public record MountLayout(List<String> directories, List<String> covered, String privateDirectory) {
  /** Returns where a task finds the host's own file of this name, which the mount may cover. */
  public String hostPath(String path) {
    for (int i = 0; i < covered.size(); i++) {
      if (ExportScope.isWithin(path, covered.get(i))) {
        return privateDirectory + "/" + i + path.substring(covered.get(i).length());
      }
    }
    return path;
  }

  /** Appends this layout to a frame and returns the frame. */
  public Frame write(Frame frame) {
    return frame.put(directories).put(covered).put(privateDirectory);
  }

  /** Reads a layout. */
  public static MountLayout read(Frame frame) {
    return new MountLayout(frame.readStrings(), frame.readStrings(), frame.readString());
  }
}
