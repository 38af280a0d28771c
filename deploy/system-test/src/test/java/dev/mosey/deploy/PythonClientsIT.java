package dev.mosey.deploy;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.mosey.machines.SeparateMachines;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.parallel.ResourceLock;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests the Python executor and workflow engines on machines that share no files. */
@ResourceLock(TestMachines.SHARED_MACHINES_LOCK)
@Timeout(value = 11, unit = TimeUnit.MINUTES)
class PythonClientsIT {
  private final TestMachines machines = TestMachines.shared();

  /** Jobs see the submitter's home directory, but not its {@code /tmp}. */
  @ParameterizedTest
  @CsvSource({"$HOME, with", "/tmp, without"})
  void executorMatchesProcessPoolExecutor(String directory, String cloudpickle) throws IOException {
    String probe = "python3 -c 'import cloudpickle, numpy'";
    runSuite("cd " + directory + "; export HOST=beta", probe, "process_pool_test.py", cloudpickle);
  }

  @ParameterizedTest
  @Tag("long")
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          batchtools | Rscript -e "library(batchtools)"
          snakemake  | snakemake --version
          submitit   | python3 -c "import submitit"
          dask       | python3 -c "import dask_jobqueue"
          parsl      | python3 -c "import parsl"
          """)
  void engineRunsMoreJobsThanFit(String engine, String probe) throws IOException {
    String setup =
        "export SLOTS=8 PATH=%s/share/slurm/bin:$(dirname $(command -v %s)):$PATH"
            .formatted(
                SeparateMachines.DISTRIBUTION, System.getProperty("mosey.python", "python3"));
    runSuite(setup, probe, "workflow_engines_test.py", "Engines.test_" + engine);
  }

  /** Runs a Python test file on alpha, unless the probe shows that a program is missing. */
  private void runSuite(String setup, String probe, String file, String arguments)
      throws IOException {
    assumeTrue(machines.runOn("alpha", setup + "; " + probe).status() == 0, "cannot run " + probe);
    Path source =
        Path.of(System.getProperty("mosey.root"), "deploy/system-test/src/test/python", file);
    Path copy = Files.copy(source, machines.newFolder().resolve(file));
    String script =
        "%s; PYTHONPATH=%s/share/python python3 %s %s"
            .formatted(setup, SeparateMachines.DISTRIBUTION, copy, arguments);
    assertThat(machines.run(Duration.ofMinutes(10), "sh", "-c", script).ok().err())
        .contains("\nOK\n");
  }
}
