package dev.mosey.node.host.code;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.mosey.node.user.Users;
import dev.mosey.policy.eligibility.CpuFeatures;
import dev.mosey.policy.eligibility.InstructionUse;
import dev.mosey.policy.eligibility.MachineCompatibility;
import dev.mosey.policy.eligibility.ProcessCode;
import dev.mosey.testkit.Await;
import dev.mosey.testkit.Prerequisites;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Counts the ordered pairs of eleven real CPUs between which running programs may migrate. */
@Tag("extended")
class CpuPairsTest {
  private static final CodeScanner SCANNER = new CodeScanner(Users.SINGLE_USER);
  private static final String WAITING_C =
      "int main(void) { puts(\"ready\"); fflush(0); getchar(); }";

  @TempDir Path directory;
  private Process supervisor;

  @AfterEach
  void stopProgram() {
    if (supervisor != null) {
      supervisor.descendants().forEach(ProcessHandle::destroyForcibly);
      supervisor.destroyForcibly();
    }
  }

  private static String resource(String name) throws IOException {
    try (InputStream in = CpuPairsTest.class.getResourceAsStream("/code/" + name)) {
      return new String(in.readAllBytes(), StandardCharsets.UTF_8);
    }
  }

  /** Runs a script until it prints its first line, which it returns. */
  private String start(String script) throws IOException {
    ProcessBuilder builder =
        new ProcessBuilder("sh", "-c", "sh -c 'sh -c \"$0\"; :' \"$0\"; :", script)
            .directory(directory.toFile())
            .redirectErrorStream(true);
    builder.environment().put("GLIBC_TUNABLES", "glibc.malloc.perturb=0:" + ProcessCode.MASK);
    builder.environment().put("PATH", System.getProperty("java.home") + "/bin:/usr/bin:/bin");
    supervisor = builder.start();
    return supervisor.inputReader().readLine();
  }

  /** Returns the state and the counts of context switches of each process. */
  private List<String> activity() {
    return supervisor.descendants().map(CpuPairsTest::activityOf).toList();
  }

  private static String activityOf(ProcessHandle process) {
    try {
      return Files.readAllLines(Path.of("/proc/" + process.pid(), "status")).stream()
          .filter(line -> line.matches("(Pid|State|\\w+_ctxt_switches):.*"))
          .toList()
          .toString();
    } catch (IOException e) {
      return "exited";
    }
  }

  private boolean isIdle() {
    List<String> before = activity();
    return before.stream().allMatch(process -> process.matches(".*State:\t[SZ].*"))
        && before.equals(activity());
  }

  /** A survey is exact only while no process starts or exits, so the daemon stops the job. */
  private CodeSurvey survey() {
    Await.until(Duration.ofMinutes(1), "an idle job", this::isIdle, () -> activity().toString());
    return new CodeSurvey(SCANNER, null, Path.of("/proc/" + supervisor.pid()), "sh");
  }

  private InstructionUse useOf(String script) throws IOException {
    assertThat(start(script)).isEqualTo("ready");
    CodeSurvey survey = survey();
    survey.scan();
    return survey.safeUse();
  }

  private long countPairs(String program, String script) throws IOException {
    InstructionUse use = useOf(script);
    List<MachineCompatibility> cpus =
        resource("cpus.txt")
            .lines()
            .filter(line -> !line.startsWith("#"))
            .map(line -> MachineCompatibility.of(Set.of(line.split(" ")), "glibc", "a"))
            .map(cpu -> cpu.withImageVersion(MachineCompatibility.IMAGE_VERSION))
            .toList();
    long pairs = -cpus.size();
    for (MachineCompatibility source : cpus) {
      pairs +=
          cpus.stream()
              .filter(target -> source.withCode(use).findIncompatibility("", target) == null)
              .count();
    }
    List<String> sources =
        use.sources().stream()
            .skip(1)
            .map(source ->
                source.name() + ": " + CpuFeatures.describe(source.features() & ~CpuFeatures.BASIC))
            .toList();
    System.out.printf("%s: %d of 110 pairs %s%n", program, pairs, sources);
    return pairs;
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '#',
      commentCharacter = '%',
      quoteCharacter = '`',
      textBlock =
          """
          bash    # bash -c 'cat | grep a | sed s/a/b/ | sort | wc -l | (echo ready; cat)'
          awk     # awk 'BEGIN { system("echo ready") } { sum += $1 }'
          perl    # perl -MPOSIX -e '$| = 1; print "ready\\n"; <STDIN>'
          python3 # python3 -uc 'import csv, json, math, random, re; print("ready"); input()'
          gcc     # gcc -pipe -x c -c -o a.o - | (echo ready; cat)
          """)
  void commonProgramMigratesBetweenAllCpus(String program, String script) throws IOException {
    Prerequisites.assumeInstalled(program);
    assertThat(countPairs(program, script)).isEqualTo(110);
  }

  @Test
  void defaultBuildOfCMigratesBetweenAllCpus() throws IOException {
    Files.writeString(directory.resolve("a.c"), "#include <stdio.h>\n" + WAITING_C);
    assertThat(countPairs("C", "gcc -O2 a.c -Wl,--no-as-needed -lm -fopenmp && ./a.out"))
        .isEqualTo(110);
  }

  @ParameterizedTest
  @CsvSource({"a + a, 110", "'matmul(a, a)', 80"})
  void defaultBuildOfFortranNeedsAvx512OnlyForMatmul(String expression, int pairs)
      throws IOException {
    Prerequisites.assumeInstalled("gfortran");
    Files.writeString(
        directory.resolve("a.f90"),
        "real a(99,99); print '(a)', 'ready'; flush(6); read *, a; print *, %s; end\n"
            .formatted(expression));
    assertThat(countPairs("Fortran " + expression, "gfortran -O2 a.f90 && ./a.out"))
        .isEqualTo(pairs);
  }

  @Test
  void numpyMigratesBetweenManyCpus() throws IOException {
    assertThat(countPairs("NumPy", "python3 -uc 'import numpy; print(\"ready\"); input()'"))
        .isBetween(50L, 109L);
  }

  @Test
  @Tag("long")
  void rMigratesBetweenManyCpus() throws IOException {
    Prerequisites.assumeInstalled("Rscript");
    assertThat(countPairs("R", "Rscript -e 'cat(\"ready\\n\"); Sys.sleep(600)'"))
        .isGreaterThanOrEqualTo(50);
  }

  @Test
  void javaMigratesBetweenManyCpus() throws IOException {
    Files.writeString(directory.resolve("A.java"), "void main() { IO.readln(\"ready\\n\"); }");
    assertThat(countPairs("Java", "java A.java")).isBetween(50L, 109L);
  }

  @Test
  void buildForOneCpuNeedsItsSets() throws IOException {
    Files.writeString(
        directory.resolve("a.c"),
        "#include <stdio.h>\n"
            + "long a[99]; void f(void) { for (int i = 0; i < 96; i++) a[i] *= a[i]; }\n"
            + WAITING_C);
    InstructionUse use = useOf("gcc -O3 -march=icelake-server a.c && ./a.out");

    assertThat(use.lasting().features()).isEqualTo(CpuFeatures.AVX512);
  }

  @ParameterizedTest
  @CsvSource({
    "env -i",
    "env GLIBC_TUNABLES=$GLIBC_TUNABLES:glibc.cpu.hwcaps=-AVX2",
    "env -i GLIBC_TUNABLES=glibc.malloc.perturb=0 OLD=$GLIBC_TUNABLES"
  })
  void processWithoutMaskNeedsAvx512(String prefix) throws IOException {
    assertThat(useOf(prefix + " sh -c 'echo ready; read line'").features() & CpuFeatures.AVX512)
        .isNotZero();
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "for i in 1 2; do bin/own <in/data; done",
        "cd bin && ./own",
        "\"$(dirname \"$0\")/../bin/own\"",
        "\"$HOME\"/own",
        "~/own",
        "sh -c 'cd bin; ./own'",
        "$ROOT/$VARIANT/bin/own",
        "subprocess.run([f'{root}/bin/own', '-v'])",
        "os.system('cd bin && ./own')"
      })
  void findsOwnProgramThatScriptWillRunLater(String command) throws IOException {
    Files.writeString(directory.resolve("a.c"), "int main(void) { __asm__(\"clzero\"); }");
    Files.writeString(directory.resolve("outer"), "echo ready; read line; sh scripts/inner.sh");
    Files.writeString(
        Files.createDirectory(directory.resolve("scripts")).resolve("inner.sh"), command);
    assertThat(start("mkdir bin && gcc -o bin/own a.c && HOME=$PWD/bin exec sh outer"))
        .isEqualTo("ready");

    assertThat(survey().scanNamedPrograms().features()).isEqualTo(CpuFeatures.of("clzero"));
  }

  @Test
  void unscannedAndDeletedCodeNeedsEverything() throws IOException {
    assertThat(start("cp /bin/sh . && ./sh -c 'echo ready; read line'")).isEqualTo("ready");
    assertThat(survey().safeUse().features()).isEqualTo(~0L);
    survey().scan();
    assertThat(survey().safeUse().features()).isEqualTo(CpuFeatures.BASIC);

    Files.delete(directory.resolve("sh"));
    assertThat(survey().safeUse().features()).isEqualTo(~0L);
  }

  /** Only a CPU with AVX-512 can show this, and CI must not skip a test on another one. */
  @Test
  @Tag("long")
  void maskKeepsGlibcFromAvx512WithoutChangingResults() throws IOException {
    Files.writeString(directory.resolve("mask.c"), resource("mask.c"));
    String masked = start("gcc -O1 -fno-builtin -mxsave -Wno-psabi mask.c -lmvec -lm && ./a.out");
    assumeTrue(!masked.equals("no AVX-512"), "needs a CPU with AVX-512");

    assertThat(masked).startsWith("unused ");
    assertThat(start("env -i ./a.out")).isEqualTo(masked.replace("unused", "used"));
  }
}
