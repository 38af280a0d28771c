package dev.mosey.node.admission;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.mosey.policy.tune.Tunes;
import dev.mosey.protocol.api.SubmitRequest;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.MoveMode;
import dev.mosey.protocol.job.Resources;
import dev.mosey.protocol.json.Json;
import dev.mosey.protocol.text.TaskPlaceholders;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class PlaceholderRulesTest {
  static JobSpec submit(String fields) {
    SubmitRequest request =
        Json.parse(
            ("{'cwd':'/w{}'," + fields + "}").replace('\'', '"').getBytes(StandardCharsets.UTF_8),
            SubmitRequest.class);
    SubmitRules rules =
        new SubmitRules(
            Duration.ZERO, Duration.ZERO, Duration.ZERO, MoveMode.NEVER, Tunes.DEFAULTS);
    JobSpec spec =
        PlaceholderRules.apply(
            rules.buildSpec(request, null, null, "ann", Instant.EPOCH),
            request,
            PlaceholderRules.TaskList.of(request));
    return Json.parse(Json.bytes(spec), JobSpec.class);
  }

  @Test
  void replacesPaddedIndexEverywhere() {
    JobSpec spec =
        submit(
            "'command':['echo','{}'],'array':'008-010','stdout_file':'/w{}/o{}',"
                + "'out':['r{}'],'task_env':{'N':'{}'}");
    TaskPlaceholders task = new TaskPlaceholders(spec, 9, null);
    assertThat(task.entry()).isEqualTo("009");
    assertThat(task.file(spec.stdoutFile())).isEqualTo("/w{}/o009");
    assertThat(TaskPlaceholders.indexedFile(spec, spec.stdoutFile(), 10)).isEqualTo("/w{}/o0%t");
    assertThat(task.taskSpec().staging().out()).containsExactly("r009");
    assertThat(task.taskSpec().taskVariables()).isEqualTo(Map.of("N", "009"));
    assertThat(spec.resources().lackedBy(Resources.NONE)).as("an older host").isNotNull();
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "'command':['echo','{}']",
        "'command':['echo','{}'],'array':'1-2','slurm':{}",
        "'command':['echo','{}'],'array':'1-2','placeholders':false",
        "'command':['echo','{}'],'array':'1-1','entries':['1']",
        "'commands':[['echo','{}']],'array':'1-1'",
        "'command':['true'],'array':'1-2','env':{'A':'{}'},'stdout_file':'/w{}/o'"
      })
  void addsNoSubstitution(String fields) {
    assertThat(submit(fields).placeholders()).isNull();
  }

  @Test
  void leavesBracesOfFindAndWarns() {
    JobSpec spec = submit("'command':['find','-exec','ls','{}',';'],'array':'1-2'");
    assertThat(new TaskPlaceholders(spec, 1, null).entry()).isNull();
    assertThat(PlaceholderRules.warning(spec)).contains("$MOSEY_TASK");
  }

  @Test
  void substitutesValuesOnceAndAsData() {
    JobSpec spec = submit("'command':['cp','{1}','{2}'],'values':[['x']],'out':['{1/.}.*']");
    TaskPlaceholders task =
        new TaskPlaceholders(spec, 1, PlaceholderRules.toEntry(List.of("/d/a[1].txt", "{}")));
    assertThat(task.entry()).isNull();
    assertThat(task.taskSpec().command()).containsExactly("cp", "/d/a[1].txt", "{}");
    assertThat(task.taskSpec().staging().out()).containsExactly("a\\[1\\].*");
    assertThat(task.file("/w{}/{1.}.log")).isEqualTo("/d/a[1].log");
    assertThatThrownBy(() -> submit("'command':['python','-c','f({.})'],'values':[['a b']]"))
        .hasMessageContaining("inline code");
  }
}
