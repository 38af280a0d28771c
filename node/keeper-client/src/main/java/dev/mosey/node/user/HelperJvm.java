package dev.mosey.node.user;

import java.io.File;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.NullMarked;
import org.jspecify.annotations.Nullable;

/** Builds the command lines of the JVMs that the daemon starts. */
@NullMarked
public final class HelperJvm {
  /** The options for a fast, silent start. */
  public static final List<String> QUIET_OPTIONS =
      List.of("-XX:+UseSerialGC", "-XX:-UsePerfData", "-Xlog:disable");

  /** Lets a helper name files that are not ASCII. */
  public static final Map<String, String> ENVIRONMENT = Map.of("LC_ALL", "C.UTF-8");

  private static final List<String> HELPER_OPTIONS =
      List.of(
          "-XX:TieredStopAtLevel=1",
          "-XX:+ExitOnOutOfMemoryError",
          // The JVM would write its warnings to standard output, which carries a helper's messages.
          "-XX:+DisplayVMOutputToStderr",
          "-XX:MinHeapFreeRatio=20",
          "-XX:MaxHeapFreeRatio=40",
          "-XX:-ShrinkHeapInSteps",
          "--enable-native-access=ALL-UNNAMED");

  /** Null except in the training run of {@code libexec/make-caches}. */
  private static final @Nullable String CACHE_OUTPUT_DIRECTORY =
      System.getenv("MOSEY_HELPER_AOT_OUTPUT");

  private HelperJvm() {}

  /** Returns the path of the daemon's own {@code java}. */
  public static String java() {
    return Path.of(System.getProperty("java.home"), "bin", "java").toString();
  }

  /** Returns a class path of the jars or directories that contain these classes. */
  public static String classPath(List<Class<?>> types) {
    return types.stream()
        .map(type -> ClassLocation.of(type).toString())
        .distinct()
        .collect(Collectors.joining(File.pathSeparator));
  }

  /**
   * Returns the command that runs a helper with its start-up cache.
   *
   * @param classes the main class, and then one class of each module that it uses
   * @param options these override the common ones
   */
  public static List<String> command(
      List<Class<?>> classes, List<String> options, List<String> arguments) {
    Class<?> main = classes.getFirst();
    return Stream.of(
            List.of(java()),
            QUIET_OPTIONS,
            HELPER_OPTIONS,
            List.of("-cp", classPath(classes)),
            cacheOptions(main),
            options,
            List.of(main.getName()),
            arguments)
        .flatMap(List::stream)
        .toList();
  }

  /** Uses or records a helper's ahead-of-time cache, with the options of {@code bin/launch}. */
  private static List<String> cacheOptions(Class<?> main) {
    String name = main.getSimpleName() + ".aot";
    // Only the first helper of a kind records, because both sides of a transfer run the same one.
    if (CACHE_OUTPUT_DIRECTORY != null
        && new File(CACHE_OUTPUT_DIRECTORY, name + ".claimed").mkdir()) {
      return List.of(
          "-XX:AOTCacheOutput=" + Path.of(CACHE_OUTPUT_DIRECTORY, name),
          "-Dmosey.recording=true",
          "-XX:+UnlockDiagnosticVMOptions",
          "-XX:-AOTRecordTraining",
          "-XX:-AOTAdapterCaching",
          "-XX:-AOTStubCaching");
    }
    Path cache = ClassLocation.of(main).resolveSibling("../cache").normalize().resolve(name);
    return Files.isReadable(cache)
        ? List.of(
            "-XX:AOTCache=" + cache,
            "-XX:+UnlockDiagnosticVMOptions",
            "-XX:ArchiveRelocationMode=0",
            "-XX:-AOTReplayTraining",
            "-XX:-AOTAdapterCaching",
            "-XX:-AOTStubCaching")
        : List.of();
  }
}
