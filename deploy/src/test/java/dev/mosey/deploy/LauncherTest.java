package dev.mosey.deploy;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Tests how the launcher finds a JDK. System directories are redirected to a temporary directory.
 */
class LauncherTest {
  private static final Path LAUNCHER =
      Path.of(System.getProperty("mosey.root"), "deploy/src/dist/bin/launch");

  @TempDir Path fakeRoot;
  private Path program;

  @BeforeEach
  void install() throws IOException {
    String text = Files.readString(LAUNCHER);
    for (String folder : List.of("/usr/lib/jvm/*", "/opt/*")) {
      assertThat(text).contains(" " + folder);
      text = text.replace(" " + folder, " " + fakeRoot + folder);
    }
    program = writeExecutable("mosey/bin/mosq", text);
    writeExecutable("path/readlink", "#!/bin/sh\nexec /bin/readlink \"$@\"\n");
    // An older JDK is first on the PATH, as on most machines.
    createFakeJdk("usr/lib/jvm/java-21", "21.0.5");
    Path oldJava = fakeRoot.resolve("usr/lib/jvm/java-21/bin/java");
    Files.createSymbolicLink(fakeRoot.resolve("path/java"), oldJava);
  }

  private Path writeExecutable(String name, String text) throws IOException {
    Path file = fakeRoot.resolve(name);
    Files.createDirectories(file.getParent());
    Files.writeString(file, text);
    return Files.setPosixFilePermissions(file, PosixFilePermissions.fromString("rwxr-xr-x"));
  }

  /** Creates a fake JDK whose java command only prints its own path. */
  private void createFakeJdk(String folder, String version) throws IOException {
    writeExecutable(folder + "/bin/java", "#!/bin/sh\necho \"$0\"\n");
    String release = "IMPLEMENTOR=\"Someone\"\nJAVA_VERSION=\"" + version + "\"\n";
    Files.writeString(fakeRoot.resolve(folder).resolve("release"), release);
  }

  /** Runs the launcher and returns its output followed by the exit status. */
  private String launch(Map<String, String> extraEnvironment) throws Exception {
    ProcessBuilder builder = new ProcessBuilder(program.toString(), "list");
    builder.environment().clear();
    builder.environment().put("PATH", fakeRoot.resolve("path").toString());
    builder.environment().put("HOME", fakeRoot.resolve("home").toString());
    builder.environment().putAll(extraEnvironment);
    Process process = builder.redirectErrorStream(true).start();
    String output = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
    return output + process.waitFor();
  }

  @Test
  void printsInstallHintWhenJdk25IsMissing() throws Exception {
    assertThat(launch(Map.of("JAVA_HOME", fakeRoot.resolve("gone").toString())).lines())
        .containsExactly(
            "mosq: cannot find JDK 25 in JAVA_HOME, PATH or /usr/lib/jvm",
            "hint: install JDK 25, for example the package openjdk-25-jdk-headless or"
                + " temurin-25-jdk",
            "1");
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "usr/lib/jvm/temurin-25",
        "home/.sdkman/candidates/java/25.0.1-tem",
        "home/.jdks/openjdk-25",
        "opt/jdk-25"
      })
  void findsJdk25InStandardDirectories(String folder) throws Exception {
    createFakeJdk(folder, "25.0.1");
    assertThat(launch(Map.of())).isEqualTo(fakeRoot.resolve(folder) + "/bin/java\n0");
  }

  /** The JVM decodes file names by locale, and would add "Picked up ..." lines to the output. */
  @Test
  void jvmIgnoresCallerLocaleAndJavaOptions() throws Exception {
    createFakeJdk("opt/jdk-25", "25.0.1");
    writeExecutable("opt/jdk-25/bin/java", "#!/bin/sh\nexec /usr/bin/env\n");
    Files.createSymbolicLink(fakeRoot.resolve("path/od"), Path.of("/usr/bin/od"));
    Map<String, String> environment =
        Map.of("LC_ALL", "C", "_JAVA_OPTIONS", "-Xmx3g", "JAVA_TOOL_OPTIONS", "-Dx=y");
    assertThat(launch(environment).lines())
        .contains("LC_ALL=C.UTF-8", "0")
        .noneMatch(line -> line.contains("JAVA_"));
  }

  @Test
  void prefersJavaHomeOverSystemJdk() throws Exception {
    createFakeJdk("usr/lib/jvm/temurin-25", "25.0.1");
    createFakeJdk("mine", "25");
    String javaHome = fakeRoot.resolve("mine").toString();
    assertThat(launch(Map.of("JAVA_HOME", javaHome))).isEqualTo(javaHome + "/bin/java\n0");
  }

  @Test
  void prefersBundledJdkOverJavaHome() throws Exception {
    createFakeJdk("mosey/lib/java", "25.0.1");
    createFakeJdk("mine", "25");
    assertThat(launch(Map.of("JAVA_HOME", fakeRoot.resolve("mine").toString())))
        .isEqualTo(fakeRoot.resolve("mosey/lib/java/bin/java") + "\n0");
  }
}
