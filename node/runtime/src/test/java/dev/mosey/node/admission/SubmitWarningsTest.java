package dev.mosey.node.admission;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.node.user.Users;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.JobSpec;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class SubmitWarningsTest {
  private static final NodeName ALPHA = NodeName.of("alpha");

  private static JobSpec job(String fields) {
    return PlaceholderRulesTest.submit("'command':['x']," + fields);
  }

  @Test
  void namesEveryUnknownNode() {
    assertThat(
            NodeRequirements.unknownNodeWarning(job("'not':['xx1','alpah','xx2']"), List.of(ALPHA)))
        .contains("xx1", "alpah (did you mean", "xx2");
  }

  @Test
  void reportsUnusedValues() {
    assertThat(PlaceholderRules.warning(job("'values':[['a']]"))).contains("no placeholder");
    assertThat(PlaceholderRules.warning(job("'values':[['a']],'task_env':{'A':'{1}'}"))).isNull();
  }

  @ParameterizedTest
  @CsvSource({"out-%j,false", "%a/out,false", "logs/out,true", "logs/%a/out,true", "%j/out,true"})
  void reportsAMissingOutputDirectory(String file, boolean isMissing, @TempDir Path directory) {
    JobSpec spec = job("'stderr_file':'" + directory.resolve(file) + "'");
    assertThat(OutputDirectoryCheck.warning(spec, Users.SINGLE_USER, ALPHA) != null)
        .isEqualTo(isMissing);
  }
}
