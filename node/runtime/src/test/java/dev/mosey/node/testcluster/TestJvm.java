package dev.mosey.node.testcluster;

import static java.util.stream.Collectors.joining;

import java.io.File;
import java.io.IOException;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HexFormat;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.jar.JarEntry;
import java.util.jar.JarOutputStream;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import java.util.zip.CRC32;
import java.util.zip.ZipEntry;
import java.util.zip.ZipFile;

/**
 * Builds the command line of a test node from the test's class path and JDK. To start as fast as
 * the distribution, it packs class directories into jars, rewrites libraries with {@code
 * .ci/QuickJars.java}, extracts native libraries and builds an AOT cache. The results are kept in
 * {@code target/testcluster} until the classes change.
 */
final class TestJvm {
  private static final int END_SECONDS = 60;
  private static final List<String> OPTIONS =
      List.of(
          "--enable-native-access=ALL-UNNAMED",
          "--sun-misc-unsafe-memory-access=allow",
          "-XX:TieredStopAtLevel=1",
          "-XX:+UseSerialGC",
          "-Xmx256m",
          "-XX:+UnlockDiagnosticVMOptions",
          "-XX:ArchiveRelocationMode=0",
          "-XX:-AOTReplayTraining",
          "-Dcom.amazon.corretto.crypto.provider.useExternalLib=true",
          "-Xlog:disable");

  /**
   * Matches jars that load slowly: those written in Scala, compiled for Java 5, signed or
   * containing native code.
   */
  private static final Pattern SLOW =
      Pattern.compile("(.+_2\\.13|scala-|Amazon|rocksdbjni).*\\.jar");

  private static final Pattern NATIVE =
      Pattern.compile("(.*/)?(librocksdbjni-linux(64|-aarch64)|libamazonCorretto\\w+)\\.so");

  private static TestJvm instance;

  private final Path classes;
  private final String classPath;
  private final Path libraries;
  private final Path cache;

  private TestJvm(Path classes) throws IOException {
    this.classes = classes;
    List<Path> jars = new ArrayList<>();
    String path =
        System.getProperty("surefire.test.class.path", System.getProperty("java.class.path"));
    for (String entry : path.split(File.pathSeparator)) {
      Path element = Path.of(entry);
      if (Files.isDirectory(element) && !element.endsWith("test-classes")) {
        jars.add(jar(element));
      } else if (entry.endsWith(".jar") && Files.exists(element)) {
        jars.add(element);
      }
    }
    List<Path> slow =
        jars.stream().filter(jar -> SLOW.matcher(jar.getFileName().toString()).matches()).toList();
    libraries = classes.resolve("libraries-" + state(slow));
    if (!Files.exists(libraries)) {
      makeQuicker(slow);
    }
    classPath =
        jars.stream()
            .map(jar -> new Path[] {libraries.resolve(jar.getFileName()), jar})
            .map(both -> both[Files.exists(both[0]) ? 0 : 1].toString())
            .collect(joining(File.pathSeparator));
    cache = classes.resolve(state(jars) + ".aot");
  }

  private void makeQuicker(List<Path> jars) throws IOException {
    Path made = Files.createTempDirectory(classes, "libraries");
    for (Path jar : jars) {
      String name = jar.getFileName().toString();
      unpackNative(jar, made);
      if (!name.startsWith("rocksdbjni")) {
        Files.copy(jar, made.resolve(name));
      }
    }
    Path tool = classes.resolve("../../../../.ci/QuickJars.java").normalize();
    Process quicker =
        new ProcessBuilder(java(), "-XX:TieredStopAtLevel=1", tool.toString(), made.toString())
            .inheritIO()
            .start();
    if (quicker.onExit().join().exitValue() != 0) {
      throw new IOException(tool + " failed");
    }
    Files.move(made, libraries, StandardCopyOption.ATOMIC_MOVE);
  }

  private static void unpackNative(Path jar, Path target) throws IOException {
    try (ZipFile packed = new ZipFile(jar.toFile())) {
      for (ZipEntry entry : Collections.list(packed.entries())) {
        if (NATIVE.matcher(entry.getName()).matches()) {
          Path file = target.resolve(Path.of(entry.getName()).getFileName());
          Files.copy(packed.getInputStream(entry), file);
        }
      }
    }
  }

  private static String state(List<Path> files) {
    CRC32 state = new CRC32();
    files.forEach(file -> state.update(file.toString().getBytes(StandardCharsets.UTF_8)));
    return HexFormat.of().toHexDigits(state.getValue());
  }

  static synchronized TestJvm get() {
    if (instance == null) {
      Path classes =
          Path.of(System.getProperty("basedir", ""), "target", "testcluster").toAbsolutePath();
      // Test JVMs run in parallel. The first builds the cache while the others wait for the lock.
      try (FileChannel lock =
          FileChannel.open(
              Files.createDirectories(classes).resolve("lock"),
              StandardOpenOption.CREATE,
              StandardOpenOption.WRITE)) {
        lock.lock();
        instance = new TestJvm(classes);
        instance.makeCache();
      } catch (IOException failed) {
        throw new UncheckedIOException(failed);
      }
    }
    return instance;
  }

  /** Returns the command that starts a node, without the daemon's arguments. */
  List<String> command(List<String> jvmOptions) {
    List<String> command = new ArrayList<>();
    command.add(java());
    command.addAll(OPTIONS);
    command.add("-Djava.library.path=" + libraries);
    if (Files.exists(cache)) {
      command.add("-XX:AOTCache=" + cache);
    }
    Path keeper = classes.resolveSibling("native").resolve("mosd-keeper");
    if (Files.isExecutable(keeper)) {
      command.add("-Dmosey.keeper.path=" + keeper);
    }
    command.addAll(jvmOptions);
    command.addAll(List.of("-cp", classPath, "dev.mosey.node.boot.MosdMain"));
    return command;
  }

  private static String java() {
    return Path.of(System.getProperty("java.home"), "bin", "java").toString();
  }

  /**
   * Builds the AOT cache from a training run in which a node joins a cluster, runs a job and exits.
   */
  private void makeCache() throws IOException {
    if (Files.exists(cache)) {
      return;
    }
    Path made = classes.resolve(cache.getFileName() + "." + ProcessHandle.current().pid());
    try (TestCluster both = TestCluster.of("other", "rehearsal")) {
      TestNode node = both.node("rehearsal").jvmOption("-XX:AOTCacheOutput=" + made);
      node.jvmOption("-XX:-AOTRecordTraining"); // as bin/launch does
      both.start().awaitUp(2);
      node.jobs().awaitEnd(node.jobs().submit(SubmittedWork.command("true").on("rehearsal")));
      node.terminate();
      node.awaitExit();
    } catch (AssertionError slow) {
      System.err.println("cannot build the AOT cache: " + slow.getMessage());
    }
    if (Files.exists(made)) {
      Files.move(made, cache, StandardCopyOption.ATOMIC_MOVE);
    }
  }

  /** Packs a class directory into a jar, unless an up-to-date jar exists. */
  private Path jar(Path folder) throws IOException {
    List<Path> files;
    try (Stream<Path> walk = Files.walk(folder)) {
      files = walk.filter(Files::isRegularFile).sorted().toList();
    }
    CRC32 state = new CRC32();
    for (Path file : files) {
      String line =
          file + " " + Files.size(file) + " " + Files.getLastModifiedTime(file).toMillis();
      state.update(line.getBytes(StandardCharsets.UTF_8));
    }
    Path jar = classes.resolve(HexFormat.of().toHexDigits(state.getValue()) + ".jar");
    if (Files.exists(jar)) {
      return jar;
    }
    Path written = Files.createTempFile(classes, "jar", ".new");
    try (OutputStream out = Files.newOutputStream(written);
        JarOutputStream packed = new JarOutputStream(out)) {
      packed.setLevel(0);
      for (Path file : files) {
        packed.putNextEntry(new JarEntry(folder.relativize(file).toString()));
        Files.copy(file, packed);
        packed.closeEntry();
      }
    }
    return Files.move(written, jar, StandardCopyOption.ATOMIC_MOVE);
  }

  /** Kills a process that a test started and waits for it to exit. */
  static void end(Process process) {
    process.destroyForcibly();
    try {
      if (!process.waitFor(END_SECONDS, TimeUnit.SECONDS)) {
        throw new AssertionError("process " + process.pid() + " did not exit");
      }
    } catch (InterruptedException stopped) {
      Thread.currentThread().interrupt();
    }
  }

  static void signal(String name, long pid) {
    try {
      Process kill = new ProcessBuilder("kill", "-" + name, String.valueOf(pid)).start();
      kill.waitFor();
    } catch (IOException failed) {
      throw new UncheckedIOException(failed);
    } catch (InterruptedException stopped) {
      Thread.currentThread().interrupt();
    }
  }
}
