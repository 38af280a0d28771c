package dev.mosey.node.host.code;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.node.user.SystemUsers;
import dev.mosey.policy.eligibility.CpuFeatures;
import dev.mosey.testkit.Prerequisites;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** In a multi-user cluster, only the job's user can read the job's FUSE mount; root cannot. */
@Tag("extended")
class JobMountScanTest {
  private static final String SCRIPT =
      """
      mkdir back mnt
      echo 'int main(void) { if (puts("ready") + fflush(0)) getchar(); __asm__("clzero"); }' |
        gcc -include stdio.h -x c -o back/program -
      chown nobody mnt
      as_nobody='setpriv --reuid 65534 --regid 65534 --clear-groups' caps=+sys_admin,+dac_override
      $as_nobody --inh-caps $caps --ambient-caps $caps bindfs -f --no-allow-other back mnt &
      exec $as_nobody sh -c 'until [ -e mnt/program ]; do sleep 0.05; done; mnt/program; :'
      """;

  @Test
  void scansProgramOnUsersMountInAnotherNamespace(@TempDir Path directory) throws IOException {
    Prerequisites.assumeCanMount();
    Prerequisites.assumePublicBuildDirectory();
    Prerequisites.assumeInstalled("bindfs");
    Files.setAttribute(directory, "unix:mode", 0777);
    Process job =
        new ProcessBuilder("unshare", "-m", "sh", "-ec", SCRIPT)
            .directory(directory.toFile())
            .redirectErrorStream(true)
            .start();
    try {
      assertThat(job.inputReader().readLine()).isEqualTo("ready");
      CodeScanner scanner =
          new CodeScanner(new SystemUsers(/* allowsRootJobs= */ false, Duration.ofMinutes(1)));
      CodeSurvey survey =
          new CodeSurvey(scanner, "nobody", Path.of("/proc/" + job.pid()), "program");
      survey.scan();

      assertThat(survey.safeUse().lasting().features()).isEqualTo(CpuFeatures.of("clzero"));
    } finally {
      job.descendants().forEach(ProcessHandle::destroyForcibly);
      job.destroyForcibly();
    }
  }
}
