package dev.mosey.node.testcluster;

import static java.util.stream.Collectors.joining;

import dev.mosey.node.user.ClassLocation;
import dev.mosey.node.user.NativePrograms;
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
 * the distribution, it packs class directories into jars, extracts native libraries and builds an
 * AOT cache. The results are kept in {@code target/testcluster} until the classes change.
 */
final class TestJvm {
  private static final int EXIT_TIMEOUT_SECONDS = 60;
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
          "-XX:-AOTAdapterCaching",
          "-Dcom.amazon.corretto.crypto.provider.useExternalLib=true",
          "-Xlog:disable");

  private static final Pattern NATIVE_JAR = Pattern.compile("(Amazon|rocksdbjni).*\\.jar");

  private static final Pattern NATIVE_LIBRARY =
      Pattern.compile("(.*/)?(librocksdbjni-linux(64|-aarch64)|libamazonCorretto\\w+)\\.so");

  private static TestJvm instance;

  private final Path workDirectory;
  private final String classPath;
  private final Path libraries;
  private final Path aotCache;

  private TestJvm(Path workDirectory) throws IOException {
    this.workDirectory = workDirectory;
    List<Path> jars = new ArrayList<>();
    String path =
        System.getProperty("surefire.test.class.path", System.getProperty("java.class.path"));
    for (String entry : path.split(File.pathSeparator)) {
      Path entryPath = Path.of(entry);
      if (Files.isDirectory(entryPath) && !entryPath.endsWith("test-classes")) {
        jars.add(buildJar(entryPath));
      } else if (entryPath.equals(ClassLocation.of(NativePrograms.class))) {
        // Away from the other C programs, the nodes skip the probes of mounts and live migration.
        jars.add(copyJar(entryPath));
      } else if (entry.endsWith(".jar") && Files.exists(entryPath)) {
        jars.add(entryPath);
      }
    }
    List<Path> nativeJars =
        jars.stream()
            .filter(jar -> NATIVE_JAR.matcher(jar.getFileName().toString()).matches())
            .toList();
    libraries = workDirectory.resolve("libraries-" + hashPaths(nativeJars));
    if (!Files.exists(libraries)) {
      unpackLibraries(nativeJars);
    }
    classPath = jars.stream().map(Path::toString).collect(joining(File.pathSeparator));
    aotCache = workDirectory.resolve(hashPaths(jars) + ".aot");
  }

  private Path copyJar(Path jar) throws IOException {
    Path copy =
        workDirectory.resolve(Files.getLastModifiedTime(jar).toMillis() + "-" + jar.getFileName());
    return Files.exists(copy) ? copy : Files.copy(jar, copy);
  }

  private void unpackLibraries(List<Path> jars) throws IOException {
    Path tempDirectory = Files.createTempDirectory(workDirectory, "libraries");
    for (Path jar : jars) {
      unpackNative(jar, tempDirectory);
    }
    Files.move(tempDirectory, libraries, StandardCopyOption.ATOMIC_MOVE);
  }

  private static void unpackNative(Path jar, Path target) throws IOException {
    try (ZipFile archive = new ZipFile(jar.toFile())) {
      for (ZipEntry entry : Collections.list(archive.entries())) {
        if (NATIVE_LIBRARY.matcher(entry.getName()).matches()) {
          Path file = target.resolve(Path.of(entry.getName()).getFileName());
          Files.copy(archive.getInputStream(entry), file);
        }
      }
    }
  }

  private static String hashPaths(List<Path> files) {
    CRC32 checksum = new CRC32();
    files.forEach(file -> checksum.update(file.toString().getBytes(StandardCharsets.UTF_8)));
    return HexFormat.of().toHexDigits(checksum.getValue());
  }

  static synchronized TestJvm get() {
    if (instance == null) {
      Path workDirectory =
          Path.of(System.getProperty("basedir", ""), "target", "testcluster").toAbsolutePath();
      // Test JVMs run in parallel. The first builds the cache while the others wait for the lock.
      try (FileChannel lock =
          FileChannel.open(
              Files.createDirectories(workDirectory).resolve("lock"),
              StandardOpenOption.CREATE,
              StandardOpenOption.WRITE)) {
        lock.lock();
        instance = new TestJvm(workDirectory);
        instance.buildAotCache();
      } catch (IOException e) {
        throw new UncheckedIOException(e);
      }
    }
    return instance;
  }

  /** Returns the command that starts a node, without the daemon's arguments. */
  List<String> command(List<String> jvmOptions) {
    List<String> command = new ArrayList<>();
    command.add(javaBinary());
    command.addAll(OPTIONS);
    command.add("-Djava.library.path=" + libraries);
    if (Files.exists(aotCache)) {
      command.add("-XX:AOTCache=" + aotCache);
    }
    Path keeper = NativePrograms.path("mosd-keeper");
    if (Files.isExecutable(keeper)) {
      command.add("-Dmosey.keeper.path=" + keeper);
    }
    command.addAll(jvmOptions);
    command.addAll(List.of("-cp", classPath, "dev.mosey.node.boot.MosdMain"));
    return command;
  }

  private static String javaBinary() {
    return Path.of(System.getProperty("java.home"), "bin", "java").toString();
  }

  /**
   * Builds the AOT cache from a training run in which a node joins a cluster, runs a job and exits.
   */
  private void buildAotCache() throws IOException {
    if (Files.exists(aotCache)) {
      return;
    }
    Path tempFile =
        workDirectory.resolve(aotCache.getFileName() + "." + ProcessHandle.current().pid());
    try (TestCluster cluster = TestCluster.of("other", "rehearsal")) {
      TestNode node = cluster.node("rehearsal").jvmOption("-XX:AOTCacheOutput=" + tempFile);
      node.jvmOption("-XX:-AOTRecordTraining"); // as bin/launch does
      cluster.start().awaitUp(2);
      node.jobs()
          .awaitFinished(node.jobs().submit(JobRequestBuilder.command("true").on("rehearsal")));
      node.terminate();
      node.awaitExit();
    } catch (AssertionError e) {
      System.err.println("cannot build the AOT cache: " + e.getMessage());
    }
    if (Files.exists(tempFile)) {
      Files.move(tempFile, aotCache, StandardCopyOption.ATOMIC_MOVE);
    }
  }

  /** Packs a class directory into a jar, unless an up-to-date jar exists. */
  private Path buildJar(Path classDirectory) throws IOException {
    List<Path> files;
    try (Stream<Path> walk = Files.walk(classDirectory)) {
      files = walk.filter(Files::isRegularFile).sorted().toList();
    }
    CRC32 checksum = new CRC32();
    for (Path file : files) {
      String line =
          file + " " + Files.size(file) + " " + Files.getLastModifiedTime(file).toMillis();
      checksum.update(line.getBytes(StandardCharsets.UTF_8));
    }
    Path jar = workDirectory.resolve(HexFormat.of().toHexDigits(checksum.getValue()) + ".jar");
    if (Files.exists(jar)) {
      return jar;
    }
    Path tempFile = Files.createTempFile(workDirectory, "jar", ".new");
    try (OutputStream out = Files.newOutputStream(tempFile);
        JarOutputStream archive = new JarOutputStream(out)) {
      archive.setLevel(0);
      for (Path file : files) {
        archive.putNextEntry(new JarEntry(classDirectory.relativize(file).toString()));
        Files.copy(file, archive);
        archive.closeEntry();
      }
    }
    return Files.move(tempFile, jar, StandardCopyOption.ATOMIC_MOVE);
  }

  /** Kills a process that a test started and waits for it to exit. */
  static void killAndWait(Process process) {
    process.destroyForcibly();
    try {
      if (!process.waitFor(EXIT_TIMEOUT_SECONDS, TimeUnit.SECONDS)) {
        throw new AssertionError("process " + process.pid() + " did not exit");
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  static void signal(String name, long pid) {
    try {
      Process kill = new ProcessBuilder("kill", "-" + name, String.valueOf(pid)).start();
      kill.waitFor();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }
}
