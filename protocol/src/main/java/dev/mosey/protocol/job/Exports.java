package dev.mosey.protocol.job;

import com.fasterxml.jackson.annotation.JsonInclude;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.stream.Stream;

/**
 * The directories of the submitter's machine that a job sees on every host. All paths are absolute
 * and, except for the aliases, free of symbolic links.
 *
 * @param home the submitter's home directory, or null if it is not exported
 * @param homeAlias the value of {@code HOME} if that is another path to {@code home}, or null
 * @param workingDirectory the job's directory if it is exported, or null
 * @param named the directories that the submitter named with {@code --files}
 * @param aliases maps further paths that lead to a named directory to that directory
 * @param revealed the paths that are normally hidden and that this job may see
 * @param uid the submitter's user id on that machine
 * @param gid the submitter's group id there
 * @param machine identifies the machine, whose job records could be opened on another one, and the
 *     submitter's groups there
 * @param platform which hosts can run the programs in these directories
 * @param toPartners whether nodes of partner clusters may mount them
 */
@JsonInclude(JsonInclude.Include.NON_EMPTY)
public record Exports(
    String home,
    String homeAlias,
    String workingDirectory,
    List<String> named,
    SortedMap<String, String> aliases,
    List<String> revealed,
    long uid,
    long gid,
    String machine,
    Platform platform,
    boolean toPartners) {

  /** Replaces absent collections with empty ones. */
  public Exports {
    named = named == null ? List.of() : List.copyOf(named);
    aliases =
        Collections.unmodifiableSortedMap(new TreeMap<>(aliases == null ? Map.of() : aliases));
    revealed = revealed == null ? List.of() : List.copyOf(revealed);
  }

  /**
   * The CPU architecture and C library of a machine, which limit the programs it can run.
   *
   * @param architecture such as {@code amd64}
   * @param glibc the version of the GNU C library, such as {@code 2.36}; null for another library
   */
  @JsonInclude(JsonInclude.Include.NON_EMPTY)
  public record Platform(String architecture, String glibc) {
    /** Accepts every machine. */
    public static final Platform ANY = new Platform("any", /* glibc= */ null);
  }

  /**
   * Returns a copy for a job that brings its home's software. It has its own C library, and the
   * fonts that Matplotlib's cache on the home describes.
   */
  public Exports forAnyLibrary() {
    Stream<String> fontCache = Stream.ofNullable(home).map(path -> path + "/.cache/matplotlib");
    return new Exports(
        home,
        homeAlias,
        workingDirectory,
        named,
        aliases,
        Stream.concat(revealed.stream(), fontCache).distinct().toList(),
        uid,
        gid,
        machine,
        new Platform(platform.architecture(), /* glibc= */ null),
        toPartners);
  }

  /** Returns a copy for a job that may run on any CPU, with the software of its host. */
  public Exports forAnyPlatform() {
    return new Exports(
        home,
        homeAlias,
        workingDirectory,
        named,
        aliases,
        revealed,
        uid,
        gid,
        machine,
        Platform.ANY,
        toPartners);
  }

  /** Returns a copy for a job in another of these directories. */
  public Exports withWorkingDirectory(String directory) {
    return new Exports(
        home,
        homeAlias,
        directory,
        named,
        aliases,
        revealed,
        uid,
        gid,
        machine,
        platform,
        toPartners);
  }

  /** Returns the exported directories, without those that lie inside another. */
  public List<String> directories() {
    return outermost(Stream.concat(Stream.ofNullable(home), named.stream()).toList());
  }

  /** Returns the directories for a host that already shares the working directory. */
  public List<String> namedDirectories() {
    return outermost(named);
  }

  private static List<String> outermost(List<String> paths) {
    return paths.stream()
        .filter(path -> paths.stream().noneMatch(other -> path.startsWith(other + "/")))
        .distinct()
        .toList();
  }
}
