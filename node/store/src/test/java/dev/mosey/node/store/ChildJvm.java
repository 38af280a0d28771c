package dev.mosey.node.store;

import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStream;
import java.io.InputStreamReader;
import java.net.URL;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.zip.ZipFile;

/** A child JVM that runs a main class from the test class path. Its stdout is read line by line. */
public final class ChildJvm {
  private static Path nativeDirectory;

  private final Process process;
  private final BufferedReader output;

  private ChildJvm(Process process) {
    this.process = process;
    this.output =
        new BufferedReader(
            new InputStreamReader(process.getInputStream(), StandardCharsets.US_ASCII));
  }

  public static ChildJvm start(Class<?> main, String... arguments) throws IOException {
    return start(List.of(), main, arguments);
  }

  /** Starts the JVM under a wrapper command, such as strace. */
  static ChildJvm start(List<String> wrapperCommand, Class<?> main, String... arguments)
      throws IOException {
    ArrayList<String> command = new ArrayList<>(wrapperCommand);
    command.add(Path.of(System.getProperty("java.home"), "bin", "java").toString());
    command.addAll(
        List.of(
            "-XX:TieredStopAtLevel=1",
            "-XX:+UseSerialGC",
            "-Xshare:auto",
            "-Xmx128m",
            "--enable-native-access=ALL-UNNAMED",
            "-Djava.library.path=" + extractNativeLibrary(),
            "-cp",
            System.getProperty("surefire.test.class.path", System.getProperty("java.class.path")),
            main.getName()));
    command.addAll(List.of(arguments));
    ProcessBuilder builder = new ProcessBuilder(command);
    builder.redirectError(ProcessBuilder.Redirect.INHERIT);
    return new ChildJvm(builder.start());
  }

  /**
   * Extracts the RocksDB native library once for all children, because extraction takes longer than
   * a child runs.
   */
  private static synchronized Path extractNativeLibrary() throws IOException {
    if (nativeDirectory != null) {
      return nativeDirectory;
    }
    URL jar = org.rocksdb.RocksDB.class.getProtectionDomain().getCodeSource().getLocation();
    String name = org.rocksdb.util.Environment.getJniLibraryFileName("rocksdb");
    nativeDirectory = Files.createTempDirectory("mosey-native");
    nativeDirectory.toFile().deleteOnExit();
    Path target = nativeDirectory.resolve(name);
    try (ZipFile zip = new ZipFile(jar.getPath());
        InputStream in = zip.getInputStream(zip.getEntry(name))) {
      Files.copy(in, target);
    }
    target.toFile().deleteOnExit();
    return nativeDirectory;
  }

  public long pid() {
    return process.pid();
  }

  /** Returns the next line of stdout, or null at end of stream. */
  public String readLine() throws IOException {
    return output.readLine();
  }

  /** Closes the child's stdin and returns its exit code. */
  public int closeStdinAndWait() throws IOException, InterruptedException {
    process.getOutputStream().close();
    return process.waitFor();
  }

  /**
   * Sends SIGKILL. Unlike Process.destroyForcibly, this leaves the child's stdout open for reading.
   */
  public void kill() throws InterruptedException {
    process.toHandle().destroyForcibly();
    process.waitFor();
  }
}
